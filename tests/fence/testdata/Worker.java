import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Scanner;

/** Runs the Java code of docs/fencing.md. worker_test.go describes the protocol. */
final class Worker {
    private static final Scanner LINES = new Scanner(System.in);

    private Worker() { }

    public static void main(String[] args) throws SQLException {
        var db = DriverManager.getConnection(System.getenv("JDBC_URL"));
        while (LINES.hasNextLine()) {
            Bank.LEASE = Duration.ofMillis(Long.parseLong(LINES.nextLine()));
            try {
                System.out.println(Bank.deposit(db, 1, 10) ? "accepted" : "rejected");
            } catch (SQLException | InterruptedException | RuntimeException e) {
                System.out.println("error " + e);
            }
        }
    }

    static void step(String name) {
        System.out.println(name);
        LINES.nextLine();
    }

    /** The controls' read without a fence. */
    static long plainRead(Connection db) throws SQLException {
        try (var statement = db.createStatement(); var row = statement.executeQuery("SELECT balance FROM account")) {
            row.next();
            return row.getLong(1);
        }
    }
}
