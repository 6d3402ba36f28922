package io.github.redfence;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;

/**
 * A lock that is re-entrant for each thread, across all objects with the same {@link Locks} and name. Nested holds share the grant and
 * the options of the outermost. After a loss, each nested lock and each unlock throws {@link LockLostException}; an unlock still counts.
 * A writer may also take the read lock, and stays exclusive until its last unlock. Other mixes throw IllegalMonitorStateException.
 */
public final class FencedLock implements Lock {
    /** Lost holds are kept for an unlock that may never come, until there are more holds than this. */
    private static final int LOST_KEPT_MAX = 1024;

    private final NamedLock lock;

    record Key(Thread thread, String name) { }

    /** modes has an element for each unlock that is due. A hold of several names is stored under each. */
    record Hold(Grant grant, Set<String> names, List<List<Object>> modes, AtomicBoolean lossSeen) { }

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
        Hold hold = hold();
        if (hold.modes.remove(lock.mode) && hold.modes.isEmpty()) {
            forget(hold);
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
        if (getHoldCount() == 0) {
            throw new IllegalMonitorStateException("this thread doesn't hold " + lock);
        }
        return hold().grant;
    }

    /**
     * Reports whether this thread holds the lock and knows of no loss. It doesn't ask the cluster. After false for a lost lock the thread
     * needn't unlock: that is released, and its next lock takes a new grant.
     */
    public boolean isHeldByCurrentThread() {
        if (getHoldCount() == 0) {
            return false;
        }
        Hold hold = hold();
        if (hold.grant.isHeld()) {
            return true;
        }
        if (lock.locks.holds.size() > LOST_KEPT_MAX) {
            lock.locks.holds.entrySet().removeIf(old -> old.getValue().lossSeen.get() && old.getValue() != hold
                && (old.getKey().thread == Thread.currentThread() || !old.getKey().thread.isAlive()));
        }
        hold.lossSeen.set(true);
        hold.grant.lease.release(); // the cluster may still have it
        return false;
    }

    /** Asks the cluster whether any client holds any of this lock's names, in any mode. */
    public boolean isLocked() {
        return lock.isLocked();
    }

    /** Returns how often this thread has locked and not unlocked, also after a loss. */
    public int getHoldCount() {
        Hold hold = hold();
        return hold == null ? 0 : Collections.frequency(hold.modes, lock.mode);
    }

    private boolean enter(Optional<Grant> grant) {
        grant.ifPresent(granted -> {
            overlapping().forEach(this::forget);
            var hold = new Hold(granted, Set.copyOf(lock.names), new ArrayList<>(List.of(lock.mode)), new AtomicBoolean());
            lock.names.forEach(name -> lock.locks.holds.put(key(name), hold));
        });
        return grant.isPresent();
    }

    /** Adds a nested hold, or returns false if this thread needs a grant. */
    private boolean reenter() {
        for (Hold hold : overlapping()) {
            if (hold.lossSeen.get()) {
                continue;
            }
            List<Object> held = hold.grant.lease.owner.lock.mode;
            if (hold != hold() || !held.equals(lock.mode) && !(held.equals(NamedLock.EXCLUSIVE) && lock.mode.equals(NamedLock.SHARED))) {
                throw new IllegalMonitorStateException("this thread holds " + lock + " in another mode or multi-lock, and would deadlock");
            }
            hold.grant.check();
            return hold.modes.add(lock.mode);
        }
        return false;
    }

    /** Returns this thread's hold of exactly this lock's names, or null. */
    private Hold hold() {
        Hold hold = lock.locks.holds.get(key(lock.name));
        return hold != null && hold.names.equals(Set.copyOf(lock.names)) ? hold : null;
    }

    private List<Hold> overlapping() {
        return lock.names.stream().map(name -> lock.locks.holds.get(key(name))).filter(Objects::nonNull).toList();
    }

    private void forget(Hold hold) {
        hold.names.forEach(name -> lock.locks.holds.remove(key(name)));
    }

    private static Key key(String name) {
        return new Key(Thread.currentThread(), name);
    }
}
