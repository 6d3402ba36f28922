package io.github.redfence;

import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;

/** The requests that poll, because a limit on waits keeps them out of the cluster's queue. */
final class Polling {
    private static final long PAUSE_MIN = 50;
    private static final long PAUSE_MAX = 1_000;
    /** The time between two attempts of all pollers together, on average. */
    private static final long POLL_GAP = 2;

    private final Set<Request> requests = new HashSet<>();
    private boolean warned;

    /** Logs the first reason for polling. */
    synchronized void warn(String reason, Executor pool) {
        if (!warned) {
            warned = true;
            pool.execute(() -> Errors.logger().warn("lock waits fall back to polling: " + reason));
        }
    }

    /** Adds a request that has polled so often, and returns the time until its next attempt, with jitter. */
    synchronized long enter(Request request, long polls) {
        requests.add(request);
        double pause = Math.max(Math.min(PAUSE_MIN * Math.pow(2, polls), PAUSE_MAX), requests.size() * POLL_GAP);
        return Math.round(pause * ThreadLocalRandom.current().nextDouble(0.75, 1.25));
    }

    synchronized void leave(Request request) {
        requests.remove(request);
    }
}
