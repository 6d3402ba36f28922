package io.github.redfence;

import io.lettuce.core.RedisConnectionException;
import io.lettuce.core.RedisURI;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Keeps a Locks on one cluster for life, since clients of different clusters can hold the same lock. It takes a cluster only if more
 * than half of the listed addresses lead to it or are its members. Only the driver's loop uses it.
 */
final class OneCluster {
    /** How long after the first answer a survey without a result fails. The next one dials the silent addresses again. */
    static final long TIMEOUT = 2_000;

    private String chosen;

    /**
     * cluster is null if the address is silent or its server reports none, and empty while the node has no cluster. members has host:port
     * of the other members, if the node has a leader.
     */
    record Answer(String address, String cluster, List<String> members) {
        boolean hasCluster() {
            return cluster != null && !cluster.isEmpty();
        }
    }

    /** Says why a node isn't used. Another node, or a later attempt, may succeed. */
    static final class Refusal extends RedisConnectionException {
        private static final long serialVersionUID = 1;

        Refusal(String message) {
            super(message);
        }
    }

    /** Collects the answers of the listed addresses. */
    final class Survey {
        /** Completed when the answers have decided, with a Refusal if they allow no cluster. */
        final CompletableFuture<Void> done = chosen == null ? new CompletableFuture<>() : CompletableFuture.completedFuture(null);
        private final Map<String, Answer> answers = new TreeMap<>();
        private final Map<String, List<String>> resolved = new HashMap<>();
        /** The answers and lookups that can still come. */
        private int pending;

        /** lookUp completes the result of resolve on the loop. */
        Survey(List<RedisURI> listed, Function<RedisURI, CompletableFuture<List<String>>> lookUp) {
            listed.stream().map(Nodes::address).forEach(address -> answers.put(address, new Answer(address, null, List.of())));
            pending = answers.size();
            if (done.isDone() || answers.size() == 1) {
                return;
            }
            pending += listed.size();
            listed.forEach(node -> lookUp.apply(node).thenAccept(addresses -> {
                resolved.put(Nodes.address(node), addresses);
                add(null);
            }));
        }

        /** answer is null if the address has failed. */
        void add(Answer answer) {
            if (answer != null) {
                answers.put(answer.address, answer);
            }
            pending--;
            decide(pending == 0);
        }

        /** last says that no further answer counts. */
        void decide(boolean last) {
            if (done.isDone()) {
                return;
            }
            chosen = chosen == null ? choose(answers.values(), resolved) : chosen;
            if (chosen != null) {
                done.complete(null);
            } else if (last) {
                String found = answers.values().stream()
                    .map(answer -> (answer.hasCluster() ? answer.cluster : "none") + " at " + answer.address)
                    .collect(Collectors.joining(", "));
                done.completeExceptionally(
                    new Refusal("no cluster has most of the addresses (" + found + "): start their nodes, or correct the list"));
            }
        }
    }

    /** Returns the cluster that more than half of the addresses lead to or are members of, or null. resolved has those of the names. */
    static String choose(Collection<Answer> answers, Map<String, List<String>> resolved) {
        Map<String, Integer> votes = new HashMap<>();
        for (Answer answer : answers) {
            List<String> ips = resolved.getOrDefault(answer.address, List.of());
            List<String> clusters = answer.hasCluster() ? List.of(answer.cluster) : answers.stream()
                .filter(other -> other.members.contains(answer.address) || !Collections.disjoint(other.members, ips))
                .map(Answer::cluster).distinct().toList();
            if (clusters.size() == 1 && 2 * votes.merge(clusters.getFirst(), 1, Integer::sum) > answers.size()) {
                return clusters.getFirst();
            }
        }
        return null;
    }

    /** Returns ip:port for each IP address of a node's host. It blocks, so the loop must not call it. */
    static List<String> resolve(RedisURI node) {
        try {
            return Stream.of(InetAddress.getAllByName(node.getHost())).map(ip -> ip.getHostAddress() + ":" + node.getPort()).toList();
        } catch (UnknownHostException e) {
            return List.of();
        }
    }

    /** Asks a node for its cluster. A server that lacks HELLO reports none. */
    static CompletableFuture<Answer> ask(NodeConnection connection) {
        return connection.callIfAllowed("HELLO").thenApply(hello -> new Answer(Nodes.address(connection.node),
            (String) NodeConnection.field(hello, "redfence_cluster"),
            NodeConnection.field(hello, "redfence_addresses") instanceof String members ? List.of(members.split(" ")) : List.of()));
    }

    /** Fails, and closes the connection, unless it may carry lock commands. */
    CompletableFuture<Void> check(NodeConnection connection) {
        return ask(connection).thenAccept(this::require).whenComplete((none, error) -> {
            if (error != null) {
                connection.close();
            }
        });
    }

    /** Throws unless the node may be used. Its answer decides if no survey has: there is one address, or none has a cluster. */
    void require(Answer answer) {
        if ("".equals(answer.cluster)) {
            throw new Refusal(answer.address + " has no cluster yet");
        }
        chosen = chosen == null ? answer.cluster : chosen;
        if (answer.hasCluster() && !answer.cluster.equals(chosen)) {
            throw new Refusal(answer.address + " belongs to cluster " + answer.cluster + ", not to " + chosen
                + ": if that was restored or replaced, restart the program");
        }
    }
}
