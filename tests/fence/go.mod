module github.com/redfence/redfence/tests/fence

go 1.27.0

require (
	github.com/go-redsync/redsync/v4 v4.18.1
	github.com/lib/pq v1.12.3
	github.com/mattn/go-sqlite3 v1.14.58
	github.com/redfence/redfence v0.0.0
	github.com/redis/go-redis/v9 v9.24.1
)

require (
	github.com/cespare/xxhash/v2 v2.3.0 // indirect
	go.uber.org/atomic v1.12.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
)

replace github.com/redfence/redfence => ../..
