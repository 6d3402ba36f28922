package io.github.redfence;

import static io.github.redfence.Support.failureOf;
import static io.github.redfence.Support.spawn;
import static io.github.redfence.Support.until;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.redfence.Support.Task;
import io.lettuce.core.RedisClient;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Many waiters of one Locks, for a name that a rival holds. Load has the large numbers. */
class WaitsTest {
    /** Of the user and the lock. */
    private final String name = UUID.randomUUID().toString();
    private final Locks locks =
        new Locks(RedisClient.create(Support.Node.CLIENT.getResources(), "redis://" + name + ":secret@" + Support.ADDRESS));
    private final List<Task<Long>> waits = new ArrayList<>();

    @BeforeEach
    void take() {
        Support.call("ACL", "SETUSER", name, "on", ">secret", "~*", "+@all");
        Support.call("LOCK.ACQUIRE", name, "rival", 600_000);
    }

    @AfterEach
    void close() {
        locks.close();
    }

    private void rule(String rule) {
        Support.call("ACL", "SETUSER", name, rule);
    }

    private void queued(long count) {
        until(() -> Long.valueOf(count).equals(Support.info(name, "waiting")));
    }

    /** Starts waiters, of which the first so many join the queue in order. */
    private void start(int count, int joining) {
        while (waits.size() < count) {
            waits.add(spawn(() -> {
                try (Grant grant = locks.mutex(name).acquire()) {
                    return grant.token();
                }
            }));
            queued(Math.min(waits.size(), joining));
        }
    }

    /** Frees the lock, and returns the tokens of the waiters. */
    private List<Long> serve() throws Exception {
        Support.call("LOCK.RELEASE", name, "rival");
        List<Long> tokens = new ArrayList<>();
        for (var wait : waits) {
            tokens.add(wait.get());
        }
        return tokens;
    }

    private void interruptAll() {
        waits.forEach(wait -> wait.thread().interrupt());
        waits.forEach(wait -> assertInstanceOf(InterruptedException.class, failureOf(wait)));
        queued(0);
        Support.call("LOCK.RELEASE", name, "rival");
        assertFalse(Support.exists(name));
    }

    private void outlastTimeouts() {
        until(() -> (Long) NodeConnection.field(((List<?>) Support.info(name, "waiters")).get(0), "waited-ms") > 5500);
    }

    @Test
    void waitersKeepTheirPlacesOnOneConnection() throws Exception {
        rule("maxclients=1");
        start(40, 40);
        assertEquals(Optional.empty(), locks.mutex(name).tryAcquire(Duration.ofMillis(20)));
        outlastTimeouts();
        List<Long> tokens = serve();
        assertEquals(tokens.stream().sorted().toList(), tokens);
    }

    @Test
    void commandsKeepTheirOrderWhileConnecting() {
        var replies = IntStream.range(0, 10_000).mapToObj(i -> locks.driver.call("INCR", name + "counter")).toList();
        assertTrue(IntStream.range(0, replies.size()).allMatch(i -> replies.get(i).join().equals(List.of(i + 1L))));
    }

    @Test
    void interruptedWaitsLeaveNothing() {
        start(20, 20);
        interruptAll();
    }

    @Test
    void closeDuringAHandoverLeavesNothing() throws Exception {
        Support.call("LOCK.RELEASE", name, "rival");
        Grant held = locks.mutex(name).acquire();
        start(1, 1);
        locks.driver.after(0, () -> held.lease.release().thenRun(locks.driver::close));
        until(() -> locks.driver.closed && waits.get(0).result().isDone());
        assertFalse(Support.exists(name));
    }

    @Test
    void commandsBeyondTheLimitKeepTheirOrderAndNeedNoThread() {
        var inFlight = new InFlight();
        var turns = IntStream.range(0, 200).mapToObj(i -> inFlight.enter()).toList();
        turns.get(100).cancel(false);
        IntStream.range(0, 50).forEach(i -> inFlight.leave());
        assertTrue(IntStream.range(0, 200).allMatch(i -> turns.get(i).isDone() == i < 64 + 50 + 1));
    }

    @Test
    void pausedClientRejoins() throws Exception {
        start(20, 20);
        var resume = new CompletableFuture<Void>();
        locks.driver.after(0, resume::join);
        Support.call("LOCK.RELEASE", name, "rival");
        until(() -> !Support.exists(name));
        resume.complete(null);
        serve();
    }
}
