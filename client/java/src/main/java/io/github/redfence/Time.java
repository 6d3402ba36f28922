package io.github.redfence;

import java.time.Duration;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** The clock and waits. Every long of this package that is a time is in milliseconds. */
final class Time {
    static final long FOREVER = Duration.ofDays(100 * 365).toMillis();
    static final long RETRY_PAUSE = 100;
    /** How long a caller waits at least for a release or a close. */
    static final long CLEANUP_TIMEOUT = 3_000;
    /** Timers stop while the host is suspended, so that of a lease reads the clock this often. */
    static final long CLOCK_CHECK = 1_000;
    private static final long WAIT_MAX = Duration.ofDays(365).toMillis();
    private static final Clock CLOCK = new Clock(System::currentTimeMillis, "/proc/uptime");

    private Time() { }

    static long now() {
        return CLOCK.now();
    }

    /** Rounds a duration up, to between 0 and FOREVER. */
    static long millis(Duration duration) {
        long nanos = TimeUnit.NANOSECONDS.convert(duration);
        return nanos <= 0 ? 0 : Math.min(TimeUnit.NANOSECONDS.toMillis(nanos - 1) + 1, FOREVER);
    }

    /** Returns the argument of WAIT for a deadline. */
    static long waitTime(long deadline) {
        return Math.min(Math.max(deadline - now(), 1), WAIT_MAX);
    }

    /** Waits for a future, and reports whether it has succeeded or failed by the deadline. */
    static boolean await(Future<?> future, long deadline) throws InterruptedException {
        try {
            future.get(deadline - now(), TimeUnit.MILLISECONDS);
            return true;
        } catch (ExecutionException | CancellationException | TimeoutException e) {
            return future.isDone();
        }
    }

    interface Blocking<T> {
        T call() throws InterruptedException;
    }

    /** Repeats a call that is interrupted, and then restores the thread's interrupt status. */
    static <T> T uninterruptibly(Blocking<T> blocking) {
        boolean interrupted = false;
        try {
            while (true) {
                try {
                    return blocking.call();
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
