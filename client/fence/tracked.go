package fence

import (
	"context"
	"errors"
	"sync/atomic"
)

// A TrackedRow is a [Row] that remembers its first read. Later calls return [ErrNoRow]
// unless the fence of that read still stands. A rollback, also to a savepoint, undoes the
// fence and lets the previous holder write again. To retry, call [Row.Track] and read again.
//
// Use one TrackedRow at a time for a row: it can't tell its own fence from one that
// another statement has raised to the same token.
type TrackedRow struct {
	row    Row
	raised atomic.Bool // a read has succeeded
	lost   atomic.Bool // the fence of that read was found missing
}

// Track returns a [TrackedRow] for r. It executes no statement.
func (r Row) Track() *TrackedRow { return &TrackedRow{row: r} }

// Read is like [Row.Read], but only the first successful call raises the fence.
func (t *TrackedRow) Read(ctx context.Context, db Querier, columns string, dest ...any) error {
	err := t.access(func(raised bool) error { return t.row.read(ctx, db, raised, columns, dest) })
	if err == nil {
		t.raised.Store(true)
	}
	return err
}

// Write is like [Row.Write], but after a read it requires that read's fence. A value that
// depends on the row must come from [TrackedRow.Read], not from a SELECT.
func (t *TrackedRow) Write(ctx context.Context, db Execer, columns string, values ...any) error {
	return t.access(func(raised bool) error { return t.row.write(ctx, db, raised, columns, values) })
}

func (t *TrackedRow) access(statement func(raised bool) error) error {
	if t.lost.Load() {
		return ErrNoRow
	}
	raised := t.raised.Load()
	err := statement(raised)
	if raised && errors.Is(err, ErrNoRow) {
		t.lost.Store(true)
	}
	return err
}
