package compat;

import java.time.Duration;
import java.util.Scanner;

/** Acquires, extends and releases one lock on request, and prints the result and the times of each call. */
final class Steps {
    private final Library library;
    private final String name;
    private Locker locker;
    private int holds;

    private Steps(Library library, String name) {
        this.library = library;
        this.name = name;
    }

    static void run(Library library, String name) {
        Steps steps = new Steps(library, name);
        for (Scanner requests = new Scanner(System.in); requests.hasNextLine(); ) {
            String[] request = requests.nextLine().split(" ");
            long start = System.currentTimeMillis();
            boolean ok = false;
            String note = "";
            try {
                Locker.Answer answer = steps.call(request);
                ok = answer == Locker.Answer.YES;
                note = answer == Locker.Answer.UNTOLD ? "untold" : "";
            } catch (Exception e) {
                note = (e + ", cause: " + e.getCause()).replaceAll("\\s+", " ");
            }
            System.out.println(ok + " " + start + " " + System.currentTimeMillis() + " " + note);
        }
    }

    private Locker.Answer call(String[] request) throws Exception {
        if (request.length > 1) {
            locker = library.locker(name + (request.length > 2 ? request[2] : ""), Duration.ofMillis(Long.parseLong(request[1])));
        }
        return switch (request[0]) {
            case "acquire" -> {
                holds = 1;
                yield Locker.Answer.of(locker.tryLock());
            }
            case "wait" -> {
                holds = 1;
                locker.lock();
                yield Locker.Answer.YES;
            }
            case "extend" -> {
                boolean extended = locker.extend();
                holds += extended && library.reenters() ? 1 : 0;
                yield Locker.Answer.of(extended);
            }
            default -> {
                for (; holds > 1; holds--) {
                    locker.unlock();
                }
                yield locker.unlock();
            }
        };
    }
}
