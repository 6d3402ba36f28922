package io.github.redfence;

import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisCommandTimeoutException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/** One attempt to get a lock, on the caller's thread. If it fails, it leaves neither a lock nor a place in a queue. */
final class Request {
    static final long FAILOVER_TIMEOUT = 8_000;
    private static final AtomicLong BEGUN = new AtomicLong();

    /** Ends a pause between two attempts. */
    final Semaphore woken = new Semaphore(0);
    final long order = BEGUN.getAndIncrement();
    final Driver driver;
    volatile boolean ended;
    /** The last acquire command. */
    volatile CompletableFuture<List<Object>> reply = CompletableFuture.completedFuture(List.of());
    private final Polling polling;
    private final Rejoins rejoins;
    private final Owner owner;
    private final long deadline;
    private volatile long giveUp;
    private boolean interruptible = true;
    /** The last reply was WAITING, so the owner may have a reservation. */
    private boolean joined;
    private long polls;
    /** The number of acquire commands that weren't refused. */
    private long mayHold;

    /** The request fails if no node answers within the wait and the timeout. */
    Request(Owner owner, long wait, long timeout) {
        this.owner = owner;
        driver = owner.lock.locks.driver;
        polling = owner.lock.locks.polling;
        rejoins = owner.lock.locks.rejoins;
        deadline = Time.now() + wait;
        giveUp = deadline + timeout;
        driver.nodes.requireSameDatabase();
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
            ended = true;
            rejoins.remove(this);
            if (grant == null && (mayHold > 0 || joined || owner.offered)) {
                long until = Math.min(Time.now() + Time.CLEANUP_TIMEOUT, giveUp);
                Time.uninterruptibly(() -> Time.await(owner.releaseAfter(reply), until)); // it then continues in the background
            }
            polling.leave(this);
        }
    }

    private Grant obtain() throws InterruptedException {
        for (InFlight inFlight = driver.joins; ; ) {
            var notice = new CompletableFuture<Object>();
            try {
                Grant grant = tryOnce(inFlight, notice);
                joined = reply.join().equals(NodeConnection.WAITING);
                if (joined) {
                    polling.leave(this);
                    // The node's timeout should come first. One more attempt then tells a held lock from an outage.
                    Object status = await(notice, deadline + Time.RETRY_PAUSE) ? notice.join() : null;
                    if (status instanceof Handover.Granted granted) {
                        if (Time.now() - granted.sent() <= granted.ttl() / 3) {
                            return grant(granted.tokens(), granted.sent(), granted.ttl());
                        }
                        giveUp = Math.max(giveUp, Time.now() + FAILOVER_TIMEOUT); // this thread may have been starved beyond it
                    }
                    inFlight = "READY".equals(status) || status instanceof Handover.Granted ? driver.handovers : driver.joins;
                } else if (grant != null || Time.now() >= deadline) {
                    return grant;
                } else {
                    sleepUntil(Math.min(Time.now() + polling.enter(this, polls++), deadline));
                    inFlight = driver.joins;
                }
            } catch (CompletionException e) {
                owner.failure = e.getCause();
                if (!Errors.retryable(e)) {
                    throw owner.error();
                }
                sleepUntil(Time.now() + Time.RETRY_PAUSE);
            } finally {
                notice.cancel(false);
            }
        }
    }

    /** Returns null if the lock is held. Without inFlight, the command doesn't queue behind those of other threads. */
    private Grant tryOnce(InFlight inFlight, CompletableFuture<Object> notice) throws InterruptedException {
        boolean urgent = inFlight == null;
        while (mustGiveWay(inFlight)) {
            sleepUntil(deadline);
        }
        requireOpen();
        requireInTime(Time.now() < giveUp);
        long ttl = owner.ttl();
        var turn = urgent ? CompletableFuture.completedFuture(Time.now()) : inFlight.enter();
        reply = turn.thenCompose(time -> driver.onMain(owner, Math.min(ttl, giveUp - time), connection -> mustGiveWay(inFlight)
            ? CompletableFuture.failedFuture(new RedisCommandExecutionException("TRYAGAIN earlier waiters rejoin first"))
            : send(connection, ttl, notice)).whenComplete((result, error) -> {
                if (!urgent) {
                    inFlight.leave();
                }
            }));
        try {
            requireInTime(await(reply, giveUp));
        } finally {
            mayHold += turn.cancel(false) ? 0 : 1;
        }
        if (refused()) {
            return null;
        }
        long sent = turn.join();
        long took = Time.now() - sent;
        if (!urgent && took > ttl / 3) {
            return tryOnce(null, notice);
        }
        if (took >= ttl * Lease.SAFE_PART) {
            throw new CompletionException(new RedisCommandTimeoutException("the lease ended before the reply arrived"));
        }
        return grant(reply.join().get(0), sent, ttl);
    }

    private Grant grant(Object tokens, long sent, long ttl) {
        requireOpen();
        if (owner.offered) { // the last holder may be about to close the client
            driver.after(Math.max(Time.now() - sent, Time.RETRY_PAUSE), () -> driver.forgetUnlessClosed(owner));
        } else {
            driver.forgetUnlessClosed(owner);
        }
        return new Grant(new Lease(owner, owner.granted(tokens), sent, ttl));
    }

    private void requireOpen() {
        if (driver.closed) {
            throw new CompletionException(new LockException(Lease.End.CLOSED.text, null));
        }
    }

    private boolean mustGiveWay(InFlight inFlight) {
        return inFlight == driver.joins && Time.now() < deadline && !rejoins.inTurn(this);
    }

    /** Runs on the driver's loop, which reports lost places oldest first. */
    private CompletableFuture<List<Object>> send(NodeConnection connection, long ttl, CompletableFuture<Object> notice) {
        rejoins.remove(this);
        notice.thenAccept(status -> {
            if (status == null || status instanceof String text && text.startsWith("WAITLOST")) {
                rejoins.add(this);
            }
        });
        return track(connection.acquire(owner, ttl, deadline, notice)).whenComplete((result, error) -> {
            if (error != null && Errors.nodeFault(error)) {
                rejoins.add(this);
            }
        });
    }

    /** Takes note of an acquire command. Unless it is refused, a close must let the owner release, and a hung node may run it late. */
    private CompletableFuture<List<Object>> track(CompletableFuture<List<Object>> sent) {
        driver.unsettled.add(owner);
        return sent.whenComplete(owner::noteOrphan).whenComplete((result, error) -> {
            if (error == null && result.size() < 2 && !owner.offered) {
                driver.forget(owner);
            }
        });
    }

    private void sleepUntil(long time) throws InterruptedException {
        block(() -> woken.tryAcquire(time - Time.now(), TimeUnit.MILLISECONDS));
        woken.drainPermits();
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
            throw owner.error();
        }
    }
}
