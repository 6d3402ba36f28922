package io.github.redfence;

import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;

/** The requests that can't wait on the main connection. The oldest may block a connection each, and the others poll. */
final class Fallback {
    private static final int BLOCKING_MAX = 16;
    private static final long PAUSE_MIN = 50;
    private static final long PAUSE_MAX = 1_000;
    /** The time between two attempts of all pollers together, on average. */
    private static final long POLL_GAP = 2;

    private final Set<Request> requests = new LinkedHashSet<>();

    /** Adds a request unless it has a place. Reports whether it may block a connection. */
    synchronized boolean enter(Request request) {
        requests.add(request);
        return requests.stream().limit(BLOCKING_MAX).anyMatch(request::equals);
    }

    synchronized void leave(Request request) {
        if (requests.remove(request)) {
            requests.stream().skip(BLOCKING_MAX - 1).findFirst().ifPresent(next -> next.woken.release());
        }
    }

    /** Returns the time until the next attempt of a request that has polled so often, with jitter. */
    synchronized long pause(long polls) {
        double pause = Math.max(Math.min(PAUSE_MIN * Math.pow(2, polls), PAUSE_MAX), requests.size() * POLL_GAP);
        return Math.round(pause * ThreadLocalRandom.current().nextDouble(0.75, 1.25));
    }
}
