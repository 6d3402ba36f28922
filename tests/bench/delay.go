package main

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
	"github.com/redfence/redfence/tests/internal/relay"
)

// delayEnv makes this binary a proxy. Its value is "delay listen=target ...".
const delayEnv = "REDFENCE_BENCH_DELAY"

// startDelay returns a proxy address for each target, which delays each direction. The proxy is a separate process: within an overloaded
// load generator it would stall the traffic between the nodes.
func startDelay(t *testing.T, delay time.Duration, targets []string) []string {
	addrs, spec := freeport.Addrs(t, len(targets)), delay.String()
	for i, addr := range addrs {
		spec += fmt.Sprintf(" %s=%s", addr, targets[i])
	}
	startPeer(t, "proxy", "env", "GOMAXPROCS=1", delayEnv+"="+spec, os.Args[0])
	process.Until(t, "the proxy listens", func() bool {
		c, err := net.Dial("tcp", addrs[len(addrs)-1])
		return err == nil && c.Close() == nil
	})
	return addrs
}

func serveDelay(spec string) error {
	fields := strings.Fields(spec)
	delay, err := time.ParseDuration(fields[0])
	if err != nil {
		return err
	}
	for _, route := range fields[1:] {
		addr, target, _ := strings.Cut(route, "=")
		if _, err := relay.Listen(addr, func(client *net.TCPConn) {
			server, err := net.Dial("tcp", target)
			if err != nil {
				client.Close()
				return
			}
			go copyDelayed(client, server, delay)
			copyDelayed(server, client, delay)
		}); err != nil {
			return err
		}
	}
	select {}
}

// copyDelayed writes each read of src to dst after delay. It closes dst after the last.
func copyDelayed(dst, src net.Conn, delay time.Duration) {
	type segment struct {
		data []byte
		due  time.Time
	}
	segments := make(chan segment, proxySegments)
	go func() {
		defer close(segments)
		buf := make([]byte, proxyReadBytes)
		for n, err := src.Read(buf); err == nil; n, err = src.Read(buf) {
			segments <- segment{bytes.Clone(buf[:n]), time.Now().Add(delay)}
		}
	}()
	timer := newAlarm()
	defer timer.close()
	defer dst.Close()
	for s := range segments {
		timer.waitUntil(s.due)
		_, _ = dst.Write(s.data) // after an error, the other direction closes src
	}
}

// calibrate returns the delay that gives a round trip, together with the proxy's own system calls and wake-ups. Each try corrects half
// of the error, since wake-ups vary and get faster with a shorter delay. If no try is within the tolerance, it returns the closest one.
func calibrate(t *testing.T, r *report, trip time.Duration) (delay, measured time.Duration) {
	next := trip / 2
	for try := range pingTries {
		got := measureRoundTrip(t, next)
		t.Logf("a delay of %v gives a round trip of %v", next, got)
		if try == 0 || (got-trip).Abs() < (measured-trip).Abs() {
			delay, measured = next, got
		}
		if (measured - trip).Abs() <= max(pingTolerance, trip/50) {
			return delay, measured
		}
		next = max(next/2, next-(got-trip)/4)
	}
	r.Troubles = append(r.Troubles, fmt.Sprintf("the round trip is %v instead of %v", measured, trip))
	return delay, measured
}

// measureRoundTrip returns the median round trip to an echo server behind a proxy.
func measureRoundTrip(t *testing.T, delay time.Duration) time.Duration {
	l, err := relay.Listen("127.0.0.1:0", func(c *net.TCPConn) { _, _ = io.Copy(c, c); c.Close() })
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	c, err := net.Dial("tcp", startDelay(t, delay, []string{l.Addr().String()})[0])
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var took []float64
	for start, buf := time.Now(), []byte{0}; time.Since(start) < pingLength; {
		began := time.Now()
		_, err = c.Write(buf)
		if err == nil {
			_, err = c.Read(buf)
		}
		if err != nil {
			t.Fatal(err)
		}
		took = append(took, float64(time.Since(began)))
	}
	return time.Duration(spreadOf(took).median)
}
