package clients_test

import "strings"

// sharingClients take a client that has connections of its own. The Go and Java clients take only settings.
var sharingClients = []string{"Python", "asyncio", "Node"}

// command sends a command through the application's client.
func (w *worker) command(name, args string) {
	w.t.Helper()
	w.start("send", name, args).expect("ok")
}

func (s *scene) setUser(name, rules string) {
	s.do(arguments("ACL", strings.Fields("SETUSER "+name+" "+rules))...)
}

// clientChanges: new locks follow SELECT and AUTH, and a lock object stays where it is held.
func clientChanges(s *scene) {
	s.setUser("billing", "on >secret ~* +@lock")
	for _, client := range sharingClients {
		w := startWorker(s.t, client, single, s.observer.Client)
		first := w.mutex(longLease).granted(0)
		w.command("SELECT", "2")
		w.hold("mutex", w.name, longLease, 0).expect("held")
		second := w.mutex(2 * longLease).granted(first.token) // a worker has one lock object for each TTL
		w.command("SELECT", "0")
		w.hold("mutex", w.name, 3*longLease, 0).expect("held")
		w.command("AUTH", "billing secret")
		first.release()
		second.release()
		third := w.mutex(longLease).granted(second.token)
		if user := s.info(w.name)["user"]; user != "billing" {
			s.t.Errorf("%s has locked as %v", w.name, user)
		}
		third.release()
	}
}

// connectionsRefused: locks are taken, renewed and waited for while only the application's connection works.
func connectionsRefused(s *scene) {
	var workers []*worker
	for _, client := range sharingClients {
		for _, rule := range []string{"maxclients=1", "resetpass"} {
			s.setUser(client+rule, "on >secret ~* +@lock")
			w := startProgram(s.t, program(s.t, client, workerArgument), client+rule, single, client+rule, s.observer.Client)
			w.command("SET", "key value")
			s.setUser(w.user, rule)
			workers = append(workers, w)
		}
	}
	holders := s.holders(workers, failoverLease)
	waiters := each(workers, func(w *worker) *hold { return w.mutex(longLease) })
	s.untilRenewed(holders)
	s.handOver(holders, waiters)
}

// onePassword: Lettuce's URL for Sentinel mode has one password, and the nodes also require it for discovery.
func onePassword(s *scene) {
	s.setUser("default", "resetpass >secret")
	addrs := []string{s.observer.Client, s.Others(s.observer)[0].Client}
	startProgram(s.t, program(s.t, javaClient, workerArgument), javaClient, sentinel, "default", addrs...).mutex(longLease).granted(0).release()
}
