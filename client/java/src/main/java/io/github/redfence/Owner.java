package io.github.redfence;

import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/** The commands of one acquisition. They have one unique owner, which makes their retries idempotent. */
final class Owner {
    /** The cluster remembers a release for this long. */
    private static final long RELEASE_RETRY_MAX = 60_000;
    /** How long a lease may outlast freeAt, since it must outlast a round trip. */
    private static final long GRACE = 1_000;

    final NamedLock lock;
    /** The lock stays taken until then, through a release or a crash. */
    volatile long keepUntil;
    /** The lock expires soon after this, also after a crash. */
    volatile long freeAt = Time.FOREVER;
    /** The driver's last error. */
    volatile Throwable failure;
    private final String id = UUID.randomUUID().toString().replace("-", "");
    private final Driver driver;

    Owner(NamedLock lock) {
        this.lock = lock;
        driver = lock.locks.driver;
    }

    /** Returns the length of the next lease. */
    long ttl() {
        return Math.min(lock.ttl, Math.max(freeAt - Time.now(), 0) + GRACE);
    }

    /** Ignores keepUntil: a hung node may run the command after its sender has given up. */
    Object[] acquireCommand(long ttl, Object... options) {
        List<Object> note = lock.note.isEmpty() ? List.of() : List.of("NOTE", lock.note);
        return Stream.of(List.of("LOCK.ACQUIRE", lock.name, id, ttl), lock.mode, note, List.of(options)).flatMap(List::stream).toArray();
    }

    /** Reports whether the cluster's queue has this owner, or is too long to tell. */
    CompletableFuture<Boolean> isQueued() {
        return driver.call("LOCK.INFO", lock.name).thenApply(info -> NodeConnection.field(info, "waiters") instanceof List<?> waiters
            && ((Long) NodeConnection.field(info, "waiting") > waiters.size()
                || waiters.stream().anyMatch(waiter -> id.equals(NodeConnection.field(waiter, "owner")))));
    }

    CompletableFuture<Boolean> cancel() {
        return confirm("LOCK.CANCEL", lock.name, id);
    }

    CompletableFuture<Boolean> extend(long token, long ttl) {
        // LOCK.EXTEND alone also succeeds if a delayed copy of the request has acquired the lock again.
        return confirm("LOCK.EXTEND", lock.name, id, Math.max(ttl, keepUntil - Time.now()))
            .thenCompose(held -> held ? confirm("LOCK.CHECK", lock.name, token) : CompletableFuture.completedFuture(false));
    }

    /** Releases the lock after an earlier command, which it must not overtake. It retries for as long as a lease lasts. */
    CompletableFuture<Boolean> releaseAfter(CompletableFuture<?> earlier) {
        long deadline = Time.now() + Math.min(Math.max(lock.ttl, Time.REPLY_TIMEOUT), RELEASE_RETRY_MAX);
        return earlier.handle((reply, error) -> deadline).thenCompose(this::release);
    }

    private CompletableFuture<Boolean> release(long deadline) {
        long keep = keepUntil - Time.now();
        var reply = keep > 0 ? confirm("LOCK.EXTEND", lock.name, id, keep) : confirm("LOCK.RELEASE", lock.name, id);
        return reply.exceptionallyCompose(error -> Errors.retryable(error) && Time.now() < deadline
            ? driver.pause(Time.RETRY_PAUSE).thenCompose(none -> release(deadline)) : reply);
    }

    private CompletableFuture<Boolean> confirm(Object... command) {
        return driver.call(command).whenComplete((reply, error) -> failure = Errors.unwrap(error)).thenApply(List.of(1L)::equals);
    }
}
