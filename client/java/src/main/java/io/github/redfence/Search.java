package io.github.redfence;

import io.lettuce.core.RedisURI;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Consumer;

/** Finds a connection that serves. Only the driver's loop uses it. */
final class Search {
    /** The longest time between two dials that get no reply. */
    private static final long DIAL_GAP_MAX = 2_000;

    /** A quota has refused the last dial. */
    boolean full;
    private final Nodes nodes;
    private final BiFunction<RedisURI, Boolean, NodeConnection> open;
    private final Consumer<Throwable> onEnd;
    private final Deque<Dial> dials = new ArrayDeque<>();
    private long lastDial = -Time.FOREVER;

    /** One attempt to get a connection. */
    private static final class Dial {
        final long began = Time.now();
        final List<NodeConnection> opened = new ArrayList<>();
        NodeConnection connection;
        long succeeded = Time.FOREVER;
    }

    /** open takes a node and whether to name the connection. onEnd is called when a dial has ended, with its error or null. */
    Search(Nodes nodes, BiFunction<RedisURI, Boolean, NodeConnection> open, Consumer<Throwable> onEnd) {
        this.nodes = nodes;
        this.open = open;
        this.onEnd = onEnd;
    }

    /**
     * Returns the connection of a dial that has succeeded, or null. It then starts one, unless the last has had less than delay, which
     * doubles with each. To replace a silent connection, the new one must first commit a write to name: a timeout alone would fail on a
     * slow cluster, and cost the waiters their places at each election.
     */
    NodeConnection advance(long delay, String name, NodeConnection silent) {
        long grace = silent == null ? 0 : delay / 2; // the nodes don't learn of a new leader at the same instant
        Dial found = dials.stream().filter(dial -> dial.succeeded != Time.FOREVER).findFirst().orElse(null);
        if (found != null && Time.now() >= found.succeeded + grace) {
            dials.remove(found);
            stop();
            return found.connection;
        }
        Dial latest = dials.peekLast();
        double due = latest == null ? 0 : latest.began + Math.min(delay * Math.pow(2, dials.size() - 1), DIAL_GAP_MAX);
        if (found == null && Time.now() >= Math.max(due, lastDial + Math.max(grace, Time.RETRY_PAUSE))) {
            avoid(latest == null ? null : latest.connection);
            avoid(silent);
            start(silent == null ? null : new Object[] {"LOCK.CANCEL", name, "redfence-health-check"});
        }
        return null;
    }

    void stop() {
        full = false;
        while (!dials.isEmpty()) {
            List.copyOf(dials.pop().opened).forEach(NodeConnection::close);
        }
    }

    private void avoid(NodeConnection connection) {
        if (connection != null) {
            nodes.avoid(connection.node);
        }
    }

    /** check is a command that the node must serve, or null. */
    private void start(Object[] check) {
        var dial = new Dial();
        dials.add(dial);
        lastDial = dial.began;
        nodes.choose(seed -> open(dial, seed, false)).thenCompose(node -> {
            dial.connection = open(dial, node, true);
            return nodes.oneCluster.check(dial.connection)
                .thenCompose(none -> check == null ? CompletableFuture.completedFuture(null) : dial.connection.callIfAllowed(check));
        }).whenComplete((reply, error) -> {
            if (error == null) {
                dial.succeeded = Time.now();
                onEnd.accept(null);
            } else if (dials.remove(dial)) {
                dial.opened.forEach(NodeConnection::close);
                avoid(dial.connection);
                full = Errors.tooManyConnections(error);
                onEnd.accept(error);
            }
        });
    }

    private NodeConnection open(Dial dial, RedisURI node, boolean named) {
        if (!dials.contains(dial)) {
            throw new IllegalStateException("the dial was cancelled");
        }
        NodeConnection connection = open.apply(node, named);
        dial.opened.add(connection);
        return connection;
    }
}
