package io.github.redfence;

import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/**
 * The waiters of one Locks. Those for the same name form a queue, and only its head talks to the cluster.
 * A head with a slot waits in the cluster's queue, on a connection. The other heads poll.
 */
final class Queues {
    /** The number of acquire commands that a renewal can find ahead of it. */
    final Semaphore inFlight = new Semaphore(64, true);
    final Intervals intervals;
    private final Map<String, Set<Waiter>> queues = new HashMap<>();
    /** The heads that want a slot, the oldest first. */
    private final Set<Waiter> polling = new LinkedHashSet<>();
    /** A slot is the time for which a head may block a connection. The short ones rotate, so that standbys can't starve other names. */
    private final Queue<Long> free = new PriorityQueue<>(Comparator.reverseOrder());
    private boolean byAge;

    /** After each check interval a wait asks whether the cluster still has it. The polls of all heads are pollGap apart on average. */
    record Intervals(long check, long shortSlot, long pollMin, long pollMax, long pollGap) {
        static final Intervals DEFAULT = new Intervals(5_000, 2_000, 50, 1_000, 2);
    }

    Queues(Intervals intervals) {
        this.intervals = intervals;
        free.addAll(Collections.nCopies(12, TimeUnit.HOURS.toMillis(1)));
        free.addAll(Collections.nCopies(4, intervals.shortSlot));
    }

    static final class Waiter {
        /** Whether it may try before its turn, until it is refused. */
        volatile boolean invited;
        final Semaphore woken = new Semaphore(0);
        private final String name;
        private final boolean reader;
        private Long slot;
        private long turns;
        private long backoff;

        Waiter(String name, boolean reader) {
            this.name = name;
            this.reader = reader;
        }
    }

    /** Appends a waiter to its queue, unless it has a place, and reports whether it is the head. */
    synchronized boolean join(Waiter waiter) {
        queues.computeIfAbsent(waiter.name, name -> new LinkedHashSet<>()).add(waiter);
        return head(waiter.name) == waiter;
    }

    /** Reports whether a waiter may send a command. If not, it has joined its queue. */
    synchronized boolean mayTry(Waiter waiter) {
        return waiter.invited || !queues.containsKey(waiter.name) || join(waiter);
    }

    synchronized void leave(Waiter waiter, boolean granted) {
        boolean wasHead = head(waiter.name) == waiter;
        polling.remove(waiter);
        passSlot(waiter);
        Set<Waiter> rest = queues.computeIfPresent(waiter.name, (name, queue) -> queue.remove(waiter) && queue.isEmpty() ? null : queue);
        if (wasHead && rest != null) {
            wake(waiter.name);
            rest.stream().takeWhile(next -> granted && waiter.reader && next.reader && !next.invited).forEach(next -> {
                next.invited = true;
                next.woken.release();
            });
        }
    }

    synchronized void wake(String name) {
        if (queues.containsKey(name)) {
            head(name).woken.release();
        }
    }

    /** Returns the slot that a head was passed, or the longest free one, or null. */
    synchronized Long takeSlot(Waiter waiter) {
        if (waiter.slot == null) {
            waiter.slot = free.poll();
        }
        if (waiter.slot == null) {
            polling.add(waiter);
        }
        return waiter.slot;
    }

    /** Passes the waiter's slot alternately to the oldest head, so that none starves, and to the one that has had the fewest turns. */
    synchronized void passSlot(Waiter waiter) {
        if (waiter.slot == null) {
            return;
        }
        byAge = !byAge;
        polling.stream().min(Comparator.comparingLong(head -> byAge ? 0 : head.turns)).ifPresentOrElse(next -> {
            polling.remove(next);
            next.slot = waiter.slot;
            next.woken.release();
        }, () -> free.add(waiter.slot));
        waiter.slot = null;
        waiter.turns++;
    }

    /** Returns the time until a head's next poll, with jitter. */
    synchronized long pause(Waiter waiter) {
        waiter.backoff = Math.min(Math.max(2 * waiter.backoff, intervals.pollMin), intervals.pollMax);
        long pause = Math.max(waiter.backoff, polling.size() * intervals.pollGap);
        return Math.round(pause * ThreadLocalRandom.current().nextDouble(0.75, 1.25));
    }

    private Waiter head(String name) {
        return queues.containsKey(name) ? queues.get(name).iterator().next() : null;
    }
}
