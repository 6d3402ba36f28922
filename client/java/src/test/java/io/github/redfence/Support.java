package io.github.redfence;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.RedisClusterClient;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;

/** Reaches the node that tests/clients has started. */
final class Support {
    static final String ADDRESS = System.getenv("REDFENCE_ADDR");
    private static final long TIMEOUT = 120_000;

    private Support() { }

    /** Connects at its first use. */
    static final class Node {
        static final RedisClient CLIENT = RedisClient.create("redis://" + Objects.requireNonNull(ADDRESS, "set REDFENCE_ADDR"));
        static final Driver DRIVER = new Driver(CLIENT);

        private Node() { }
    }

    static List<Object> call(Object... command) {
        return Node.DRIVER.call(command).join();
    }

    static Object info(String name, String field) {
        return NodeConnection.field(call("LOCK.INFO", name), field);
    }

    static boolean exists(String name) {
        return call("EXISTS", name).equals(List.of(1L));
    }

    /** Returns a client with Lettuce's default options. */
    static AbstractRedisClient client(String mode, List<String> addresses) {
        return switch (mode) {
            case "sentinel" -> RedisClient.create("redis-sentinel://" + String.join(",", addresses) + "#mymaster");
            case "cluster" -> RedisClusterClient.create(addresses.stream().map(address -> RedisURI.create("redis://" + address)).toList());
            default -> RedisClient.create("redis://" + addresses.get(0));
        };
    }

    static void until(Supplier<Boolean> condition) {
        for (long deadline = Time.now() + TIMEOUT; !condition.get(); LockSupport.parkNanos(5_000_000)) {
            assertTrue(Time.now() < deadline, "timed out waiting for a condition");
        }
    }

    record Task<T>(Thread thread, FutureTask<T> result) {
        T get() throws Exception {
            return result.get(TIMEOUT, TimeUnit.MILLISECONDS);
        }
    }

    static <T> Task<T> spawn(Callable<T> work) {
        var result = new FutureTask<>(work);
        var thread = new Thread(result);
        thread.setDaemon(true);
        thread.start();
        return new Task<>(thread, result);
    }

    static Throwable failureOf(Task<?> task) {
        return assertThrows(ExecutionException.class, task::get).getCause();
    }
}
