package io.github.redfence;

import static io.github.redfence.Support.failureOf;
import static io.github.redfence.Support.spawn;
import static io.github.redfence.Support.until;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisCommandExecutionException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class LocksTest {
    private final String name = "tür 🔒\r\n" + UUID.randomUUID();
    private final Locks locks = new Locks(Support.Node.CLIENT);
    private final NamedLock mutex = locks.mutex(name).withTtl(Duration.ofMinutes(10));

    @AfterEach
    void close() {
        locks.close();
    }

    @Test
    void grantHasItsOptionsAndClosesOnce() throws Exception {
        Grant grant = mutex.withNote("grüße").acquire();
        assertEquals(grant.token(), Support.info(name, "token"));
        assertEquals("grüße", Support.info(name, "note"));
        assertTrue(Support.info(name, "client-name").toString().endsWith(":" + ProcessHandle.current().pid()));
        try (var lettuce = Support.Node.CLIENT.connect()) {
            assertTrue(lettuce.sync().pttl(name) > NamedLock.DEFAULT_TTL);
        }
        assertFalse(assertThrows(LockHeldException.class, () -> mutex.acquire(Duration.ofSeconds(-1))).getMessage().contains("\n"));
        grant.close();
        assertThrows(LockLostException.class, grant::check);
        try (Grant next = mutex.acquire(Duration.ofSeconds(Long.MAX_VALUE))) {
            grant.close();
            assertTrue(next.token() > grant.token());
        }
    }

    @Test
    void badArgumentsAreRefused() {
        assertThrows(IllegalArgumentException.class, () -> locks.mutex("x\ud800"));
        assertThrows(IllegalArgumentException.class, () -> mutex.withNote("x".repeat(65_537)));
        assertThrows(IllegalArgumentException.class, () -> mutex.withTtl(Duration.ofMillis(99)));
        assertThrows(IllegalArgumentException.class, () -> mutex.withTtl(Duration.ofDays(3651)));
        assertThrows(IllegalArgumentException.class, () -> mutex.withAtMost(Duration.ZERO));
        assertThrows(IllegalArgumentException.class, () -> new Locks(RedisClient.create(Support.Node.CLIENT.getResources())));
        assertInstanceOf(RedisCommandExecutionException.class, failureOf(spawn(locks.semaphore(name, 0)::acquire)).getCause());
    }

    @Test
    void longestHoldInterruptsTheWorkAndLeavesItTheLease() throws Exception {
        Grant grant = mutex.withAtMost(Duration.ofMillis(50)).acquire().interruptOnLoss();
        assertThrows(InterruptedException.class, () -> Thread.sleep(60_000));
        var told = new AtomicBoolean();
        grant.onLost(() -> told.set(true));
        until(told::get);
        assertTrue(Support.exists(name));
        assertThrows(HeldTooLongException.class, grant::close);
        assertFalse(Support.exists(name));
    }

    @Test
    void longestHoldStopsTheRenewal() throws Exception {
        Grant grant = mutex.withTtl(Duration.ofSeconds(1)).withAtMost(Duration.ofMillis(500)).acquire();
        until(() -> !Support.exists(name));
        assertFalse(grant.isHeld());
    }

    @Test
    void interruptedThreadReleasesAndKeepsItsStatus() throws Exception {
        mutex.acquire().interruptOnLoss().close();
        assertFalse(Thread.interrupted());
        Thread.currentThread().interrupt();
        mutex.tryAcquire().orElseThrow().close();
        assertThrows(InterruptedException.class, mutex::acquire);
        assertFalse(Support.exists(name));
    }

    @Test
    void blockedCallbackDelaysNoOtherSignal() throws Exception {
        var told = new CountDownLatch(5);
        var unblock = new CompletableFuture<Void>();
        for (int i = 0; i < 5; i++) {
            locks.readLock(name).withAtMost(Duration.ofMillis(50)).acquire().onLost(() -> {
                told.countDown();
                unblock.join();
            });
        }
        assertTrue(told.await(1, TimeUnit.MINUTES));
        unblock.complete(null);
        assertEquals(Optional.empty(), locks.writeLock(name).tryAcquire());
    }

    @Test
    void closingEndsGrantsAndWaitsAndReleasesNothing() throws Exception {
        for (boolean lettuce : List.of(false, true)) {
            RedisClient client = RedisClient.create("redis://" + Support.ADDRESS);
            NamedLock lock = new Locks(client).mutex(name + lettuce).withTtl(Duration.ofMinutes(10));
            Grant grant = lock.acquire();
            var waits = List.of(spawn(lock::acquire), spawn(lock::acquire));
            until(() -> Support.info(lock.name, "waiting").equals(2L));
            (lettuce ? client : lock.locks).close();
            waits.forEach(wait -> assertTrue(failureOf(wait).getMessage().endsWith("the client is closed")));
            until(() -> !grant.isHeld());
            assertThrows(LockLostException.class, grant::close);
            assertTrue(Support.exists(lock.name));
            until(() -> lock.locks.driver.closed);
            assertEquals(0, new Lease(new Owner(lock), 1, Time.now(), lock.ttl).left()); // a grant that raced with the close
            client.close();
        }
    }

    @Test
    void jvmExitsWithALockHeld() throws Exception {
        String key = UUID.randomUUID().toString();
        String java = ProcessHandle.current().info().command().orElseThrow();
        Process holder = new ProcessBuilder(java, "-Djava.util.concurrent.ForkJoinPool.common.parallelism=2",
            "-cp", System.getProperty("java.class.path"), getClass().getName(), key).start();
        try {
            assertTrue(holder.waitFor(1, TimeUnit.MINUTES));
            assertEquals(0, holder.exitValue());
            assertTrue(Support.exists(key));
        } finally {
            holder.destroyForcibly();
        }
    }

    /** Returns with a lock held and a wait open. Its common ForkJoinPool is busy throughout. */
    public static void main(String[] args) throws InterruptedException {
        var idle = new CountDownLatch(2);
        IntStream.range(0, 2).forEach(i -> ForkJoinPool.commonPool().execute(() -> {
            idle.countDown();
            until(() -> false);
        }));
        idle.await();
        NamedLock lock = new Locks(RedisClient.create("redis://default:any@" + Support.ADDRESS)).mutex(args[0]);
        lock.acquire();
        spawn(lock::acquire);
        until(() -> Support.info(args[0], "waiting").equals(1L));
    }

    @Test
    void multiLockWaitsForAllItsNamesAndIsLostWithOne() throws Exception {
        NamedLock both = locks.multi(List.of(name + 2, name, name)).withTtl(Duration.ofSeconds(3));
        Grant reader = locks.readLock(name).acquire();
        assertTrue(both.isLocked() && both.tryAcquire().isEmpty());
        var wait = spawn(both::acquire);
        until(() -> Support.info(name, "waiting").equals(1L));
        reader.close();
        Grant grant = wait.get();
        assertEquals(Map.of(name, grant.token(), name + 2, Support.info(name + 2, "token")), grant.tokens());
        Support.call("LOCK.BREAK", name);
        until(() -> !grant.isHeld());
        assertThrows(LockLostException.class, grant::close);
        assertFalse(both.isLocked());
    }

    @Test
    void multiLockHasLimits() throws Exception {
        List<String> names = IntStream.range(0, 1025).mapToObj(i -> name + i).toList();
        locks.multi(names.subList(0, 1024)).acquire().close();
        assertThrows(IllegalArgumentException.class, () -> locks.multi(names));
        assertThrows(IllegalArgumentException.class, () -> locks.multi(List.of()));
        assertThrows(IllegalArgumentException.class, () -> locks.multi(names.subList(0, 2)).withNote("me"));
    }
}
