package io.github.redfence;

import java.time.Duration;
import java.util.Deque;
import java.util.Optional;
import java.util.concurrent.ConcurrentLinkedDeque;
import net.javacrumbs.shedlock.core.AbstractSimpleLock;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;

/** A LockProvider for ShedLock that renews a short lease until lockAtMostFor. No other class needs ShedLock. */
public final class RedfenceLockProvider implements ExtensibleLockProvider {
    /** A shorter lockAtLeastFor doesn't limit the time of the acquire, or a new JVM would skip its first run. */
    private static final long AT_LEAST_MIN = 3_000;
    private static final ThreadLocal<Deque<Grant>> GRANTS = ThreadLocal.withInitial(ConcurrentLinkedDeque::new);

    /** Its name is the prefix. */
    private final NamedLock model;

    /** Uses a lease of 30 s, and the default keys of ShedLock's RedisLockProvider, so that the two exclude each other. */
    public RedfenceLockProvider(Locks locks) {
        this(locks, "job-lock:default:", Duration.ofMillis(NamedLock.DEFAULT_TTL));
    }

    /** Puts prefix before each name. A crashed instance's lock is free after ttl, but not before lockAtLeastFor. */
    public RedfenceLockProvider(Locks locks, String prefix, Duration ttl) {
        model = locks.mutex(prefix).withTtl(ttl);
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
        var owner = new Owner(new NamedLock(model.locks, model.name + configuration.getName(), model.mode, model.ttl, atMost, ""));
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
            GRANTS.get().push(grant.onLost(() -> lost(grant.lease)));
            return new TaskLock(configuration, grant, GRANTS.get());
        });
    }

    private static boolean holdFor(Grant grant, long atLeast, long atMost) {
        grant.lease.holdFor(atLeast, atMost).join();
        return grant.isHeld();
    }

    private static void lost(Lease lease) {
        if (lease.ended.join() == Lease.End.TOO_LONG) {
            lease.release(); // ShedLock requires a free lock after lockAtMostFor
        }
        Errors.logger().warn(lease.owner.lock + " was lost while its task ran: " + lease.ended.join().text);
    }

    private static final class TaskLock extends AbstractSimpleLock {
        private final Grant grant;
        /** Those of the thread that locked. Another may unlock. */
        private final Deque<Grant> grants;

        TaskLock(LockConfiguration configuration, Grant grant, Deque<Grant> grants) {
            super(configuration);
            this.grant = grant;
            this.grants = grants;
        }

        @Override
        protected void doUnlock() {
            grants.remove(grant);
            try {
                grant.close();
            } catch (LockLostException e) {
                // ShedLock unlocks in a finally block, where an exception would replace the task's.
                Errors.logger().warn("task ended, but " + e.getMessage());
            }
        }

        @Override
        protected Optional<SimpleLock> doExtend(LockConfiguration next) {
            if (holdFor(grant, Time.millis(next.getLockAtLeastFor()), Time.millis(next.getLockAtMostFor()))) {
                return Optional.of(new TaskLock(next, grant, grants));
            }
            doUnlock(); // ShedLock refuses to unlock after this
            return Optional.empty();
        }
    }
}
