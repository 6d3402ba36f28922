package io.github.redfence;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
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

    /** modes has an element for each unlock that is due. */
    record Hold(Grant grant, List<List<Object>> modes) { }

    FencedLock(NamedLock lock) {
        this.lock = lock;
    }

    @Override
    public void lock() {
        if (!reenter()) {
            enter(lock.request(Time.FOREVER).acquireUninterruptibly());
        }
    }

    @Override
    public void lockInterruptibly() throws InterruptedException {
        tryLock(Time.FOREVER, TimeUnit.MILLISECONDS);
    }

    @Override
    public boolean tryLock() {
        return reenter() || enter(lock.tryAcquire());
    }

    @Override
    public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        return reenter() || enter(lock.tryAcquire(Duration.ofNanos(unit.toNanos(time))));
    }

    @Override
    public void unlock() {
        Grant grant = grant();
        if (lock.locks.holds.compute(key(), (key, hold) -> hold.modes.remove(lock.mode) && hold.modes.isEmpty() ? null : hold) == null) {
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
        if (!isHeldByCurrentThread()) {
            throw new IllegalMonitorStateException("this thread doesn't hold " + lock);
        }
        return lock.locks.holds.get(key()).grant;
    }

    /** Reports whether this thread must still unlock, which it must after a loss, too. {@link Grant#isHeld} tells of a loss. */
    public boolean isHeldByCurrentThread() {
        return getHoldCount() > 0;
    }

    /** Returns how often this thread must still unlock. */
    public int getHoldCount() {
        Hold hold = lock.locks.holds.get(key());
        return hold == null ? 0 : Collections.frequency(hold.modes, lock.mode);
    }

    private boolean enter(Optional<Grant> grant) {
        grant.ifPresent(granted -> lock.locks.holds.put(key(), new Hold(granted, new ArrayList<>(List.of(lock.mode)))));
        return grant.isPresent();
    }

    /** Adds a nested hold, or returns false if this thread doesn't hold the name. */
    private boolean reenter() {
        Hold hold = lock.locks.holds.get(key());
        if (hold == null) {
            return false;
        }
        List<Object> held = hold.grant.lease.owner.lock.mode;
        if (!held.equals(lock.mode) && !(held.equals(NamedLock.EXCLUSIVE) && lock.mode.equals(NamedLock.SHARED))) {
            throw new IllegalMonitorStateException("this thread holds " + lock + " in another mode, and would deadlock");
        }
        hold.grant.check();
        return hold.modes.add(lock.mode);
    }

    private Key key() {
        return new Key(Thread.currentThread(), lock.name);
    }
}
