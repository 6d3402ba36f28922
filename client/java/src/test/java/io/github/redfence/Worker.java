package io.github.redfence;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.Semaphore;

/** The worker of tests/clients, whose worker_test.go describes the protocol. */
final class Worker {
    private final Thread thread;
    private final Semaphore leave = new Semaphore(0);
    private volatile Grant grant;

    private Worker(String id, NamedLock lock, long wait) {
        thread = new Thread(() -> System.out.println(id + " " + hold(id, lock, wait)));
        thread.start();
    }

    public static void main(String[] args) {
        var locks = new Locks(Support.client(args[0], List.of(args).subList(1, args.length)));
        Map<List<String>, NamedLock> objects = new HashMap<>();
        Map<String, Worker> holds = new HashMap<>();
        for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
            String[] words = lines.nextLine().split(" ");
            String id = words[1];
            switch (words[0]) {
                case "check" -> System.out.println(id + " " + holds.get(id).grant.isHeld());
                case "leave" -> holds.get(id).leave.release();
                case "cancel" -> holds.get(id).thread.interrupt();
                default -> {
                    NamedLock lock = objects.computeIfAbsent(List.of(words).subList(2, 5),
                        key -> lock(locks, words[2], words[3]).withTtl(Duration.ofMillis(Long.parseLong(words[4]))));
                    holds.put(id, new Worker(id, lock, Long.parseLong(words[5])));
                }
            }
        }
        System.exit(0);
    }

    private static NamedLock lock(Locks locks, String kind, String name) {
        return switch (kind) {
            case "read" -> locks.readLock(name);
            case "semaphore" -> locks.semaphore(name, 2);
            default -> locks.mutex(name);
        };
    }

    private String hold(String id, NamedLock lock, long wait) {
        try (Grant granted = wait < 0 ? lock.acquire() : lock.acquire(Duration.ofMillis(wait))) {
            grant = granted;
            System.out.println(id + " granted " + grant.token());
            grant.onLost(() -> System.out.println(id + " signal"));
            leave.acquireUninterruptibly();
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
