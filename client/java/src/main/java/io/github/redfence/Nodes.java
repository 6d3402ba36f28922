package io.github.redfence;

import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisConnectionException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.RedisClusterClient;
import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Chooses a node in Sentinel and Cluster mode, where Lettuce would wait a minute for a hung one. Only the driver's loop does that. */
final class Nodes {
    /** A node that has failed is the last choice for this long. */
    private static final long AVOID = 30_000;

    /** Has the credentials, database and TLS settings of all nodes. */
    final RedisURI model;
    final OneCluster oneCluster = new OneCluster();
    private final boolean cluster;
    /** Its result is completed on the loop after a delay. */
    private final LongFunction<CompletableFuture<Void>> pause;
    /** Completes the result of OneCluster.resolve on the loop. */
    private final Function<RedisURI, CompletableFuture<List<String>>> lookUp;
    /** That of the first use, or -1. */
    private final AtomicInteger database = new AtomicInteger(-1);
    private final List<RedisURI> seeds;
    private final Map<String, Long> failedAt = new HashMap<>();
    private List<RedisURI> learned = List.of();

    /** The nodes that a seed names, with the leader first, and the further seeds. */
    private record Listing(List<RedisURI> nodes, List<RedisURI> seeds) { }

    /** The listing counts only if the answer has the right cluster. */
    private record Report(OneCluster.Answer answer, CompletableFuture<Listing> listing) { }

    Nodes(AbstractRedisClient client, LongFunction<CompletableFuture<Void>> pause,
        Function<RedisURI, CompletableFuture<List<String>>> lookUp) {
        this.pause = pause;
        this.lookUp = lookUp;
        cluster = client instanceof RedisClusterClient;
        List<RedisURI> uris = urisOf(client);
        model = uris.get(0);
        seeds = cluster ? uris : model.getSentinels();
        if (seeds.isEmpty() && model.getHost() == null && model.getSocket() == null) {
            throw new IllegalArgumentException("the client has no address: create it with a RedisURI");
        }
    }

    /** Lettuce has no getter for a client's addresses. */
    private List<RedisURI> urisOf(AbstractRedisClient client) {
        try {
            Field field =
                cluster ? RedisClusterClient.class.getDeclaredField("initialUris") : RedisClient.class.getDeclaredField("redisURI");
            field.setAccessible(true);
            Object value = field.get(client);
            return value instanceof List<?> list ? list.stream().map(RedisURI.class::cast).toList() : List.of((RedisURI) value);
        } catch (ReflectiveOperationException e) {
            throw new IllegalArgumentException("can't read the client's addresses in this version of Lettuce", e);
        }
    }

    /** Throws if the application has moved its RedisURI to another database. Grants and waits stay in the first. */
    void requireSameDatabase() {
        if (database() != model.getDatabase()) {
            throw new LockException("the client has moved from database " + database + " to " + model.getDatabase()
                + ": create a new Locks", null);
        }
    }

    private int database() {
        return database.updateAndGet(first -> first < 0 ? model.getDatabase() : first);
    }

    void avoid(RedisURI node) {
        failedAt.put(address(node), Time.now());
    }

    /** Returns the leader, or another node if that has failed. It asks all seeds at once, so that a hung one costs no time. */
    CompletableFuture<RedisURI> choose(Function<RedisURI, NodeConnection> dial) {
        return (seeds.isEmpty() ? CompletableFuture.completedFuture(model) : discover(dial))
            .thenApply(node -> RedisURI.builder(node).withDatabase(database()).build());
    }

    private CompletableFuture<RedisURI> discover(Function<RedisURI, NodeConnection> dial) {
        failedAt.values().removeIf(time -> Time.now() - time > AVOID);
        Map<String, NodeConnection> asked = new HashMap<>();
        Stream.concat(seeds.stream(), learned.stream()).forEach(seed -> asked.computeIfAbsent(address(seed), key -> dial.apply(seed)));
        Set<String> listed = seeds.stream().map(Nodes::address).collect(Collectors.toSet());
        OneCluster.Survey survey = oneCluster.new Survey(seeds, lookUp);
        List<RedisURI> named = new ArrayList<>();
        List<Throwable> errors = new ArrayList<>();
        var enough = new CompletableFuture<Void>();
        var unanswered = new AtomicInteger(asked.size());
        var loginAccepted = new AtomicBoolean();
        Map.copyOf(asked).forEach((address, seed) -> ask(seed).exceptionallyCompose(error -> {
            if (cluster || enough.isDone() || !Errors.message(error).startsWith("NOAUTH")) {
                return CompletableFuture.failedFuture(error);
            }
            // The Sentinels are the nodes, and a URL has no place for their password.
            seed.close();
            RedisURI withLogin = RedisURI.builder(seed.node).withAuthentication(model).build();
            return ask(asked.compute(address, (key, refused) -> dial.apply(withLogin)));
        }).whenComplete((report, error) -> {
            if (listed.contains(address)) {
                survey.add(error == null ? report.answer : null);
            }
        }).thenCompose(report -> awaitSurvey(survey, report.answer, enough).thenCompose(none -> {
            oneCluster.require(report.answer);
            loginAccepted.compareAndSet(false, report.answer.hasCluster());
            return report.listing;
        })).whenComplete((listing, error) -> {
            if (error == null) {
                named.addAll(listing.nodes);
                learned = listing.seeds.size() > 1 ? listing.seeds : learned; // a node that is cut off may name only itself
                pause.apply(Time.RETRY_PAUSE).thenRun(() -> enough.complete(null));
            } else {
                errors.add(error);
            }
            if (unanswered.decrementAndGet() == 0 || named.stream().anyMatch(node -> !failedAt.containsKey(address(node)))) {
                enough.complete(null);
            }
        }));
        return enough.thenApply(none -> {
            survey.done.cancel(false); // the addresses that are closed next aren't silent
            asked.values().forEach(NodeConnection::close);
            return named.stream().min(Comparator.comparing(node -> failedAt.getOrDefault(address(node), -1L)))
                .orElseThrow(() -> new CompletionException(Errors.unwrap(reason(errors, loginAccepted.get()))));
        });
    }

    /** Waits for the survey if the answer has a cluster. One that runs out of time without a result also completes enough. */
    private CompletableFuture<Void> awaitSurvey(OneCluster.Survey survey, OneCluster.Answer answer, CompletableFuture<Void> enough) {
        if (!answer.hasCluster()) {
            return CompletableFuture.completedFuture(null);
        }
        if (!survey.done.isDone()) {
            pause.apply(OneCluster.TIMEOUT).thenRun(() -> {
                survey.decide(true);
                if (survey.done.isCompletedExceptionally()) {
                    enough.complete(null);
                }
            });
        }
        return survey.done;
    }

    /** Returns the most telling error. If our cluster accepts the login, a node that refuses it belongs to another. */
    private static Throwable reason(List<Throwable> errors, boolean loginAccepted) {
        return Collections.max(errors, Comparator.comparing((Throwable error) -> !(loginAccepted && Errors.loginRefused(error)))
            .thenComparing(error -> Errors.tooManyConnections(error) || !Errors.retryable(error))
            .thenComparing(error -> !loginAccepted && Errors.unwrap(error) instanceof OneCluster.Refusal));
    }

    private CompletableFuture<Report> ask(NodeConnection seed) {
        var answer = OneCluster.ask(seed);
        var listing = cluster ? ofCluster(seed) : ofSentinel(seed);
        return answer.thenApply(arrived -> new Report(arrived, listing));
    }

    private CompletableFuture<Listing> ofCluster(NodeConnection seed) {
        return seed.call(0, "CLUSTER", "SLOTS").thenApply(slots -> {
            List<RedisURI> nodes = ((List<?>) slots.get(0)).stream().skip(2).map(node -> (List<?>) node)
                .map(node -> at(model, "".equals(node.get(0)) ? seed.node.getHost() : node.get(0), node.get(1))).toList();
            return new Listing(nodes, nodes);
        });
    }

    private CompletableFuture<Listing> ofSentinel(NodeConnection seed) {
        var others = list(seed, "REPLICAS", model).thenCombine(list(seed, "SENTINELS", seed.node),
            (replicas, peers) -> new Listing(replicas, Stream.concat(Stream.of(seed.node), peers.stream()).toList()));
        return seed.call(0, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", model.getSentinelMasterId()).thenCombine(others, (master, rest) -> {
            if (master.size() < 2) {
                throw new RedisConnectionException("the sentinel knows no master named " + model.getSentinelMasterId());
            }
            return new Listing(Stream.concat(Stream.of(at(model, master.get(0), master.get(1))), rest.nodes.stream()).toList(), rest.seeds);
        });
    }

    private CompletableFuture<List<RedisURI>> list(NodeConnection seed, String kind, RedisURI settings) {
        return seed.call(0, "SENTINEL", kind, model.getSentinelMasterId()).thenApply(nodes -> nodes.stream()
            .filter(node -> !String.valueOf(NodeConnection.field(node, "flags")).contains("down"))
            .map(node -> at(settings, NodeConnection.field(node, "ip"), NodeConnection.field(node, "port"))).toList())
            .exceptionally(error -> List.of());
    }

    private static RedisURI at(RedisURI settings, Object host, Object port) {
        return RedisURI.builder(settings).withHost(host.toString()).withPort(Integer.parseInt(port.toString())).build();
    }

    static String address(RedisURI node) {
        return node.getHost() + ":" + node.getPort();
    }
}
