// Command tls takes the lock "team:report" with redsync, over TLS and as the user "team".
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

func main() {
	ctx := context.Background()
	ca, err := os.ReadFile("ca.crt")
	roots := x509.NewCertPool()
	if err != nil || !roots.AppendCertsFromPEM(ca) {
		log.Fatal("no CA certificate: ", err)
	}
	client := redis.NewClient(&redis.Options{
		Addr: "127.0.0.1:6379", Username: "team", Password: "secret",
		TLSConfig: &tls.Config{RootCAs: roots}, ReadTimeout: 10 * time.Second,
	})
	mutex := redsync.New(goredis.NewPool(client)).NewMutex("team:report", redsync.WithExpiry(30*time.Second))
	if err := mutex.LockContext(ctx); err != nil {
		log.Fatal(err)
	}
	token, err := client.Do(ctx, "LOCK.TOKEN", mutex.Name(), mutex.Value()).Int64()
	if err != nil {
		log.Fatal("no token: ", err) // redis.Nil: the lock is already lost
	}
	fmt.Println("locked", token)
	if ok, err := mutex.UnlockContext(ctx); !ok || err != nil {
		log.Fatal("not released: ", err)
	}
}
