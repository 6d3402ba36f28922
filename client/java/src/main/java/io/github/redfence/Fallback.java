package io.github.redfence;

import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The requests that can't wait on the main connection. The oldest may block a connection each, and the others poll.
 * A poll never gets a lock that other clients queue for, so a name without a slot makes the last ones rotate.
 * The very last is for first turns, and the others go to the oldest poller.
 */
final class Fallback {
    private static final int BLOCKING_MAX = 16;
    /** How many of those may be for a name that has another, so that a crowd for one name doesn't starve the others. */
    private static final int EXTRA_MAX = 4;
    /** How many of those give way. Each turn that a request has used up makes its next one longer, until it outlasts any queue. */
    private static final int SHARED_MAX = 4;
    private static final long FIRST_TURN = 2_000;
    private static final long TURN_GROWTH = 4;
    /** A request waits for at most so many times its own turn, since those of standbys grow without end. */
    private static final long CUT_TURNS = 32;
    private static final long PAUSE_MIN = 50;
    private static final long PAUSE_MAX = 1_000;
    /** The time between two attempts of all pollers together, on average. */
    private static final long POLL_GAP = 2;

    private final Map<Request, Turn> blocking = new LinkedHashMap<>();
    private final Map<Request, Turn> polling = new LinkedHashMap<>();
    private boolean warned;

    private static final class Turn {
        final String name;
        long length;
        /** When the request was admitted, or last asked to give way. */
        long since;
        int slot;
        /** Has asked it to give way. */
        Request heir;

        Turn(String name, long length) {
            this.name = name;
            this.length = length;
        }

        boolean isOverFor(Turn poller) {
            long used = Time.now() - since;
            return slot == BLOCKING_MAX - 1 ? poller.length == FIRST_TURN && used >= FIRST_TURN
                : slot >= BLOCKING_MAX - SHARED_MAX && used >= Math.min(length, CUT_TURNS * poller.length);
        }
    }

    /** Logs the first reason for the fallback. */
    synchronized void warn(String reason, Executor pool) {
        if (!warned) {
            warned = true;
            pool.execute(() -> Errors.logger().warn("lock waits fall back to blocking and polling: " + reason));
        }
    }

    /** Adds a request unless it has a place. Reports whether it may block a connection. */
    synchronized boolean enter(Request request, String name) {
        Turn turn = blocking.get(request);
        if (turn != null && !polling.containsKey(turn.heir)) {
            return true;
        } else if (turn != null) {
            leave(request);
        }
        polling.putIfAbsent(request, new Turn(name, turn == null ? FIRST_TURN : turn.length));
        if (admits().test(name)) {
            admit(request);
        }
        return blocking.containsKey(request);
    }

    /** Returns the request that must give way to this one. The caller cancels its wait. */
    synchronized Optional<Request> claim(Request request) {
        Turn own = polling.get(request);
        if (own == null || names().contains(own.name)) {
            return Optional.empty();
        }
        Optional<Request> found = blocking.keySet().stream().filter(other -> blocking.get(other).isOverFor(own))
            .max(Comparator.comparing(other -> blocking.get(other).slot));
        found.map(blocking::get).ifPresent(turn -> {
            turn.length = Math.max(turn.length, TURN_GROWTH * Math.min(Time.now() - turn.since, turn.length));
            turn.heir = request;
            turn.since = Time.now();
        });
        return found;
    }

    /** Passes the request's connection, if it has one, to its heir or to the oldest poller that may block. */
    synchronized void leave(Request request) {
        polling.remove(request);
        Turn turn = blocking.remove(request);
        if (turn != null) {
            Predicate<String> admits = admits();
            Request heir = turn.slot == BLOCKING_MAX - 1 ? turn.heir : null;
            Stream.concat(Stream.ofNullable(heir).filter(polling::containsKey), polling.keySet().stream())
                .filter(next -> admits.test(polling.get(next).name)).findFirst().ifPresent(next -> {
                    admit(next);
                    next.woken.release();
                });
        }
    }

    private void admit(Request request) {
        Turn turn = polling.remove(request);
        while (blocking.values().stream().anyMatch(other -> other.slot == turn.slot)) {
            turn.slot++;
        }
        turn.since = Time.now();
        blocking.put(request, turn);
    }

    private Set<String> names() {
        return blocking.values().stream().map(turn -> turn.name).collect(Collectors.toSet());
    }

    private Predicate<String> admits() {
        Set<String> names = names();
        return name -> blocking.size() < BLOCKING_MAX && (!names.contains(name) || blocking.size() - names.size() < EXTRA_MAX);
    }

    /** Returns the time until the next attempt of a request that has polled so often, with jitter. */
    synchronized long pause(long polls) {
        double pause = Math.max(Math.min(PAUSE_MIN * Math.pow(2, polls), PAUSE_MAX), polling.size() * POLL_GAP);
        return Math.round(pause * ThreadLocalRandom.current().nextDouble(0.75, 1.25));
    }
}
