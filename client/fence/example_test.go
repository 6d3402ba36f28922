package fence_test

import (
	"context"
	"database/sql"
	"log"
	"net/http"
	"time"

	"github.com/redfence/redfence/client/fence"
)

var (
	ctx   = context.Background()
	db    *sql.DB
	token int64
	files http.Handler
)

func ExampleRow() {
	account := fence.Row{Table: "account", Key: 1, Token: token}.Track()
	var balance int64
	if err := account.Read(ctx, db, "balance", &balance); err != nil {
		log.Fatal(err)
	}
	if err := account.Write(ctx, db, "balance", balance+10); err != nil {
		log.Fatal(err)
	}
}

func ExampleTable_Do() {
	table := fence.Table{IdleTimeout: 5 * time.Second}
	err := table.Do(ctx, db, "ledger", token, func(tx *sql.Tx) error {
		var last int64
		if err := tx.QueryRowContext(ctx, "SELECT coalesce(max(number), 0) FROM invoice").Scan(&last); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, "INSERT INTO invoice (number) VALUES ($1)", last+1)
		return err
	})
	if err != nil {
		log.Fatal(err)
	}
}

func ExampleHandler() {
	store, err := fence.OpenDir("tokens")
	if err != nil {
		log.Fatal(err)
	}
	name := func(r *http.Request) string { return r.URL.Path }
	http.Handle("/files/", fence.Handler(fence.NewDurableGates(10000, store), name, files))
}
