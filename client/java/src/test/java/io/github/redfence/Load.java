package io.github.redfence;

import static io.github.redfence.Support.spawn;
import static io.github.redfence.Support.until;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.lettuce.core.RedisClient;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.resource.ClientResources;
import java.io.File;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The load program of tests/clients/load_test.go. Its arguments are an address, a scenario and a size. */
final class Load {
    private final Map<String, AtomicLong> commands = new ConcurrentHashMap<>();
    private final RedisClient client;
    private final RedisCommands<String, String> redis;
    private final Locks locks;
    private final int size;
    private final long filesAtStart;

    private Load(String address, int size) {
        this.size = size;
        var resources = ClientResources.builder().ioThreadPoolSize(2).computationThreadPoolSize(2)
            .commandLatencyRecorder((local, remote, type, first, last) -> count(type.toString()).incrementAndGet()).build();
        client = RedisClient.create(resources, "redis://app:secret@" + address);
        redis = client.connect().sync();
        client.connect(); // each of the two event loops opens a socket for DNS
        UUID.randomUUID(); // opens the random devices
        locks = new Locks(client);
        filesAtStart = files();
    }

    public static void main(String[] args) throws Exception {
        var load = new Load(args[0], Integer.parseInt(args[2]));
        String figures = switch (args[1]) {
            case "one-name" -> load.waiters(Collections.nCopies(load.size, "name"));
            case "many-names" -> load.waiters(names(load.size));
            case "held" -> load.held();
            case "cycles" -> load.flat(load::cycles);
            default -> load.rounds();
        };
        System.out.println(figures + ", " + Time.now() + " ms");
    }

    private AtomicLong count(String command) {
        return commands.computeIfAbsent(command, key -> new AtomicLong());
    }

    private static List<String> names(int count) {
        return IntStream.range(0, count).mapToObj(i -> "name" + i).toList();
    }

    /** Counts sockets and pipes, but not the jars that the JVM opens on demand. */
    private static long files() {
        return Stream.of(new File("/dev/fd").listFiles()).filter(file -> {
            try {
                return Files.readAttributes(file.toPath(), BasicFileAttributes.class).isOther();
            } catch (IOException e) {
                return false; // it was closed meanwhile
            }
        }).count();
    }

    private static long threads() {
        var all = new Thread[2 * Thread.activeCount()];
        return Arrays.stream(all, 0, Thread.enumerate(all)).filter(thread -> thread.getName().equals("redfence")).count();
    }

    private void take(List<String> names) {
        redis.mset(names.stream().distinct().collect(Collectors.toMap(name -> name, name -> "rival")));
    }

    private String waiters(List<String> names) throws Exception {
        take(names);
        var sockets = new AtomicLong();
        Map<String, Long> last = new ConcurrentHashMap<>();
        Set<String> inside = ConcurrentHashMap.newKeySet();
        var waits = names.stream().map(name -> spawn(() -> {
            try (Grant grant = locks.mutex(name).acquire()) {
                assertTrue(inside.add(name) && grant.token() > last.getOrDefault(name, 0L));
                last.put(name, grant.token());
                synchronized (sockets) { // each listing opens a file
                    sockets.set(Math.max(sockets.get(), files() - filesAtStart));
                }
                return inside.remove(name);
            }
        })).toList();
        until(() -> count("LOCK.ACQUIRE").get() >= size);
        long began = Time.now();
        locks.mutex("free").acquire().close();
        long took = Time.now() - began;
        long threads = threads();
        assertEquals(Map.of(), last);
        redis.del(names.stream().distinct().toArray(String[]::new));
        for (var wait : waits) {
            wait.get();
        }
        String figures = "all granted with " + sockets + " sockets and " + threads + " threads, a free name in " + took + " ms";
        assertTrue(sockets.get() <= 1 && threads <= 2 && took < 3000, figures);
        return figures;
    }

    private String held() throws Exception {
        var grants = names(1000).stream().map(name -> spawn(locks.mutex(name).withTtl(Duration.ofSeconds(3))::acquire)).toList();
        until(() -> grants.stream().allMatch(grant -> grant.result().isDone()));
        long end = Time.now() + 1000L * size;
        var pool = IntStream.range(0, 4).mapToObj(i -> spawn(() -> {
            for (var connection = client.connect().sync(); Time.now() < end; connection.blpop(3, "list")) {
                IntStream.range(0, 25).forEach(n -> connection.incr("counter"));
            }
            return null;
        })).toList();
        for (var user : pool) {
            user.get();
        }
        long threads = threads();
        for (var close : grants.stream().map(grant -> spawn(() -> close(grant.get()))).toList()) {
            close.get();
        }
        assertTrue(threads <= 2, threads + " threads");
        return "none of 1000 locks lost on " + threads + " thread, beside " + count("INCR") + " commands";
    }

    private static Void close(Grant grant) {
        grant.close();
        return null;
    }

    private void cycles(int count) throws Exception {
        String run = UUID.randomUUID().toString();
        var tasks = IntStream.range(0, 32).mapToObj(task -> spawn(() -> {
            for (int i = task; i < count; i += 32) {
                FencedLock lock = locks.mutex(run + (task < 8 ? "shared" + i / 64 : i)).reentrant();
                lock.lock();
                lock.grant().interruptOnLoss();
                lock.unlock();
            }
            return null;
        })).toList();
        for (var task : tasks) {
            task.result().get();
        }
    }

    /** In each round one waiter loses its place and rejoins, and the others stay through the polls. */
    private String rounds() throws Exception {
        take(names(20));
        var waits = names(20).stream().map(name -> spawn(() -> close(locks.mutex(name).acquire()))).toList();
        until(() -> count("LOCK.ACQUIRE").get() >= 20);
        var waiters = (List<?>) NodeConnection.field(locks.driver.call("LOCK.INFO", "name0").join(), "waiters");
        Object owner = NodeConnection.field(waiters.get(0), "owner");
        String figures = flat(rounds -> {
            for (long goal = count("LOCK.ACQUIRE").get() + rounds; count("LOCK.ACQUIRE").get() < goal; ) {
                locks.driver.call("LOCK.CANCEL", "name0", owner).join();
            }
        });
        redis.del(names(20).toArray(String[]::new));
        for (var wait : waits) {
            wait.get();
        }
        return figures;
    }

    private interface Steps {
        void run(int count) throws Exception;
    }

    /** Requires that the steps take no resources, once the code is loaded. Idle threads and connections end first. */
    private String flat(Steps steps) throws Exception {
        steps.run(Math.min(size / 2, 3000));
        long[] before = usage();
        steps.run(size);
        until(() -> threads() <= 1 && files() <= filesAtStart + 1);
        long[] after = usage();
        String figures = "heap KiB, threads and sockets " + Arrays.toString(before) + " -> " + Arrays.toString(after);
        assertTrue(after[0] <= before[0] + 768, figures);
        return figures;
    }

    private long[] usage() {
        System.gc();
        long heap = ManagementFactory.getMemoryPoolMXBeans().stream().map(pool -> pool.getCollectionUsage()).filter(Objects::nonNull)
            .mapToLong(usage -> usage.getUsed()).sum();
        return new long[] {heap >> 10, threads(), files() - filesAtStart};
    }
}
