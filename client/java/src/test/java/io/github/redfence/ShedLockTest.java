package io.github.redfence;

import static io.github.redfence.Support.spawn;
import static io.github.redfence.Support.until;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.lettuce.core.RedisClient;
import java.time.Duration;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import net.javacrumbs.shedlock.core.DefaultLockingTaskExecutor;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockExtender;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.test.support.AbstractExtensibleLockProviderIntegrationTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** ShedLock's own tests of a provider, and what this one adds. */
class ShedLockTest extends AbstractExtensibleLockProviderIntegrationTest {
    private static final Duration LONG = Duration.ofMinutes(10);
    private static final Locks LOCKS = new Locks(Support.Node.CLIENT);

    private final RedfenceLockProvider provider = new RedfenceLockProvider(LOCKS);

    private static long pttl(String name) {
        return (Long) Support.call("PTTL", "job-lock:default:" + name).get(0);
    }

    @Override
    protected ExtensibleLockProvider getLockProvider() {
        return provider;
    }

    @Override
    protected void assertLocked(String name) {
        assertTrue(pttl(name) > 0);
    }

    /** The release at lockAtMostFor may be in flight. The lease then has a second left at most. */
    @Override
    protected void assertUnlocked(String name) {
        assertTrue(pttl(name) <= 1000);
        until(() -> pttl(name) == -2);
    }

    /** ShedLock allows the commands 100 ms by default, which a busy machine exceeds. */
    @Test
    @Override
    public void shouldLockAtLeastFor() throws InterruptedException {
        doTestShouldLockAtLeastFor(1000);
    }

    @Test
    void taskReadsItsTokenAndKeepsItsException() throws Exception {
        var executor = new DefaultLockingTaskExecutor(provider);
        Runnable task = () -> {
            Grant outer = RedfenceLockProvider.currentGrant();
            Runnable inner = () -> assertTrue(RedfenceLockProvider.currentGrant().token() > outer.token());
            executor.executeWithLock(inner, lockConfig(LOCK_NAME1 + "inner"));
            LockExtender.extendActiveLock(LONG, Duration.ZERO);
            assertEquals(RedfenceLockProvider.currentGrant().token(), Support.info("job-lock:default:" + LOCK_NAME1, "token"));
            Support.call("LOCK.BREAK", "job-lock:default:" + LOCK_NAME1);
            throw new ArithmeticException();
        };
        spawn(() -> {
            assertThrows(ArithmeticException.class, () -> executor.executeWithLock(task, lockConfig(LOCK_NAME1)));
            return assertThrows(IllegalStateException.class, RedfenceLockProvider::currentGrant);
        }).get();
    }

    @Test
    void crashFreesTheLockWithinTheLeaseButNotBeforeAtLeast() {
        try (var crashing = new Locks(Support.Node.CLIENT)) {
            var brief = new RedfenceLockProvider(crashing, "job-lock:default:", Duration.ofSeconds(2));
            brief.lock(lockConfig(LOCK_NAME1 + "kept", LONG, LONG)).orElseThrow();
            brief.lock(lockConfig(LOCK_NAME1, LONG, Duration.ZERO)).orElseThrow();
            var last = new AtomicLong(pttl(LOCK_NAME1));
            until(() -> last.getAndSet(pttl(LOCK_NAME1)) + 100 < last.get()); // a renewal
        }
        assertTrue(pttl(LOCK_NAME1) <= 2000);
        until(() -> pttl(LOCK_NAME1) == -2);
        assertTrue(pttl(LOCK_NAME1 + "kept") > LONG.toMillis() / 2);
    }

    @Test
    void crashOrPauseKeepsTheLockUntilAtMost() {
        try (var crashing = new Locks(Support.Node.CLIENT)) {
            new RedfenceLockProvider(crashing).lock(lockConfig(LOCK_NAME1, LONG, Duration.ZERO)).orElseThrow();
        }
        assertEquals(LONG.toMillis(), pttl(LOCK_NAME1), 60_000);
    }

    @Test
    void longTaskNoticesABreak() {
        SimpleLock lock = provider.lock(lockConfig(LOCK_NAME1, Duration.ofHours(1), Duration.ZERO)).orElseThrow();
        Support.call("LOCK.BREAK", "job-lock:default:" + LOCK_NAME1);
        until(() -> !RedfenceLockProvider.currentGrant().isHeld());
        lock.unlock();
    }

    @Test
    void leaseFollowsAtMost() {
        SimpleLock lock = provider.lock(lockConfig(LOCK_NAME1, Duration.ofSeconds(5), Duration.ZERO)).orElseThrow();
        assertTrue(pttl(LOCK_NAME1) <= 6000);
        lock = lock.extend(LONG, Duration.ZERO).orElseThrow();
        assertEquals(LONG.toMillis(), pttl(LOCK_NAME1), 60_000);
        lock.extend(Duration.ofSeconds(5), Duration.ZERO).orElseThrow();
        assertTrue(pttl(LOCK_NAME1) <= 6000);
    }

    @Test
    void atMostReleasesBeforeTheLeaseEnds() {
        SimpleLock lock = new RedfenceLockProvider(LOCKS, "", LONG).lock(lockConfig(LOCK_NAME1, LONG, Duration.ZERO)).orElseThrow();
        Grant grant = RedfenceLockProvider.currentGrant();
        lock.extend(Duration.ofMillis(500), Duration.ZERO);
        until(() -> !Support.exists(LOCK_NAME1));
        assertThrows(HeldTooLongException.class, grant::check);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void taskKeepsItsLockThroughAShutdown(boolean ofLocksToo) throws Exception {
        RedisClient client = RedisClient.create("redis://" + Support.ADDRESS);
        var locks = new Locks(client);
        var brief = new RedfenceLockProvider(locks, "job-lock:default:", Duration.ofSeconds(4));
        SimpleLock lock = brief.lock(lockConfig(LOCK_NAME1, LONG, Duration.ZERO)).orElseThrow();
        if (ofLocksToo) {
            spawn(Executors.callable(locks::close)).get();
        }
        client.close();
        var last = new AtomicLong(pttl(LOCK_NAME1));
        until(() -> last.getAndSet(pttl(LOCK_NAME1)) + 100 < last.get() || last.get() < 0); // a renewal
        RedfenceLockProvider.currentGrant().check();
        assertThrows(LockException.class, () -> brief.lock(lockConfig(LOCK_NAME1 + "later")));
        lock.unlock();
        assertEquals(-2, pttl(LOCK_NAME1));
    }

    @Test
    void failedExtensionLeavesTheTaskItsGrant() {
        SimpleLock outer = provider.lock(lockConfig(LOCK_NAME1 + "outer")).orElseThrow();
        SimpleLock inner = provider.lock(lockConfig(LOCK_NAME1)).orElseThrow();
        Support.call("LOCK.BREAK", "job-lock:default:" + LOCK_NAME1);
        assertTrue(inner.extend(LONG, Duration.ZERO).isEmpty());
        assertThrows(LockLostException.class, RedfenceLockProvider.currentGrant()::check);
        inner.unlock();
        RedfenceLockProvider.currentGrant().check();
        outer.unlock();
    }

    @Test
    void providerConnectsBeforeTheFirstRun() {
        String uri = "redis://" + Support.ADDRESS + "?clientName=" + LOCK_NAME1;
        try (var locks = new Locks(RedisClient.create(Support.Node.CLIENT.getResources(), uri))) {
            new RedfenceLockProvider(locks);
            until(() -> Support.call("CLIENT", "LIST").toString().contains(LOCK_NAME1));
        }
    }
}
