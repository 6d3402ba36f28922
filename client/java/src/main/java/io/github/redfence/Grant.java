package io.github.redfence;

import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;

/** A held lock, which is renewed until it is closed. Any thread may use it. */
public final class Grant implements AutoCloseable {
    final Lease lease;
    private final AtomicBoolean closed = new AtomicBoolean();

    Grant(Lease lease) {
        this.lease = lease;
    }

    /** Returns the fencing token. Send it with every access to the resource, beginning with the first read. */
    public long token() {
        return lease.token;
    }

    /** Returns the token of each name. Of several, {@link #token} is the highest. */
    public Map<String, Long> tokens() {
        return Collections.unmodifiableMap(lease.owner.tokens);
    }

    /** Returns false once the lock is lost or released. It reads the clock, so it is right after a pause, and doesn't ask the cluster. */
    public boolean isHeld() {
        return lease.left() > 0;
    }

    /** Throws {@link LockLostException} unless {@link #isHeld}. */
    public void check() {
        if (!isHeld()) {
            throw lost(lease.ended.join());
        }
    }

    /** Runs an action on another thread when the lock is lost, or at once if it has been. Returns this grant. */
    public Grant onLost(Runnable action) {
        Objects.requireNonNull(action, "action");
        lease.ended.thenAccept(end -> {
            if (end != Lease.End.RELEASED) {
                lease.owner.lock.locks.driver.pool.execute(action);
            }
        });
        return this;
    }

    /** Interrupts the calling thread when the lock is lost, but never after {@link #close}. Returns this grant. */
    public Grant interruptOnLoss() {
        Thread thread = Thread.currentThread();
        lease.ended.thenRun(() -> {
            if (!closed.get()) {
                thread.interrupt();
            }
        });
        return this;
    }

    /**
     * Releases the lock, also on an interrupted thread. Later calls do nothing.
     *
     * @throws LockLostException if the lock was lost, or no node confirmed the release within the lease
     */
    @Override
    public void close() {
        if (closed.getAndSet(true)) {
            return;
        }
        long deadline = Time.now() + Math.max(lease.left(), Time.CLEANUP_TIMEOUT);
        CompletableFuture<Boolean> released = lease.release();
        boolean confirmed = Time.uninterruptibly(() -> Time.await(released, deadline)) && !released.isCompletedExceptionally();
        if (lease.ended.join() != Lease.End.RELEASED) {
            throw lost(lease.ended.join());
        } else if (!confirmed) {
            throw new LockLostException(lease.owner.lock + " may be lost: no node confirmed the release", lease.owner.failure);
        } else if (!released.join()) {
            throw lost(Lease.End.TAKEN);
        }
    }

    private LockLostException lost(Lease.End end) {
        String message = lease.owner.lock + " is lost: " + end.text;
        return end == Lease.End.TOO_LONG ? new HeldTooLongException(message, null) : new LockLostException(message, lease.owner.failure);
    }
}
