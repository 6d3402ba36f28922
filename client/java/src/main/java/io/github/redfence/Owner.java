package io.github.redfence;

import java.util.Collections;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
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
    /** The thread of the ShedLock task that has the lock, or null. Such a task may ignore a loss, so its renewal continues. */
    volatile Thread task;
    /** An acquire command got no reply, so a hung node may still run it. */
    volatile boolean orphaned;
    /** A Handover may have acquired the lock. */
    volatile boolean offered;
    /** The token of each name, after the grant. */
    final Map<String, Long> tokens = new LinkedHashMap<>();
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
        Stream<List<?>> parts = lock.names.size() == 1
            ? Stream.of(List.of("LOCK.ACQUIRE", lock.name, id, ttl), lock.mode, note, List.of(options))
            : Stream.of(List.of("LOCK.ACQUIREALL", id, ttl, lock.names.size()), lock.names, List.of(options));
        return parts.flatMap(List::stream).toArray();
    }

    /** Takes the first element of a grant, and returns its highest token. */
    long granted(Object reply) {
        Iterator<?> each = (reply instanceof List<?> list ? list : List.of(reply)).iterator();
        lock.names.forEach(name -> tokens.put(name, (Long) each.next()));
        return Collections.max(tokens.values());
    }

    void noteOrphan(List<Object> result, Throwable error) {
        if (error != null && Errors.retryable(error)) {
            orphaned = true;
        }
    }

    /** Reports whether any client holds any of the names. It retries until the deadline. */
    CompletableFuture<Boolean> isLocked(long deadline) {
        return retry(deadline, () -> confirm(Stream.concat(Stream.of("EXISTS"), lock.names.stream()).toArray()));
    }

    /** Returns the exception for a request that has run out of time, or whose last error is permanent. */
    LockException error() {
        Throwable cause = failure;
        return cause == null || Errors.retryable(cause)
            ? new UnavailableException(lock + ": no node served the request in time: " + Errors.message(cause), cause)
            : new LockException(lock + ": " + Errors.message(cause), cause);
    }

    CompletableFuture<Boolean> extend(long ttl) {
        // LOCK.EXTEND alone also succeeds if a delayed copy of the request has acquired the lock again.
        return forAll(name -> confirm("LOCK.EXTEND", name, id, Math.max(ttl, keepUntil - Time.now()))).thenCompose(held ->
            held ? forAll(name -> confirm("LOCK.CHECK", name, tokens.get(name))) : CompletableFuture.completedFuture(false));
    }

    /** Releases the lock after an earlier command, which it must not overtake. It retries for as long as a lease lasts. */
    CompletableFuture<Boolean> releaseAfter(CompletableFuture<?> earlier) {
        long deadline = Time.now() + Math.min(Math.max(lock.ttl, Time.CLEANUP_TIMEOUT), RELEASE_RETRY_MAX);
        if (!driver.closed) {
            driver.unsettled.add(this);
        }
        return earlier.handle((reply, error) -> null).thenCompose(none -> retry(deadline, this::release))
            .whenComplete((held, error) -> driver.forget(this));
    }

    private CompletableFuture<Boolean> release() {
        long keep = keepUntil - Time.now();
        if (keep > 0) {
            if (orphaned) {
                driver.after(keep, () -> releaseAfter(CompletableFuture.completedFuture(null)));
            }
            return confirm("LOCK.EXTEND", lock.name, id, keep);
        }
        return forAll(this::release);
    }

    private CompletableFuture<Boolean> release(String name) {
        return confirm(connection -> {
            // FINAL has the cluster refuse the owner from now on.
            var reply = orphaned ? connection.call(0, "LOCK.RELEASE", name, id, "FINAL") : connection.call(0, "LOCK.RELEASE", name, id);
            if (name.equals(lock.names.get(lock.names.size() - 1))) {
                connection.handover.offer(lock);
            }
            return reply;
        });
    }

    private CompletableFuture<Boolean> retry(long deadline, Supplier<CompletableFuture<Boolean>> send) {
        var reply = send.get();
        return reply.exceptionallyCompose(error -> Errors.retryable(error) && Time.now() < deadline
            ? driver.pause(Time.RETRY_PAUSE).thenCompose(none -> retry(deadline, send)) : reply);
    }

    private CompletableFuture<Boolean> forAll(Function<String, CompletableFuture<Boolean>> send) {
        return lock.names.stream().map(send).reduce((all, next) -> all.thenCombine(next, Boolean::logicalAnd)).orElseThrow();
    }

    /** Sends a command, and reports whether its reply is above 0. */
    private CompletableFuture<Boolean> confirm(Object... command) {
        return confirm(connection -> connection.call(0, command));
    }

    private CompletableFuture<Boolean> confirm(Function<NodeConnection, CompletableFuture<List<Object>>> send) {
        return driver.onMain(this, ttl(), send)
            .whenComplete((reply, error) -> failure = Errors.unwrap(error)).thenApply(reply -> (Long) reply.get(0) > 0);
    }
}
