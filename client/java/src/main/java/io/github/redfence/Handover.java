package io.github.redfence;

import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * Sends the acquire of a connection's next waiter behind a release, which saves the round trip after its notice. That acquire has no WAIT:
 * if another client is next, the waiter just keeps its place. Only the driver's loop uses it.
 */
final class Handover {
    /** Takes the place of a notice. */
    record Granted(Object tokens, long sent, long ttl) { }

    private final NodeConnection connection;
    /** The notices of the waiters for each name, oldest first. */
    private final Map<String, Map<CompletableFuture<Object>, Owner>> queues = new HashMap<>();

    Handover(NodeConnection connection) {
        this.connection = connection;
    }

    /** Adds a waiter until its notice is completed or cancelled. */
    void add(Owner owner, CompletableFuture<Object> notice, Executor loop) {
        var queue = queues.computeIfAbsent(owner.lock.name, name -> new LinkedHashMap<>());
        queue.put(notice, owner);
        notice.whenCompleteAsync((status, cancelled) -> {
            queue.remove(notice);
            if (queue.isEmpty()) {
                queues.remove(owner.lock.name);
            }
        }, loop);
    }

    /** Follows the release of a lock. Of several readers only the last one frees it, so they offer nothing. */
    void offer(NamedLock released) {
        if (!released.mode.equals(NamedLock.SHARED) && !released.locks.driver.closed) {
            queues.getOrDefault(released.name, Map.of()).entrySet().stream()
                .filter(wait -> !wait.getKey().isDone() && !wait.getValue().offered).findFirst()
                .ifPresent(wait -> offer(wait.getValue(), wait.getKey()));
        }
    }

    private void offer(Owner owner, CompletableFuture<Object> notice) {
        owner.offered = true;
        if (notice.isDone()) { // in this order a request that gives up either sees the offer, or prevents it
            return;
        }
        long sent = Time.now();
        long ttl = owner.ttl();
        Driver driver = owner.lock.locks.driver;
        driver.unsettled.add(owner);
        connection.call(0, owner.acquireCommand(ttl)).whenComplete(owner::noteOrphan).thenAccept(reply -> {
            owner.offered = reply.size() > 1;
            if (owner.offered) {
                notice.complete(new Granted(reply.get(0), sent, ttl));
            } else {
                driver.forget(owner);
            }
        });
    }
}
