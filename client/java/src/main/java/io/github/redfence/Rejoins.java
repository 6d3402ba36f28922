package io.github.redfence;

import java.util.Comparator;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.concurrent.Future;

/** The waiters that have lost their places in the cluster's queues, and those behind them. They join in the order in which they began. */
final class Rejoins {
    /** How often the first request must make an attempt. Progress comes before the order. */
    private static final long CHECK = 500;

    private final NavigableSet<Request> requests = new TreeSet<>(Comparator.comparingLong(request -> request.order));
    private boolean watching;

    synchronized void add(Request request) {
        if (!request.ended && requests.add(request) && !watching) {
            watch(null);
        }
    }

    /** Gives up the order if the first request has made no attempt since the last check: its thread may get no CPU or no carrier. */
    private synchronized void watch(Future<?> endedAttempt) {
        if (!requests.isEmpty() && requests.first().reply == endedAttempt) {
            requests.forEach(request -> request.woken.release());
            requests.clear();
        }
        watching = !requests.isEmpty();
        if (watching) {
            Future<?> attempt = requests.first().reply;
            Future<?> ended = attempt.isDone() ? attempt : null;
            requests.first().driver.after(CHECK, () -> watch(ended));
        }
    }

    /** Reports whether no earlier request has to rejoin. Otherwise this one is woken at its turn. */
    synchronized boolean inTurn(Request request) {
        if (requests.lower(request) == null) {
            return true;
        }
        add(request);
        return false;
    }

    synchronized void remove(Request request) {
        if (requests.remove(request) && !requests.isEmpty() && requests.lower(request) == null) {
            requests.first().woken.release();
        }
    }
}
