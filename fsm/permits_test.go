package fsm

import "testing"

// TestWrongPermitsByVersion: a script can store the error, so entries of released versions must keep its text.
func TestWrongPermitsByVersion(t *testing.T) {
	const released = "ERR the lock is a semaphore with another number of PERMITS"
	const script = `redis.call('lock.acquire', 'k', 'a', 1000, 'permits', 2)
		redis.call('set', 'error', redis.pcall('lock.acquire', 'k', 'b', 1000, 'permits', 3).err)
		return redis.call('get', 'error')`
	for version, want := range map[byte]string{3: released, 8: released, 12: released, EntryVersion: released + ": it has 2"} {
		if got, _ := newMachineOf(t, 0, version).eval(0, script); got[0].Value.Str != want {
			t.Errorf("version %d: %q, want %q", version, got[0].Value.Str, want)
		}
	}
}
