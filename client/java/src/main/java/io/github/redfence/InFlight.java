package io.github.redfence;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.CompletableFuture;

/** Limits the commands in flight, and keeps the order of the others. Unlike a fair Semaphore, it waits for no caller's thread. */
final class InFlight {
    private static final int MAX = 64;

    private final Deque<CompletableFuture<Long>> turns = new ArrayDeque<>();
    private int count;

    /** Returns a future of the time at which a command may be sent. Unless it is cancelled, leave must follow. */
    synchronized CompletableFuture<Long> enter() {
        var turn = new CompletableFuture<Long>();
        turns.add(turn);
        advance();
        return turn;
    }

    synchronized void leave() {
        count--;
        advance();
    }

    private void advance() {
        while (count < MAX && !turns.isEmpty()) {
            count++; // first, since the command may end at once
            if (!turns.pop().complete(Time.now())) {
                count--;
            }
        }
    }
}
