package io.github.redfence;

import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Predicate;

/** The requests that can't wait on the main connection. The oldest may block a connection each, and the others poll. */
final class Fallback {
    private static final int BLOCKING_MAX = 16;
    /** How many of those may be for a name that has another, so that a crowd for one name doesn't starve the others. */
    private static final int EXTRA_MAX = 4;
    private static final long PAUSE_MIN = 50;
    private static final long PAUSE_MAX = 1_000;
    /** The time between two attempts of all pollers together, on average. */
    private static final long POLL_GAP = 2;

    private final Map<Request, String> blocking = new HashMap<>();
    private final Map<Request, String> polling = new LinkedHashMap<>();

    /** Adds a request unless it has a place. Reports whether it may block a connection. */
    synchronized boolean enter(Request request, String name) {
        polling.put(request, name);
        if (blocking.containsKey(request) || admits().test(name)) {
            blocking.put(request, polling.remove(request));
        }
        return blocking.containsKey(request);
    }

    synchronized void leave(Request request) {
        polling.remove(request);
        if (blocking.remove(request) != null) {
            Predicate<String> admits = admits();
            polling.keySet().stream().filter(next -> admits.test(polling.get(next))).findFirst().ifPresent(next -> {
                blocking.put(next, polling.remove(next));
                next.woken.release();
            });
        }
    }

    private Predicate<String> admits() {
        Set<String> names = Set.copyOf(blocking.values());
        return name -> blocking.size() < BLOCKING_MAX && (!names.contains(name) || blocking.size() - names.size() < EXTRA_MAX);
    }

    /** Returns the time until the next attempt of a request that has polled so often, with jitter. */
    synchronized long pause(long polls) {
        double pause = Math.max(Math.min(PAUSE_MIN * Math.pow(2, polls), PAUSE_MAX), polling.size() * POLL_GAP);
        return Math.round(pause * ThreadLocalRandom.current().nextDouble(0.75, 1.25));
    }
}
