package io.github.redfence;

import java.time.Duration;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ConcurrentLinkedDeque;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;

/** A LockProvider for ShedLock whose locks last until lockAtMostFor. No other class needs ShedLock. */
public final class RedfenceLockProvider implements ExtensibleLockProvider {
    /** A shorter lockAtLeastFor doesn't limit the time of the acquire, or a new JVM would skip its first run. */
    private static final long AT_LEAST_MIN = 3_000;
    private static final ThreadLocal<Deque<Grant>> GRANTS = ThreadLocal.withInitial(ConcurrentLinkedDeque::new);

    /** Its name is the prefix. */
    private final NamedLock model;

    /** Uses lockAtMostFor as the lease, and the default keys of ShedLock's RedisLockProvider, so that the two exclude each other. */
    public RedfenceLockProvider(Locks locks) {
        this(locks, "job-lock:default:", Duration.ofMillis(NamedLock.MAX_TTL));
    }

    /** Puts prefix before each name. An instance that crashes or pauses loses its lock after ttl, but not before lockAtLeastFor. */
    public RedfenceLockProvider(Locks locks, String prefix, Duration ttl) {
        model = locks.mutex(prefix).withTtl(ttl);
        locks.driver.warmUp();
    }

    /** Returns the grant of this thread's innermost task, or throws IllegalStateException. ShedLock closes it. */
    public static Grant currentGrant() {
        return Optional.ofNullable(GRANTS.get().peek())
            .orElseThrow(() -> new IllegalStateException("this thread runs no task under a RedfenceLockProvider"));
    }

    @Override
    public Optional<SimpleLock> lock(LockConfiguration configuration) {
        long atMost = Time.millis(configuration.getLockAtMostFor());
        long atLeast = Time.millis(configuration.getLockAtLeastFor());
        var names = List.of(model.name + configuration.getName());
        var owner = new Owner(new NamedLock(model.locks, names, model.mode, model.ttl, atMost, ""));
        long began = Time.now();
        owner.freeAt = began + atMost;
        // A later grant might follow a whole run of another instance. The other half allows for clock skew.
        long timeout = atLeast < AT_LEAST_MIN ? Time.FOREVER : atLeast / 2;
        return new Request(owner, 0, Math.min(timeout, Request.FAILOVER_TIMEOUT)).acquireUninterruptibly().map(grant -> {
            long took = Time.now() - began;
            owner.keepUntil = began + atLeast;
            if (took > timeout || atLeast > model.ttl && !holdFor(grant, atLeast - took, atMost - took)) {
                owner.keepUntil = 0;
                grant.lease.release();
                throw new UnavailableException(owner.lock + ": no node confirmed the lock in time", owner.failure);
            }
            owner.task = Thread.currentThread();
            GRANTS.get().push(grant.onLost(() -> lost(grant.lease)));
            return new TaskLock(grant, GRANTS.get());
        });
    }

    private static boolean holdFor(Grant grant, long atLeast, long atMost) {
        Lease lease = grant.lease;
        // KeepAliveLockProvider extends from another thread, and stops for good after a failure. The renewal applies the times later.
        boolean background = lease.owner.task != null && lease.owner.task != Thread.currentThread();
        var confirmed = lease.holdFor(atLeast, atMost);
        long patience = Math.max(Math.min(lease.left(), NamedLock.DEFAULT_TTL), Request.FAILOVER_TIMEOUT);
        long deadline = Time.now() + (background ? Time.CLEANUP_TIMEOUT : patience);
        return Time.uninterruptibly(() -> Time.await(confirmed, deadline)) && confirmed.join() || background && lease.renews();
    }

    private static void lost(Lease lease) {
        Errors.logger().warn(lease.owner.lock + " was lost while its task ran: " + lease.ended.join().text);
    }

    /** Unlike AbstractSimpleLock it stays valid after a failed extension, since its task still runs. */
    private static final class TaskLock implements SimpleLock {
        private final Grant grant;
        /** Those of the thread that locked. Another may unlock. */
        private final Deque<Grant> grants;
        private volatile boolean valid = true;

        TaskLock(Grant grant, Deque<Grant> grants) {
            this.grant = grant;
            this.grants = grants;
        }

        @Override
        public void unlock() {
            requireValid();
            valid = false;
            grants.remove(grant);
            try {
                grant.close();
            } catch (LockLostException e) {
                // ShedLock unlocks in a finally block, where an exception would replace the task's.
                Errors.logger().warn("task ended, but " + e.getMessage());
            }
        }

        @Override
        public Optional<SimpleLock> extend(Duration atMost, Duration atLeast) {
            requireValid();
            var checked = new LockConfiguration(ClockProvider.now(), grant.lease.owner.lock.name, atMost, atLeast);
            if (!holdFor(grant, Time.millis(checked.getLockAtLeastFor()), Time.millis(checked.getLockAtMostFor()))) {
                return Optional.empty();
            }
            valid = false;
            return Optional.of(new TaskLock(grant, grants));
        }

        private void requireValid() {
            if (!valid) {
                throw new IllegalStateException(grant.lease.owner.lock + " has already been unlocked or extended");
            }
        }
    }
}
