package io.github.redfence;

import java.time.Duration;
import java.util.Deque;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedDeque;
import net.javacrumbs.shedlock.core.AbstractSimpleLock;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;

/** A LockProvider for ShedLock that renews a short lease until lockAtMostFor. No other class needs ShedLock. */
public final class RedfenceLockProvider implements ExtensibleLockProvider {
    /** A shorter lockAtMostFor doesn't shorten the lease, which must outlast a round trip. */
    private static final long MIN_TTL = 1_000;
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
        long ttl = Math.min(model.ttl, Math.max(atMost, MIN_TTL));
        var lock = new NamedLock(model.locks, model.name + configuration.getName(), NamedLock.EXCLUSIVE, ttl, atMost, "");
        return Time.uninterruptibly(() -> new Request(lock, 0, atLeast).acquire()).map(grant -> {
            grant.onLost(() -> {
                Lease.End end = grant.lease.ended.join();
                if (end == Lease.End.TOO_LONG) {
                    grant.lease.release(); // ShedLock requires a free lock after lockAtMostFor
                }
                Errors.LOG.log(System.Logger.Level.WARNING, lock + " was lost while its task ran: " + end.text);
            });
            GRANTS.get().push(grant);
            return new TaskLock(configuration, grant, GRANTS.get());
        });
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
                Errors.LOG.log(System.Logger.Level.WARNING, "task ended, but " + e.getMessage());
            }
        }

        @Override
        protected Optional<SimpleLock> doExtend(LockConfiguration next) {
            var renewal = grant.lease.holdFor(Time.millis(next.getLockAtLeastFor()), Time.millis(next.getLockAtMostFor()));
            CompletableFuture.anyOf(renewal, grant.lease.ended).join();
            if (grant.isHeld()) {
                return Optional.of(new TaskLock(next, grant, grants));
            }
            doUnlock(); // ShedLock refuses to unlock after this
            return Optional.empty();
        }
    }
}
