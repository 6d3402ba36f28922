package io.github.redfence;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;

/**
 * A lock that is re-entrant for each thread, across all objects with the same {@link Locks} and name. Nested holds share the grant and
 * the options of the outermost. After a loss, each nested lock and each unlock throws {@link LockLostException}; an unlock still counts.
 * A writer may also take the read lock, and stays exclusive until its last unlock. Other mixes throw IllegalMonitorStateException.
 */
public final class FencedLock implements Lock {
    private final NamedLock lock;

    record Key(Thread thread, String name) { }

    record Hold(Grant grant, int count) { }

    FencedLock(NamedLock lock) {
        this.lock = lock;
    }

    @Override
    public void lock() {
        Time.uninterruptibly(() -> tryLock(Time.FOREVER, TimeUnit.MILLISECONDS));
    }

    @Override
    public void lockInterruptibly() throws InterruptedException {
        tryLock(Time.FOREVER, TimeUnit.MILLISECONDS);
    }

    @Override
    public boolean tryLock() {
        return Time.uninterruptibly(() -> tryLock(0, TimeUnit.MILLISECONDS));
    }

    @Override
    public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        int count = getHoldCount();
        Optional<Grant> grant = count > 0 ? Optional.of(reenter()) : lock.tryAcquire(Duration.ofNanos(unit.toNanos(time)));
        grant.ifPresent(granted -> lock.locks.holds.put(key(), new Hold(granted, count + 1)));
        return grant.isPresent();
    }

    @Override
    public void unlock() {
        Grant grant = grant();
        if (lock.locks.holds.compute(key(), (key, hold) -> hold.count > 1 ? new Hold(grant, hold.count - 1) : null) == null) {
            grant.close();
        } else {
            grant.check();
        }
    }

    /** Throws UnsupportedOperationException. */
    @Override
    public Condition newCondition() {
        throw new UnsupportedOperationException("a distributed lock has no conditions");
    }

    /** Returns this thread's fencing token. Throws {@link LockLostException} after a loss. */
    public long token() {
        grant().check();
        return grant().token();
    }

    /** Returns this thread's grant, for its loss signal, or throws IllegalMonitorStateException. Don't close it: call unlock. */
    public Grant grant() {
        Hold hold = lock.locks.holds.get(key());
        if (hold == null) {
            throw new IllegalMonitorStateException("this thread doesn't hold " + lock);
        }
        return hold.grant;
    }

    /** Reports whether this thread must still unlock, which it must after a loss, too. {@link Grant#isHeld} tells of a loss. */
    public boolean isHeldByCurrentThread() {
        return getHoldCount() > 0;
    }

    /** Returns how often this thread must still unlock. */
    public int getHoldCount() {
        Hold hold = lock.locks.holds.get(key());
        return hold == null ? 0 : hold.count;
    }

    private Grant reenter() {
        List<Object> held = grant().lease.owner.lock.mode;
        if (!held.equals(lock.mode) && !(held.equals(NamedLock.EXCLUSIVE) && lock.mode.equals(NamedLock.SHARED))) {
            throw new IllegalMonitorStateException("this thread holds " + lock + " in another mode, and would deadlock");
        }
        grant().check();
        return grant();
    }

    private Key key() {
        return new Key(Thread.currentThread(), lock.name);
    }
}
