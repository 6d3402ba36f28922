package io.github.redfence;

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
 * A poll never gets a lock that other clients queue for, so a name without a connection takes over one of the newest.
 */
final class Fallback {
    private static final int BLOCKING_MAX = 16;
    /** How many of those may be for a name that has another, so that a crowd for one name doesn't starve the others. */
    private static final int EXTRA_MAX = 4;
    /** How many of those give way. A request leaves them FIRST_TURN, doubled for each time that it has given way itself. */
    private static final int SHARED_MAX = 4;
    private static final long FIRST_TURN = 2_000;
    private static final long PAUSE_MIN = 50;
    private static final long PAUSE_MAX = 1_000;
    /** The time between two attempts of all pollers together, on average. */
    private static final long POLL_GAP = 2;

    private final Map<Request, Turn> blocking = new LinkedHashMap<>();
    private final Map<Request, Turn> polling = new LinkedHashMap<>();
    private boolean warned;

    private static final class Turn {
        final String name;
        final int gaveWay;
        /** When the request was admitted, or last asked to give way. */
        long since;
        /** Gets its connection. */
        Request heir;

        Turn(String name, int gaveWay) {
            this.name = name;
            this.gaveWay = gaveWay;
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
        polling.putIfAbsent(request, new Turn(name, turn == null ? 0 : turn.gaveWay + 1));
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
        Optional<Request> found = blocking.keySet().stream().skip(BLOCKING_MAX - SHARED_MAX)
            .filter(other -> Time.now() - blocking.get(other).since >= Math.scalb((double) FIRST_TURN, own.gaveWay)).findFirst();
        found.map(blocking::get).ifPresent(turn -> {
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
            Stream.concat(Stream.ofNullable(turn.heir).filter(polling::containsKey), polling.keySet().stream())
                .filter(next -> admits.test(polling.get(next).name)).findFirst().ifPresent(next -> {
                    admit(next);
                    next.woken.release();
                });
        }
    }

    private void admit(Request request) {
        blocking.put(request, polling.remove(request));
        blocking.get(request).since = Time.now();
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
