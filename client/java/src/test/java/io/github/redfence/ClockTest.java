package io.github.redfence;

import static io.github.redfence.Support.until;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.lang.reflect.Field;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A suspend of the host, which advances the uptime and the wall clock, but no timer. */
class ClockTest {
    private static final long HOUR = 3_600_000;
    private static final long TOLERANCE = 60_000;

    private long step;

    private Clock clock(Path uptime) {
        return new Clock(() -> System.currentTimeMillis() + step, uptime.toString());
    }

    @Test
    void uptimeTellsASuspendFromAStep(@TempDir Path directory) throws IOException {
        Path uptime = Files.writeString(directory.resolve("uptime"), "1000.25 7.50\n");
        Clock clock = clock(uptime);
        step += 5 * HOUR;
        assertEquals(0, clock.now(), TOLERANCE);
        Files.writeString(uptime, "4600.25 7.50\n");
        step += HOUR;
        assertEquals(HOUR, clock.now(), TOLERANCE);
        step -= 9 * HOUR;
        assertEquals(HOUR, clock.now(), TOLERANCE);
    }

    @Test
    void withoutUptimeOnlyForwardJumpsCount(@TempDir Path directory) {
        Clock clock = clock(directory.resolve("missing"));
        step -= 5 * HOUR;
        assertEquals(0, clock.now(), TOLERANCE);
        step += HOUR;
        assertEquals(HOUR, clock.now(), TOLERANCE);
    }

    @Test
    void suspendEndsAGrant() throws ReflectiveOperationException {
        Field clock = Time.class.getDeclaredField("CLOCK");
        Field suspended = Clock.class.getDeclaredField("suspended");
        clock.setAccessible(true);
        suspended.setAccessible(true);
        try (var locks = new Locks(Support.Node.CLIENT)) {
            var told = new AtomicBoolean();
            Grant grant = locks.mutex("suspended").withTtl(Duration.ofHours(1)).tryAcquire().orElseThrow().onLost(() -> told.set(true));
            suspended.setLong(clock.get(null), suspended.getLong(clock.get(null)) + HOUR);
            until(told::get);
            assertThrows(LockLostException.class, grant::close);
        }
    }
}
