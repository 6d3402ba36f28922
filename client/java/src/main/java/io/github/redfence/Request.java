package io.github.redfence;

import io.lettuce.core.RedisCommandTimeoutException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/** One attempt to get a lock, on the caller's thread. If it fails, it leaves neither a lock nor a place in a queue. */
final class Request {
    static final long FAILOVER_TIMEOUT = 8_000;

    private final NamedLock lock;
    private final Driver driver;
    private final Queues queues;
    private final Queues.Waiter waiter;
    private final Owner owner;
    private final long deadline;
    private final long giveUp;
    private boolean interruptible = true;
    /** The last acquire command. */
    private CompletableFuture<List<Object>> reply;
    private boolean blocked;
    /** The number of acquire commands that weren't refused. */
    private long mayHold;

    /** The request fails if no node answers within the wait and the timeout. */
    Request(Owner owner, long wait, long timeout) {
        this.owner = owner;
        lock = owner.lock;
        driver = lock.locks.driver;
        queues = lock.locks.queues;
        waiter = new Queues.Waiter(lock.name, lock.mode.equals(NamedLock.SHARED));
        deadline = Time.now() + wait;
        giveUp = deadline + timeout;
    }

    /** Like acquire, but an interrupt changes neither its place nor its deadline. */
    Optional<Grant> acquireUninterruptibly() {
        interruptible = false;
        return Time.uninterruptibly(this::acquire);
    }

    /** Returns a grant that is being renewed, or none if the lock is still held at the deadline. */
    Optional<Grant> acquire() throws InterruptedException {
        Grant grant = null;
        try {
            grant = obtain();
            return Optional.ofNullable(grant);
        } finally {
            if (grant == null && mayHold > 0) {
                long until = Math.min(Time.now() + Time.REPLY_TIMEOUT, giveUp);
                Time.uninterruptibly(() -> abandon(until));
            }
            queues.leave(waiter, grant != null);
        }
    }

    private Grant obtain() throws InterruptedException {
        for (boolean granted = false; ; ) {
            // At its deadline each waiter tries once, which tells a held lock from an outage.
            while (Time.now() < deadline && !queues.mayTry(waiter)) {
                sleepUntil(deadline);
            }
            try {
                // After a wait, this returns a lease whose start is known.
                Grant grant = tryOnce(granted);
                if (grant != null || Time.now() >= deadline) {
                    return grant;
                }
                waiter.invited = false;
                granted = queues.join(waiter) && waitAsHead();
            } catch (CompletionException e) {
                owner.failure = e.getCause();
                if (!Errors.retryable(e)) {
                    throw new LockException(lock + ": " + Errors.message(e), e.getCause());
                }
                waiter.invited = true; // it may hold the lock that the head waits for
                sleepUntil(Time.now() + Time.RETRY_PAUSE);
            }
        }
    }

    /** Returns null if the lock is held. An urgent command doesn't queue behind those of other threads. */
    private Grant tryOnce(boolean urgent) throws InterruptedException {
        requireInTime(Time.now() < giveUp);
        requireInTime(urgent || block(() -> queues.inFlight.tryAcquire(giveUp - Time.now(), TimeUnit.MILLISECONDS)));
        long ttl = owner.ttl();
        long sent = Time.now();
        mayHold++;
        reply = driver.call(owner.acquireCommand(ttl)).whenComplete((result, error) -> queues.inFlight.release(urgent ? 0 : 1));
        requireInTime(await(reply, giveUp));
        if (refused()) {
            return null;
        }
        long took = Time.now() - sent;
        if (!urgent && took > ttl / 3) {
            return tryOnce(true);
        }
        if (took >= ttl * Lease.SAFE_PART) {
            throw new CompletionException(new RedisCommandTimeoutException("the lease ended before the reply arrived"));
        }
        return new Grant(new Lease(owner, (Long) reply.join().get(0), sent, ttl));
    }

    /** Waits in the cluster's queue or, without a connection, until the next poll. Reports whether the lock was granted. */
    private boolean waitAsHead() throws InterruptedException {
        Long slot = queues.takeSlot(waiter);
        if (slot != null) {
            long time = Math.min(Math.max(deadline - Time.now(), 1), slot);
            mayHold++;
            reply = driver.block(time, owner.acquireCommand(owner.ttl(), "WAIT", time));
            watch(reply);
            // After a fault of this connection, the main one decides whether that is an error.
            if (reply.handle((result, error) -> error == null || !Errors.retryable(error)).join()) {
                queues.passSlot(waiter);
                return !refused();
            }
        }
        sleepUntil(Math.min(Time.now() + queues.pause(waiter), deadline));
        return false;
    }

    /** Returns when a wait has ended. It cancels one that the cluster has dropped, as it does when the node hangs. */
    private void watch(CompletableFuture<?> wait) throws InterruptedException {
        blocked = true;
        for (Future<?> check = null; !await(wait, Math.min(Time.now() + queues.intervals.check(), giveUp)); ) {
            requireInTime(Time.now() < giveUp);
            if (check == null || check.isDone()) {
                check = owner.isQueued().thenAccept(queued -> {
                    if (!queued) {
                        driver.after(Time.RETRY_PAUSE, () -> wait.cancel(false)); // the grant may be on its way
                    }
                });
            }
        }
        blocked = false;
    }

    /** Cancels the wait and releases the lock. Reports whether that ended in time; otherwise it continues in the background. */
    private boolean abandon(long until) throws InterruptedException {
        while (blocked && !reply.isDone()) { // LOCK.CANCEL can overtake the wait
            var cancelled = owner.cancel();
            if (Time.now() >= until || !Time.await(cancelled, until) || cancelled.isCompletedExceptionally()) {
                reply.cancel(false);
            }
            Time.await(reply, Time.now() + Time.RETRY_PAUSE);
        }
        return Time.await(owner.releaseAfter(reply), until);
    }

    private void sleepUntil(long time) throws InterruptedException {
        block(() -> waiter.woken.tryAcquire(time - Time.now(), TimeUnit.MILLISECONDS));
        waiter.woken.drainPermits();
    }

    private boolean await(Future<?> future, long until) throws InterruptedException {
        return block(() -> Time.await(future, until));
    }

    private boolean block(Time.Blocking<Boolean> blocking) throws InterruptedException {
        return interruptible ? blocking.call() : Time.uninterruptibly(blocking);
    }

    private boolean refused() {
        boolean refused = reply.join().size() < 2;
        owner.failure = null;
        mayHold -= refused ? 1 : 0;
        return refused;
    }

    private void requireInTime(boolean inTime) {
        if (!inTime) {
            throw new UnavailableException(lock + ": no node served the request in time: " + Errors.message(owner.failure), owner.failure);
        }
    }
}
