package io.github.redfence;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;

/**
 * Renews a lock, and counts its lease from when the last renewal was sent. Once it has ended, no reply revives it.
 * The renewal for a task outlasts an outage all the same, since leases pause without a leader.
 */
final class Lease {
    /** The part of the TTL that a holder relies on. A tenth allows for a clock that NTP slows down, and the rest is its time to stop. */
    static final double SAFE_PART = 0.85;

    enum End {
        RELEASED("it was released"),
        TAKEN("it was broken, deleted or expired"),
        NOT_RENEWED("the lease was not renewed in time"),
        TOO_LONG("its longest hold time has passed"),
        CLOSED("the client is closed");

        final String text;

        End(String text) {
            this.text = text;
        }
    }

    final Owner owner;
    final long token;
    /** Completed under this object's monitor, so its dependents must not block. */
    final CompletableFuture<End> ended = new CompletableFuture<>();
    private final Driver driver;
    /** The shortest TTL of a renewal without a reply, which a hung node may still run. */
    private long delayedTtl = Time.FOREVER;
    private long safeUntil;
    /** FOREVER during a renewal. */
    private long renewAt;
    private long limit;
    private CompletableFuture<?> renewal = CompletableFuture.completedFuture(null);
    /** True when a renewal has had the current hold times, or false if the lease ends first. */
    private CompletableFuture<Boolean> confirmed = CompletableFuture.completedFuture(true);
    private boolean renewing = true;
    private Future<?> timer = renewal;
    private CompletableFuture<Boolean> released;

    Lease(Owner owner, long token, long sent, long ttl) {
        this.owner = owner;
        this.token = token;
        driver = owner.lock.locks.driver;
        limit = Time.now() + owner.lock.atMost;
        countFrom(sent, ttl);
        driver.leases.add(this);
        if (driver.closed) {
            end(End.CLOSED);
        }
        advance();
    }

    /** Returns the time that remains, or 0. */
    synchronized long left() {
        long left = Math.min(safeUntil, limit) - Time.now();
        if (left <= 0 && !ended.isDone()) {
            end(limit <= safeUntil ? End.TOO_LONG : End.NOT_RENEWED);
        }
        return ended.isDone() ? 0 : left;
    }

    synchronized void close() {
        owner.task = null;
        end(End.CLOSED);
    }

    private synchronized void end(End end) {
        renewing &= end == End.NOT_RENEWED && owner.task != null;
        ended.complete(end);
        confirmed.complete(false);
        if (!renewing) {
            timer.cancel(false);
        }
        if (owner.task == null || end == End.TAKEN) {
            driver.leases.remove(this);
        } else if (end == End.TOO_LONG) {
            release(); // ShedLock requires a free lock after lockAtMostFor
        }
    }

    /** Reports whether the lock is still being renewed. */
    synchronized boolean renews() {
        if (left() == 0 && renewing && Time.now() >= limit) {
            end(End.TOO_LONG);
        }
        return renewing;
    }

    /** Reports whether the cluster still had the lock. Later calls return the first one's result. */
    synchronized CompletableFuture<Boolean> release() {
        end(End.RELEASED);
        if (released == null) {
            released = owner.releaseAfter(renewal).whenComplete((held, error) -> driver.leases.remove(this));
        }
        return released;
    }

    /** Sets new hold times, and reports whether the cluster has confirmed them. */
    synchronized CompletableFuture<Boolean> holdFor(long atLeast, long atMost) {
        if (!renews()) {
            return CompletableFuture.completedFuture(false);
        }
        owner.keepUntil = Time.now() + atLeast;
        limit = Time.now() + atMost;
        owner.freeAt = limit;
        confirmed = new CompletableFuture<>();
        renewAt = renewAt == Time.FOREVER ? renewAt : 0;
        advance();
        return confirmed;
    }

    /** Sends a renewal that is due, and sets the timer for the next renewal or the end. */
    private synchronized void advance() {
        long now = Time.now();
        if (!renews()) {
            return;
        }
        if (now >= renewAt) {
            renewAt = Time.FOREVER;
            long ttl = owner.ttl();
            CompletableFuture<Boolean> times = confirmed;
            safeUntil = Math.min(safeUntil, now + (long) (ttl * SAFE_PART));
            renewal = owner.extend(ttl)
                .whenCompleteAsync((held, error) -> renewed(now, ttl, times, held), task -> driver.after(0, task));
        }
        timer.cancel(false);
        long next = Math.min(ended.isDone() ? limit - now : left(), renewAt - now);
        timer = driver.after(Math.min(next, Time.CLOCK_CHECK), this::advance);
    }

    /** Takes the reply to a renewal, which is null after an error. */
    private synchronized void renewed(long sent, long ttl, CompletableFuture<Boolean> times, Boolean held) {
        if (held == null) {
            delayedTtl = Math.min(delayedTtl, ttl);
            renewAt = Time.now() + Math.min(Time.RETRY_PAUSE, ttl / 10);
        } else if (!held) {
            end(End.TAKEN);
        } else if (renews()) {
            countFrom(sent, Math.min(ttl, delayedTtl));
            times.complete(true);
            renewAt = confirmed.isDone() ? renewAt : 0;
        }
        advance();
    }

    private void countFrom(long sent, long ttl) {
        safeUntil = sent + (long) (ttl * SAFE_PART);
        // A task's lease can last hours, and only a renewal notices a break.
        renewAt = sent + (owner.freeAt == Time.FOREVER ? ttl : Math.min(ttl, NamedLock.DEFAULT_TTL)) / 3;
    }
}
