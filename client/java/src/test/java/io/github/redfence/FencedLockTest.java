package io.github.redfence;

import static io.github.redfence.Support.failureOf;
import static io.github.redfence.Support.spawn;
import static io.github.redfence.Support.until;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class FencedLockTest {
    private final String name = UUID.randomUUID().toString();
    private final Locks locks = new Locks(Support.Node.CLIENT);
    private final FencedLock lock = locks.mutex(name).reentrant();

    @AfterEach
    void close() {
        locks.close();
    }

    @Test
    void isReentrantForOneThreadAcrossObjects() throws Exception {
        FencedLock same = locks.mutex(name).reentrant();
        lock.lock();
        assertTrue(same.tryLock());
        assertEquals(2, lock.getHoldCount());
        assertFalse(spawn(() -> lock.tryLock(20, TimeUnit.MILLISECONDS)).get());
        assertInstanceOf(IllegalMonitorStateException.class, failureOf(spawn(Executors.callable(lock::unlock))));
        lock.unlock();
        assertEquals(same.token(), Support.info(name, "token"));
        same.unlock();
        assertFalse(Support.exists(name) || lock.isHeldByCurrentThread());
        assertThrows(IllegalMonitorStateException.class, lock::token);
    }

    @Test
    void lossUnwindsEveryHold() {
        locks.mutex(name).withTtl(Duration.ofSeconds(3)).reentrant().lock();
        lock.lock();
        long token = lock.token();
        Support.call("LOCK.BREAK", name);
        until(() -> !lock.grant().isHeld());
        assertThrows(LockLostException.class, lock::lock);
        assertThrows(LockLostException.class, lock::token);
        assertThrows(LockLostException.class, lock::unlock);
        assertThrows(LockLostException.class, lock::unlock);
        lock.lock();
        assertTrue(lock.token() > token);
    }

    @Test
    void lockKeepsItsPlaceThroughAnInterrupt() throws Exception {
        lock.lock();
        var wait = spawn(() -> {
            lock.lock();
            return Thread.interrupted();
        });
        until(() -> Support.info(name, "waiting").equals(1L));
        Object owner = NodeConnection.field(((List<?>) Support.info(name, "waiters")).get(0), "owner");
        wait.thread().interrupt();
        until(() -> !wait.thread().isInterrupted());
        Thread.currentThread().interrupt();
        assertThrows(InterruptedException.class, lock::lockInterruptibly);
        lock.unlock();
        assertTrue(wait.get());
        assertEquals(owner, Support.info(name, "owner"));
    }

    @Test
    void writerMayReadButReaderMayNotWrite() {
        FencedLock read = locks.readLock(name).reentrant();
        read.lock();
        assertThrows(IllegalMonitorStateException.class, lock::lock);
        assertFalse(lock.isHeldByCurrentThread());
        read.unlock();
        lock.lock();
        assertThrows(IllegalMonitorStateException.class, read::unlock);
        read.lock();
        lock.unlock();
        assertTrue(Support.exists(name));
        read.unlock();
        assertFalse(Support.exists(name));
    }

    @Test
    void threadThatHasSeenALossCanLockAnew() throws Exception {
        locks.mutex(name).withTtl(Duration.ofMinutes(10)).withAtMost(Duration.ofSeconds(1)).reentrant().lock();
        lock.lock();
        long token = lock.token();
        until(() -> !lock.isHeldByCurrentThread() && !lock.isLocked());
        assertThrows(LockLostException.class, lock::unlock);
        assertTrue(lock.tryLock(1, TimeUnit.MINUTES) && lock.isHeldByCurrentThread() && lock.token() > token);
        lock.unlock();
        assertFalse(lock.isLocked());
    }

    @Test
    void multiLockIsReentrantOnlyForTheSameNames() {
        FencedLock both = locks.multi(List.of(name + 2, name)).reentrant();
        both.lock();
        assertTrue(locks.multi(List.of(name, name + 2)).reentrant().tryLock());
        assertThrows(IllegalMonitorStateException.class, lock::lock);
        assertThrows(IllegalMonitorStateException.class, lock::unlock);
        both.unlock();
        both.unlock();
        assertTrue(lock.tryLock());
        assertThrows(IllegalMonitorStateException.class, both::lock);
    }
}
