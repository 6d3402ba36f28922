package io.github.redfence;

import io.lettuce.core.RedisConnectionException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * Keeps a Locks on one cluster for life, since clients of different clusters can hold the same lock. It takes the cluster that most of the
 * listed addresses report, none after a tie, and a node that is a cluster by itself only if all report it. Only the driver's loop uses it.
 */
final class OneCluster {
    /** How long the other addresses can take after the first has reported a cluster. */
    static final long TIMEOUT = 2_000;

    private String chosen;

    /** cluster is null if the address is silent or its server reports none, and empty while the node has no cluster. */
    record Answer(String address, String cluster, boolean alone) {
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
        private final List<Answer> answers = new ArrayList<>();
        private final int listed;

        Survey(int listed) {
            this.listed = listed;
        }

        /** answer is null if the address has failed. */
        void add(Answer answer) {
            answers.add(answer == null ? new Answer("", null, true) : answer);
            decide(listed - answers.size());
        }

        void decide(int pending) {
            if (done.isDone()) {
                return;
            }
            try {
                chosen = chosen == null ? choose(answers, listed, pending) : chosen;
                if (chosen != null || pending == 0) {
                    done.complete(null);
                }
            } catch (Refusal e) {
                done.completeExceptionally(e);
            }
        }
    }

    /** Returns the cluster to use, or null if none is reported or the pending answers can change the result. Otherwise it throws. */
    static String choose(List<Answer> answers, int listed, int pending) {
        Map<String, List<String>> addresses = new TreeMap<>();
        answers.stream().filter(Answer::hasCluster)
            .forEach(answer -> addresses.computeIfAbsent(answer.cluster, key -> new ArrayList<>()).add(answer.address));
        List<String> ranked = addresses.keySet().stream().sorted(Comparator.comparing(cluster -> -addresses.get(cluster).size())).toList();
        if (ranked.isEmpty()) {
            return null;
        }
        String first = ranked.get(0);
        int most = addresses.get(first).size();
        int lead = most - (ranked.size() > 1 ? addresses.get(ranked.get(1)).size() : 0);
        boolean alone = answers.stream().filter(answer -> first.equals(answer.cluster)).allMatch(Answer::alone);
        if (lead > pending && (!alone || most == listed)) {
            return first;
        } else if (pending > 0) {
            return null;
        }
        throw new Refusal(ranked.size() > 1
            ? "the addresses lead to different clusters " + addresses + ": list only the nodes of one, or make them one cluster"
            : addresses.get(first).get(0) + " is a cluster by itself, and other addresses don't confirm it: start their nodes, or remove"
                + " them from the list");
    }

    /** Asks a node for its cluster. A server that lacks HELLO reports none. */
    static CompletableFuture<Answer> ask(NodeConnection connection) {
        return connection.callIfAllowed("HELLO").thenApply(hello -> new Answer(Nodes.address(connection.node),
            (String) NodeConnection.field(hello, "redfence_cluster"),
            !(NodeConnection.field(hello, "redfence_members") instanceof Long members && members > 1)));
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
