package io.github.redfence;

import java.util.Comparator;
import java.util.NavigableSet;
import java.util.TreeSet;

/** The waiters that have lost their places in the cluster's queues, and those behind them. They join in the order in which they began. */
final class Rejoins {
    private final NavigableSet<Request> requests = new TreeSet<>(Comparator.comparingLong(request -> request.order));

    synchronized void add(Request request) {
        if (!request.ended) {
            requests.add(request);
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
