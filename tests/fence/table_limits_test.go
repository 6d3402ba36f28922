package fence_test

import (
	"database/sql"
	"errors"
	"testing"
	"time"

	"github.com/lib/pq"

	"github.com/redfence/redfence/client/fence"
	"github.com/redfence/redfence/tests/internal/process"
)

func nothing(*sql.Tx) error { return nil }

// begin returns a transaction that has executed query.
func begin(t *testing.T, db *sql.DB, query string) *sql.Tx {
	t.Helper()
	tx, err := db.BeginTx(t.Context(), nil)
	if err == nil {
		_, err = tx.Exec(query)
	}
	if err != nil {
		t.Fatal(err)
	}
	return tx
}

// blockedHolder starts a transaction with token 2, and returns once it has waited for the fence for d.
func blockedHolder(t *testing.T, db *sql.DB, d time.Duration) <-chan error {
	t.Helper()
	done := make(chan error, 1)
	go func() { done <- fence.Table{}.Do(t.Context(), db, "lock", 2, nothing) }()
	process.Until(t, "the next holder is blocked", func() bool {
		return db.QueryRow(`SELECT 1 FROM pg_stat_activity WHERE datname = current_database()
			AND wait_event_type = 'Lock' AND now() - query_start >= make_interval(secs => $1)`, d.Seconds()).Scan(new(int)) == nil
	})
	return done
}

// TestPausedInCopy: a holder that pauses in COPY outlasts the timeouts, until its backend is terminated.
func TestPausedInCopy(t *testing.T) {
	t.Parallel()
	db := postgres(t).open(t)
	prepare(t, db)
	tx := begin(t, db, "SET LOCAL statement_timeout = '2s'")
	passErr := fence.Table{IdleTimeout: 2 * time.Second}.Pass(t.Context(), tx, "lock", 1)
	if _, err := tx.Prepare("COPY account FROM STDIN"); err != nil || passErr != nil {
		t.Fatal(passErr, err)
	}
	done := blockedHolder(t, db, 3*time.Second)
	execute(t, db, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = current_database() AND query LIKE 'COPY%'")
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// TestCopyBeforePass: a holder that pauses in a COPY to a temporary table blocks no other holder, and is then rejected.
func TestCopyBeforePass(t *testing.T) {
	t.Parallel()
	db, table := postgres(t).open(t), fence.Table{}
	prepare(t, db)
	tx := begin(t, db, "CREATE TEMPORARY TABLE staged (LIKE account) ON COMMIT DROP")
	copying, err := tx.Prepare("COPY staged FROM STDIN")
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(table.Do(t.Context(), db, "lock", 2, nothing), copying.Close()); err != nil {
		t.Fatal(err)
	}
	if err := table.Pass(t.Context(), tx, "lock", 1); !errors.Is(err, fence.ErrOldToken) {
		t.Errorf("the paused holder got %v", err)
	}
}

// TestSerializationFailure: above read committed, a valid holder that waited for the fence gets 40001. Its retry succeeds.
func TestSerializationFailure(t *testing.T) {
	t.Parallel()
	for _, level := range []string{"repeatable read", "serializable"} {
		d, table := postgres(t), fence.Table{}
		d.source += " default_transaction_isolation='" + level + "'"
		db := d.open(t)
		prepare(t, db)
		tx := begin(t, db, "SELECT 1")
		if err := table.Pass(t.Context(), tx, "lock", 1); err != nil {
			t.Fatal(err)
		}
		done := blockedHolder(t, db, 0)
		if err := tx.Commit(); err != nil {
			t.Fatal(err)
		}
		err := <-done
		if failure, ok := errors.AsType[*pq.Error](err); !ok || failure.Code != "40001" {
			t.Errorf("%s: got %v, want 40001", level, err)
		}
		if err := table.Do(t.Context(), db, "lock", 2, nothing); err != nil {
			t.Errorf("%s: the retry: %v", level, err)
		}
	}
}
