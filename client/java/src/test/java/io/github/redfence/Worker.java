package io.github.redfence;

import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.Semaphore;
import java.util.stream.Stream;
import net.javacrumbs.shedlock.core.LockConfiguration;

/** The worker of tests/clients, whose worker_test.go describes the protocol. */
final class Worker {
    private static Thread.Builder threads;

    private final Thread thread;
    private final Semaphore leave = new Semaphore(0);
    private volatile Grant grant;
    private volatile boolean closes;

    private Worker(String command, String id, NamedLock lock, long[] millis) {
        thread = threads.start(() -> {
            String outcome = switch (command) {
                case "loop" -> loop(lock, millis[0], millis[1], millis[2]);
                case "task" -> task(id, lock, millis[0]);
                default -> hold(id, lock, millis[0]);
            };
            if (closes) {
                lock.locks.close();
            }
            System.out.println(id + " " + outcome);
        });
    }

    /** Takes the only carrier of virtual threads. Later holds get platform threads. */
    private static void starve() {
        var spinning = new Semaphore(0);
        threads.start(() -> {
            for (spinning.release(); ; ) {
                Thread.onSpinWait();
            }
        });
        spinning.acquireUninterruptibly();
        threads = Thread.ofPlatform();
    }

    public static void main(String[] args) {
        System.setProperty("jdk.virtualThreadScheduler.parallelism", "1");
        threads = "virtual".equals(System.getenv("LOOP")) ? Thread.ofVirtual() : Thread.ofPlatform();
        String login = args[1].isEmpty() ? "" : args[1] + ":secret@";
        List<String> nodes = List.of(args).subList(2, args.length);
        List<String> authorities = args[0].equals("sentinel") ? List.of(String.join(",", nodes)) : nodes;
        var locks = new Locks(Support.client(args[0], authorities.stream().map(login::concat).toList()));
        Map<List<String>, NamedLock> objects = new HashMap<>();
        Map<String, Worker> holds = new HashMap<>();
        for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
            String[] words = lines.nextLine().split(" ");
            String id = words[1];
            switch (words[0]) {
                case "check" -> System.out.println(id + " " + holds.get(id).grant.isHeld());
                case "leave" -> holds.get(id).leave.release();
                case "cancel" -> holds.get(id).thread.interrupt();
                case "then" -> holds.get(id).closes = true;
                case "close" -> {
                    locks.close();
                    System.out.println(id + " ok");
                }
                case "starve" -> {
                    starve();
                    System.out.println(id + " ok");
                }
                default -> {
                    NamedLock lock = objects.computeIfAbsent(List.of(words).subList(2, 5),
                        key -> lock(locks, words[2], words[3]).withTtl(Duration.ofMillis(Long.parseLong(words[4]))));
                    holds.put(id, new Worker(words[0], id, lock, Stream.of(words).skip(5).mapToLong(Long::parseLong).toArray()));
                }
            }
        }
        System.exit(0);
    }

    private static NamedLock lock(Locks locks, String kind, String name) {
        return switch (kind) {
            case "read" -> locks.readLock(name);
            case "mutex" -> locks.mutex(name);
            default -> locks.semaphore(name, Integer.parseInt(kind));
        };
    }

    private String loop(NamedLock lock, long wait, long work, long duration) {
        int grants = 0;
        int timeouts = 0;
        long end = Time.now() + duration;
        do {
            try (Grant granted = lock.acquire(Duration.ofMillis(wait))) {
                grant = granted;
                grants++;
                Thread.sleep(work);
            } catch (LockHeldException e) {
                timeouts++;
            } catch (InterruptedException | RuntimeException e) {
                return "error " + e;
            }
        } while (Time.now() < end);
        return "looped " + grants + " " + timeouts;
    }

    private void work(String id, Grant granted) {
        grant = granted;
        System.out.println(id + " granted " + grant.token() + (grant.isHeld() ? "" : " ended"));
        grant.onLost(() -> System.out.println(id + " signal"));
        leave.acquireUninterruptibly();
    }

    private String task(String id, NamedLock lock, long atLeast) {
        var times = new LockConfiguration(Instant.now(), lock.name, Duration.ofMinutes(10), Duration.ofMillis(atLeast));
        try {
            var taken = new RedfenceLockProvider(lock.locks, "", Duration.ofMillis(lock.ttl)).lock(times).orElseThrow();
            work(id, RedfenceLockProvider.currentGrant());
            taken.unlock();
            return "ok";
        } catch (RuntimeException e) {
            return "error " + e;
        }
    }

    private String hold(String id, NamedLock lock, long wait) {
        try (Grant granted = wait < 0 ? lock.acquire() : lock.acquire(Duration.ofMillis(wait))) {
            work(id, granted);
            return "ok";
        } catch (LockLostException e) {
            return "lost";
        } catch (LockHeldException e) {
            return "held";
        } catch (InterruptedException e) {
            return "cancelled";
        } catch (RuntimeException e) {
            return "error " + e;
        }
    }
}
