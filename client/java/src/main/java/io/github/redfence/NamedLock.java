package io.github.redfence;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * A lock's name, kind and options. It is immutable, and threads can share it. Each acquire has its own owner, so it isn't re-entrant.
 * An acquire throws {@link UnavailableException} if no node answers within its wait and 8 s more.
 */
public final class NamedLock {
    static final List<Object> EXCLUSIVE = List.of();
    static final List<Object> SHARED = List.of("SHARED");
    static final long DEFAULT_TTL = 30_000;
    private static final long MIN_TTL = 100;
    /** The server's limit. */
    static final long MAX_TTL = Duration.ofDays(10 * 365).toMillis();
    /** In characters. A huge command would delay the renewals behind it. */
    private static final int MAX_TEXT = 65_536;
    private static final int MAX_NAMES_TEXT = 1 << 20;
    /** The server's limit. */
    private static final int MAX_NAMES = 1024;

    final Locks locks;
    final List<String> names;
    /** The first one. */
    final String name;
    final List<Object> mode;
    final long ttl;
    final long atMost;
    final String note;

    NamedLock(Locks locks, String name, List<Object> mode) {
        this(locks, List.of(text("name", name)), mode, DEFAULT_TTL, Time.FOREVER, "");
    }

    NamedLock(Locks locks, List<String> names, List<Object> mode, long ttl, long atMost, String note) {
        this.locks = locks;
        this.names = names.stream().map(each -> text("name", each)).distinct().toList();
        if (names.isEmpty() || this.names.size() > MAX_NAMES || this.names.stream().mapToInt(String::length).sum() > MAX_NAMES_TEXT) {
            throw new IllegalArgumentException("a lock needs 1 to " + MAX_NAMES + " names, and at most " + MAX_NAMES_TEXT
                + " characters in all");
        }
        name = names.get(0);
        this.mode = mode;
        this.ttl = ttl;
        this.atMost = atMost;
        this.note = text("note", note);
    }

    /** Returns a copy with another length of the lease, which is 30 s by default. */
    public NamedLock withTtl(Duration time) {
        if (Time.millis(time) < MIN_TTL || Time.millis(time) > MAX_TTL) {
            throw new IllegalArgumentException("the TTL must be between " + MIN_TTL + " ms and ten years, not " + time);
        }
        return new NamedLock(locks, names, mode, Time.millis(time), atMost, note);
    }

    /** Returns a copy with a longest hold time. After it, renewal stops and the grant is lost, with {@link HeldTooLongException}. */
    public NamedLock withAtMost(Duration time) {
        if (Time.millis(time) == 0) {
            throw new IllegalArgumentException("the longest hold time must be above 0, not " + time);
        }
        return new NamedLock(locks, names, mode, ttl, Time.millis(time), note);
    }

    /** Returns a copy with a note that LOCK.INFO shows about the holder. */
    public NamedLock withNote(String text) {
        if (names.size() > 1) {
            throw new IllegalArgumentException("a lock on several names can't have a note");
        }
        return new NamedLock(locks, names, mode, ttl, atMost, text);
    }

    /** Waits for the lock without a limit, also through an outage. */
    public Grant acquire() throws InterruptedException {
        return acquire(Duration.ofMillis(Time.FOREVER));
    }

    /** Waits for the lock, and throws {@link LockHeldException} at the timeout. */
    public Grant acquire(Duration timeout) throws InterruptedException {
        return tryAcquire(timeout).orElseThrow(() -> new LockHeldException(this + " is held", null));
    }

    /** Takes the lock if it is free, also on an interrupted thread. */
    public Optional<Grant> tryAcquire() {
        return request(0).acquireUninterruptibly();
    }

    /** Waits for the lock, and returns no grant at the timeout. */
    public Optional<Grant> tryAcquire(Duration timeout) throws InterruptedException {
        return request(Time.millis(timeout)).acquire();
    }

    /** Asks the cluster whether any client holds any of this lock's names, in any mode. */
    public boolean isLocked() {
        locks.driver.nodes.requireSameDatabase();
        long deadline = Time.now() + Request.FAILOVER_TIMEOUT;
        var owner = new Owner(this);
        var reply = owner.isLocked(deadline);
        if (Time.uninterruptibly(() -> Time.await(reply, deadline)) && !reply.isCompletedExceptionally()) {
            return reply.join();
        }
        throw owner.error();
    }

    /** Returns this lock as a {@link java.util.concurrent.locks.Lock} that belongs to a thread. */
    public FencedLock reentrant() {
        return new FencedLock(this);
    }

    Request request(long wait) {
        return new Request(new Owner(this), wait, Request.FAILOVER_TIMEOUT);
    }

    private static String text(String what, String text) {
        if (Objects.requireNonNull(text, what).length() > MAX_TEXT || !StandardCharsets.UTF_8.newEncoder().canEncode(text)) {
            throw new IllegalArgumentException("the " + what + " must be valid Unicode of at most " + MAX_TEXT + " characters");
        }
        return text;
    }

    @Override
    public String toString() {
        return "lock \"" + name.replaceAll("[\\p{Cc}\\p{Zl}\\p{Zp}]", "?") + "\"";
    }
}
