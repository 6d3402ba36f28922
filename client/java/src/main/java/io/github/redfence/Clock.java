package io.github.redfence;

import java.io.FileInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Adds the host's suspends to System.nanoTime, which can stop during them. A jump of the wall clock shows that there may have been one.
 * Linux's uptime then tells how long it was. Without that file, each forward jump counts. Any thread may use it.
 */
final class Clock {
    /** A smaller change of the wall clock's lead is ignored until it has added up. */
    private static final long JUMP_MIN = 20;

    private final LongSupplier wall;
    private final String uptimeFile;
    private final long origin = System.nanoTime();
    /** Negative if there is no uptime. */
    private final long uptimeAtOrigin;
    private volatile long wallLead;
    private volatile long suspended;

    Clock(LongSupplier wall, String uptimeFile) {
        this.wall = wall;
        this.uptimeFile = uptimeFile;
        wallLead = wall.getAsLong() - awake();
        long uptime = uptime();
        uptimeAtOrigin = uptime < 0 ? uptime : Math.max(uptime - awake(), 0);
    }

    /** Returns the milliseconds since this clock's creation. They never decrease. */
    long now() {
        if (Math.abs(wall.getAsLong() - awake() - wallLead) > JUMP_MIN) {
            countSuspend();
        }
        return awake() + suspended;
    }

    private synchronized void countSuspend() {
        long awake = awake();
        long lead = wall.getAsLong() - awake;
        long uptime = uptimeAtOrigin < 0 ? -1 : uptime();
        suspended = Math.max(suspended, uptime < 0 ? suspended + lead - wallLead : uptime - uptimeAtOrigin - awake);
        wallLead = lead; // last, since other threads then rely on suspended
    }

    private long awake() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - origin);
    }

    /** Returns -1 if the file can't be read. */
    private long uptime() {
        try (var file = new FileInputStream(uptimeFile)) {
            return (long) (Double.parseDouble(new String(file.readAllBytes(), StandardCharsets.US_ASCII).split(" ")[0]) * 1000);
        } catch (IOException | NumberFormatException e) {
            return -1;
        }
    }
}
