package fence_test

import (
	"context"
	"database/sql"
	"errors"
	"runtime"
	"testing"
	"time"

	"github.com/redfence/redfence/client/fence"
	"github.com/redfence/redfence/tests/internal/process"
)

// TestRow: a read raises the fence, so the previous holder can't write between the new
// holder's read and write. The token column begins as NULL.
func TestRow(t *testing.T) {
	t.Parallel()
	for name, d := range databases(t) {
		t.Run(name, func(t *testing.T) {
			db, ctx := d.open(t), t.Context()
			execute(t, db, "CREATE TABLE stock (item text PRIMARY KEY, n bigint, note text, fence bigint)")
			execute(t, db, "INSERT INTO stock VALUES ('a', 100, '', NULL), ('b', 0, '', NULL)")
			const old, current = 1 << 60, 1<<60 + 1
			row := func(item string, token int64) fence.Row {
				return fence.Row{Table: "stock", Key: item, Token: token, KeyColumn: "item", TokenColumn: "fence"}
			}
			var n int
			var note string
			for i, step := range []struct{ got, want error }{
				{row("a", 0).Read(ctx, db, "n", &n), fence.ErrNoToken},
				{row("a", 0).Write(ctx, db, "n", 1), fence.ErrNoToken},
				{row("a", old).Read(ctx, db, "n", &n), nil},
				{row("a", current).Read(ctx, db, "n", &n), nil},
				{row("a", old).Write(ctx, db, "n", 1), fence.ErrOldToken},
				{row("a", old).Read(ctx, db, "n", &n), fence.ErrOldToken},
				{row("a", current).Write(ctx, db, "n, note", 110, "x"), nil},
				{row("b", 5).Write(ctx, db, "n", 1), nil},
				{row("b", 4).Write(ctx, db, "n", 2), fence.ErrOldToken},
				{row("c", 5).Read(ctx, db, "n", &n), fence.ErrNoRow},
				{row("c", 5).Write(ctx, db, "n", 1), fence.ErrNoRow},
				{row("a", current).Read(ctx, db, "n, note", &n, &note), nil},
			} {
				if !errors.Is(step.got, step.want) {
					t.Errorf("step %d: %v, want %v", i, step.got, step.want)
				}
			}
			if n != 110 || note != "x" {
				t.Errorf("the row is %d, %q", n, note)
			}
		})
	}
}

// TestTrackedRow: a rollback undoes the fence of a read, and the previous holder writes.
// The new holder can't overwrite that with what it has read.
func TestTrackedRow(t *testing.T) {
	t.Parallel()
	for begin, rollback := range map[string]string{"BEGIN": "ROLLBACK", "BEGIN; SAVEPOINT s": "ROLLBACK TO s; COMMIT"} {
		for name, d := range databases(t) {
			t.Run(name+" "+rollback, func(t *testing.T) {
				db, ctx := d.open(t), t.Context()
				db.SetMaxOpenConns(1)
				accounts(t, db)
				row := func(token int64) *fence.TrackedRow { return fence.Row{Table: "account", Key: 1, Token: token}.Track() }
				old, stale, fresh := row(7), row(8), row(8)
				var n int
				execute(t, db, begin)
				err := errors.Join(stale.Read(ctx, db, "balance", &n), stale.Write(ctx, db, "balance", 5))
				execute(t, db, rollback)
				for i, step := range []struct{ got, want error }{
					{err, nil},
					{old.Write(ctx, db, "balance", 10), nil},
					{stale.Write(ctx, db, "balance", 5), fence.ErrOldToken},
					{stale.Read(ctx, db, "id", &n), fence.ErrOldToken},
					{fresh.Read(ctx, db, "balance", &n), nil},
					{stale.Write(ctx, db, "balance", 5), fence.ErrOldToken},
					{fresh.Write(ctx, db, "balance", 15), nil},
					{fresh.Write(ctx, db, "balance", 15), nil},
					{old.Write(ctx, db, "balance", 20), fence.ErrOldToken},
					{fresh.Read(ctx, db, "balance", &n), nil},
				} {
					if !errors.Is(step.got, step.want) {
						t.Errorf("step %d: %v, want %v", i, step.got, step.want)
					}
				}
				if n != 15 {
					t.Errorf("the balance is %d, want 15", n)
				}
			})
		}
	}
}

// TestTableStore: new gates on the same table reject old tokens. NULL means no token.
func TestTableStore(t *testing.T) {
	t.Parallel()
	for name, d := range databases(t) {
		t.Run(name, func(t *testing.T) {
			db := d.open(t)
			execute(t, db, "CREATE TABLE redfence_fence (name text PRIMARY KEY, token bigint)")
			execute(t, db, "INSERT INTO redfence_fence VALUES ('a', NULL)")
			for _, step := range []struct {
				token int64
				want  error
			}{{7, nil}, {6, fence.ErrOldToken}, {7, nil}, {8, nil}, {7, fence.ErrOldToken}} {
				gates := fence.NewDurableGates(1, fence.Table{}.Store(db))
				if err := gates.Do("a", step.token, func() error { return nil }); !errors.Is(err, step.want) {
					t.Errorf("token %d: %v, want %v", step.token, err, step.want)
				}
			}
		})
	}
}

// TestPausedTransaction: PostgreSQL ends the transaction of a client that sends nothing
// or reads nothing. The next holder proceeds, and the paused one commits nothing.
func TestPausedTransaction(t *testing.T) {
	t.Parallel()
	for name, query := range map[string]string{
		"between statements": "SELECT 1",
		"in a large result":  "SELECT repeat('x', 65536) FROM generate_series(1, 10000)",
	} {
		t.Run(name, func(t *testing.T) {
			if query != "SELECT 1" && runtime.GOOS != "linux" {
				t.Skip("tcp_user_timeout needs Linux")
			}
			db := postgres(t).open(t)
			prepare(t, db)
			ctx, cancel := context.WithTimeout(t.Context(), process.Wait)
			defer cancel()
			add := func(tx *sql.Tx) error {
				_, err := tx.Exec("UPDATE account SET balance = balance + 10")
				return err
			}
			paused := false
			pause := func(tx *sql.Tx) error {
				if err := add(tx); err != nil {
					return err
				}
				rows, err := tx.Query(query)
				if err != nil {
					return err
				}
				defer rows.Close()
				paused = true
				if err := (fence.Table{}).Do(ctx, db, "lock", 2, add); err != nil {
					t.Errorf("the next holder: %v", err)
				}
				return nil
			}
			var err error
			// On a busy machine the timeout can end the transaction before its pause.
			process.Until(t, "the holder pauses", func() bool {
				err = fence.Table{IdleTimeout: time.Second}.Do(t.Context(), db, "lock", 1, pause)
				return paused
			})
			if got := balance(t, db); err == nil || got != 10 {
				t.Errorf("the paused holder got %v, and the balance is %d", err, got)
			}
		})
	}
}

// TestIdleTimeout: which timeout applies, and that it ends with the transaction.
func TestIdleTimeout(t *testing.T) {
	t.Parallel()
	db := postgres(t).open(t)
	db.SetMaxOpenConns(1)
	prepare(t, db)
	const show = "SHOW idle_in_transaction_session_timeout"
	for _, c := range []struct {
		field         time.Duration
		session, want string
	}{{0, "0", "30s"}, {0, "20s", "20s"}, {time.Minute, "20s", "1min"}, {-1, "0", "0"}, {1 << 62, "0", "2147483647ms"}} {
		execute(t, db, "SET idle_in_transaction_session_timeout = '"+c.session+"'")
		var during, after string
		err := fence.Table{IdleTimeout: c.field}.Do(t.Context(), db, "lock", 1, func(tx *sql.Tx) error { return tx.QueryRow(show).Scan(&during) })
		if err := errors.Join(err, db.QueryRow(show).Scan(&after)); err != nil || during != c.want || after != c.session {
			t.Errorf("%+v: %s during the transaction, %s after it: %v", c, during, after, err)
		}
	}
}
