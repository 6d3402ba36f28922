// Package run tests `redfence run` as shells, terminals, cron and systemd use it: it compares the binary with flock of util-linux, and
// checks that no process of a job outlives the lock. The tests run on Linux only, and those that change the user need root.
package run
