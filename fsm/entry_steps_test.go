package fsm

import (
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm/internal/cost"
	"github.com/redfence/redfence/fsm/script"
	"github.com/redfence/redfence/internal/testenv"
)

// loopScript is cheap or costly as its argument says.
const loopScript = `for i = 1, tonumber(ARGV[1]) do end return 1`

// bigValues makes the values that costly commands work on.
func bigValues(m *machine) {
	const n = 100_000
	lists, sets, zsets, hashes := []string{"rpush", "l"}, []string{"sadd", "s"}, []string{"zadd", "z"}, []string{"hset", "h"}
	keys := []string{"mset"}
	for i := range n {
		text := "m" + strconv.Itoa(i)
		lists, sets = append(lists, text), append(sets, text)
		zsets, hashes = append(zsets, strconv.Itoa(i), text), append(hashes, text, "")
		keys = append(keys, "key:"+text, "")
	}
	for _, args := range [][]string{lists, sets, zsets, hashes, keys, {"set", "big", strings.Repeat("x", ValueMax-2048)}, {"script", "load", loopScript}} {
		m.doArgs(args)
	}
}

// TestEntryIsBounded: P8. However many costly commands come together, an entry
// ends soon; what it has no time for is put off and changed nothing; what is small
// and sent by others in the same entry is executed.
func TestEntryIsBounded(t *testing.T) {
	testenv.Long(t)
	m := newMachine(t, 0)
	bigValues(m)
	for _, words := range []string{
		"lrem l 0 none", "linsert l before m50000 x", "lpos l none", "lrange l 0 -1", "lset l 50000 x", "ltrim l 0 -1000",
		"sinter s s", "sunionstore s2 s", "smembers s", "srandmember s 1000", "spop s 1000",
		"zunionstore z2 1 z", "zrange z 0 -1", "zcount z 0 50000", "zremrangebyrank z 0 100",
		"hgetall h", "hscan h 0 match *a*b", "keys nothing", "scan  count 1000000 type hash", "randomkey", "dbsize",
		"append big x", "setrange big 0 x", "getrange big 0 -1", "get big",
		"evalsha " + script.SHA1(loopScript) + " 0 200000",
	} {
		t.Run(strings.ReplaceAll(words, " ", "_"), func(t *testing.T) { checkEntry(t, m, strings.Split(words, " ")) })
	}
}

func checkEntry(t *testing.T, m *machine, args []string) {
	cmd := Command{Args: args}
	n := BatchBytes / cmd.Size()
	m.number++
	b := Batch{Producer: m.origin, Sequence: m.number, Acked: m.number - 1, Clients: []Client{{Name: "costly"}, {Name: "small"}}}
	for range n {
		b.Commands = append(b.Commands, cmd)
	}
	b.Commands = append(b.Commands, Command{Client: 1, Args: []string{"set", "small", "x"}})
	began := time.Now()
	res := m.apply(&Entry{Kind: Batches, Batches: []Batch{b}})
	t.Logf("%d commands: %v, %d steps", n, time.Since(began), res.Steps)
	if most := int64(EntryStepsMax + KeysStepsMax + n*SmallSteps); res.Steps > most {
		t.Errorf("%d steps, must be at most %d", res.Steps, most)
	}
	answers := res.Batches[0].Answers
	if got := spelled(answers[n].Value); got != "OK" {
		t.Errorf("the small command: %s", got)
	}
	first := 0
	for first < n && !Deferred(&answers[first]) {
		first++
	}
	if first == 0 {
		t.Error("the first command was put off")
	}
	for i := first; i < n; i++ {
		if !Deferred(&answers[i]) {
			t.Fatalf("command %d answers %s, though %d was put off", i, spelled(answers[i].Value), first)
		}
	}
}

// TestMultiKeepsNoHugePast: P8. What a MULTI replaces is kept until it ends, so
// that many large values in turn are too much.
func TestMultiKeepsNoHugePast(t *testing.T) {
	testenv.Long(t)
	m := newMachine(t, 0)
	m.doArgs([]string{"set", "big", strings.Repeat("x", ValueMax-2048)})
	exec := &Exec{}
	for range 1000 {
		exec.Commands = append(exec.Commands, Queued{Args: []string{"append", "big", "x"}})
	}
	m.number++
	b := Batch{Producer: m.origin, Sequence: m.number, Clients: []Client{{}}, Commands: []Command{{Args: []string{"exec"}, Exec: exec}}}
	res := m.apply(&Entry{Kind: Batches, Batches: []Batch{b}})
	if got := spelled(res.Batches[0].Answers[0].Value); got != "error: "+errTooFar.Str {
		t.Errorf("%.100s", got)
	}
	if got := m.one([]string{"strlen", "big"}); got != strconv.Itoa(ValueMax-2048) {
		t.Errorf("its length is %s after a MULTI that was undone", got)
	}
}

// TestEntryRepliesAreBounded: P8. The replies of one entry are in memory together,
// so that many large ones take several entries; small ones of others go on.
func TestEntryRepliesAreBounded(t *testing.T) {
	m := newMachine(t, 0)
	m.doArgs([]string{"set", "large", strings.Repeat("x", 1<<20)})
	m.number++
	b := Batch{Producer: m.origin, Sequence: m.number, Acked: m.number - 1, Clients: []Client{{Name: "greedy"}, {Name: "small"}}}
	for range 100 {
		b.Commands = append(b.Commands, Command{Args: []string{"get", "large"}})
	}
	b.Commands = append(b.Commands, Command{Client: 1, Args: []string{"set", "small", "x"}})
	answers := m.apply(&Entry{Kind: Batches, Batches: []Batch{b}}).Batches[0].Answers
	size, done := 0, 0
	for i := range answers {
		size += answers[i].Value.Size()
		if i < 100 && !Deferred(&answers[i]) {
			done++
		}
	}
	if most := EntryRepliesMax + 1<<20 + 100*SmallReply; size > most || done < EntryRepliesMax>>20 {
		t.Errorf("%d answers of 1 MiB take %d bytes, must be at most %d", done, size, most)
	}
	if got := spelled(answers[100].Value); got != "OK" {
		t.Errorf("the small command: %s", got)
	}
}

// TestLongElementsCost: P8. Who has the machine compare elements pays for their bytes: a few
// long ones that begin alike take more time than very many short ones.
func TestLongElementsCost(t *testing.T) {
	const n, size = 50, 64 << 10
	begin := strings.Repeat("x", size)
	words := func(name string, score bool, end string) []string {
		args := strings.Fields(name)
		for i := range n {
			if score {
				args = append(args, "1")
			}
			args = append(args, begin+strconv.Itoa(100+i)+end)
		}
		return args
	}
	for _, command := range []string{
		"sinter s s", "sintercard 2 s s", "sunion s s2", "sdiff s s2", "sinterstore d s", "spop s 40",
		"zinter 2 z z", "zintercard 2 z z", "zunion 2 z z2", "zdiff 2 z z2", "zrangestore d z 0 -1", "zremrangebyrank z 0 -1", "zpopmin z 50",
		"lrem l 0 TEXT", "lpos l TEXT", "linsert l before TEXT x",
	} {
		m := newMachine(t, 0)
		for _, args := range [][]string{
			words("sadd s", false, "a"), words("sadd s2", false, "b"), words("zadd z", true, "a"), words("zadd z2", true, "b"), words("rpush l", false, "a"),
		} {
			m.doArgs(args)
		}
		args := strings.Fields(strings.ReplaceAll(command, "TEXT", begin+"none"))
		m.number++
		b := Batch{Producer: m.origin, Sequence: m.number, Clients: []Client{{}}, Commands: []Command{{Args: args}}}
		if got := m.apply(&Entry{Kind: Batches, Batches: []Batch{b}}).Steps; got < 40*size/script.BytesPerStep {
			t.Errorf("%s costs %d steps", command, got)
		}
	}
}

// TestHoldersWithSessionsCost: P8. If very many sessions end later than a lock with very many holders in sessions, the search for its end
// is long, and the command pays for it.
func TestHoldersWithSessionsCost(t *testing.T) {
	const n = 1000
	m := newMachine(t, 0)
	session := m.one([]string{"session.open", "60000"})
	for i := range n {
		m.doArgs([]string{"lock.acquire", "l", strconv.Itoa(i), "0", "shared", "session", session})
		m.doArgs([]string{"session.open", "90000"})
	}
	for command, least := range map[string]int64{"pttl l": n, "lock.info l": n, "set l x keepttl": n} {
		if got := m.apply(&Entry{Kind: Batches, Batches: []Batch{m.batch(command)}}).Steps; got < least {
			t.Errorf("%s costs %d steps", command, got)
		}
	}
	if got := m.apply(&Entry{Kind: Batches, Batches: []Batch{m.batch("lock.acquire l x 1000 shared")}}).Steps; got > n {
		t.Errorf("to join them costs %d steps", got)
	}
}

// TestLookAtAllNamesCosts: P8. Entries up to version 14 visit all names of a waiter each time one is freed, and are charged for that.
// TestCostsAreLinear covers later ones.
func TestLookAtAllNamesCosts(t *testing.T) {
	m := newMachineOf(t, 0, 14)
	m.doArgs([]string{"lock.acquire", "held", "x", "60000"})
	args := []string{"lock.acquireall", "y", "1000", strconv.Itoa(LockNamesMax)}
	for i := range LockNamesMax - 1 {
		args = append(args, strconv.Itoa(i))
	}
	b := m.batch("lock.acquire held first 1000 wait 1000")
	b.Commands[0].RequestID = 1
	b.Commands = append(b.Commands, Command{Args: append(args, "held", "wait", "1000"), RequestID: 2})
	m.setUp(&Entry{Kind: Batches, Batches: []Batch{b}})
	if got := m.apply(&Entry{Kind: Batches, Batches: []Batch{m.batch("set 1 x", "del 1")}}).Steps; got < LockNamesMax {
		t.Errorf("it costs %d steps", got)
	}
}

// TestCompilingCosts: P8. A MULTI of many long scripts takes the time to compile them.
func TestCompilingCosts(t *testing.T) {
	m := newMachine(t, 0)
	text := "return 1 --" + strings.Repeat("x", 10_000)
	for _, args := range [][]string{{"script", "load", text}, {"eval", text + "y", "0"}} {
		b := m.batch("ping")
		b.Commands[0].Args = args
		if got := m.apply(&Entry{Kind: Batches, Batches: []Batch{b}}).Steps; got < 100_000 {
			t.Errorf("%s costs %d steps", args[0], got)
		}
	}
}

// TestHoldersEndAtACost: P8. A script that removes a lock of many holders, and is undone, may come again and again.
func TestHoldersEndAtACost(t *testing.T) {
	smallBudget(t)
	m := newMachine(t, 0)
	for i := range scriptLimits.Instructions {
		m.doArgs([]string{"lock.acquire", "l", strconv.FormatInt(i, 10), "60000", "shared"})
	}
	for _, call := range []string{"redis.call('lock.break', 'l')", "redis.call('flushall')", "redis.call('flushdb')"} {
		if got := m.one([]string{"eval", call, "0"}); !strings.Contains(got, "budget") {
			t.Errorf("%s: %s", call, got)
		}
	}
	if got := m.one([]string{"lock.break", "l"}); got != "1" {
		t.Error(got)
	}
}

// TestLongNumbersCost: P8. A few bytes name a number of thousands of digits.
func TestLongNumbersCost(t *testing.T) {
	m := newMachine(t, 0)
	for _, command := range []string{"incrbyfloat k 1e4900", "hincrbyfloat h f 1e4900"} {
		if got := m.apply(&Entry{Kind: Batches, Batches: []Batch{m.batch(command)}}).Steps; got < 20_000 {
			t.Errorf("%s costs %d steps", command, got)
		}
	}
}

// TestLongValuesAreNotLookedAt: P8. A command that only names a key takes no time for its value: to copy
// it copies no bytes, and on the seats what is longer than any owner is not compared to find a majority.
func TestLongValuesAreNotLookedAt(t *testing.T) {
	m := newMachine(t, 3)
	m.doArgs([]string{"set", "big", strings.Repeat("x", ValueMax)})
	m.doArgs([]string{"lock.acquire", "l", "x", "1000"})
	m.doArgs([]string{"lock.release", "l", "x"}) // which is remembered by its owner
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	m.doArgs([]string{"copy", "big", "other"})
	runtime.ReadMemStats(&after)
	if grown := after.TotalAlloc - before.TotalAlloc; grown > ValueMax/2 {
		t.Errorf("COPY allocated %d bytes", grown)
	}
	for _, size := range []int{OwnerMax, OwnerMax + 1} {
		for seat := uint8(1); seat <= 3; seat++ {
			m.number++
			m.setUp(&Entry{Kind: Batches, Batches: []Batch{{Producer: m.origin, Sequence: m.number, Clients: []Client{{}}, Commands: []Command{
				{Space: seat, Args: []string{"set", "k", strings.Repeat("x", size)}},
			}}}})
		}
		if got := m.one([]string{"lock.token", "k"}); (got == "nil") != (size > OwnerMax) {
			t.Errorf("the token of a value of %d bytes on all seats is %s", size, got)
		}
	}
}

// TestOverdueHoldersCost: P8. While the leases of very many holders have run out and wait for an entry
// that ends them, whoever asks for the lock has all of them looked at.
func TestOverdueHoldersCost(t *testing.T) {
	const n = 1000
	m := newMachine(t, 0)
	var commands []string
	for i := range ExpirePerEntry {
		commands = append(commands, "set k"+strconv.Itoa(i)+" v px 1000")
	}
	for i := range n {
		commands = append(commands, "lock.acquire l "+strconv.Itoa(i)+" 1001 shared")
	}
	m.setUp(&Entry{Kind: Batches, Batches: []Batch{m.batch(commands...)}})
	m.pass(2 * time.Second)
	if got := m.apply(&Entry{Kind: Batches, Batches: []Batch{m.batch("exists l")}}).Steps; got < n {
		t.Errorf("it costs %d steps", got)
	}
}

// TestSeatsAreComparedAtACost: P8. With a different value on each seat the shared port compares each with all.
func TestSeatsAreComparedAtACost(t *testing.T) {
	m := newMachine(t, SeatsMax)
	for seat := uint8(1); seat <= SeatsMax; seat++ {
		b := m.batch("set k " + strconv.Itoa(int(seat)))
		b.Commands[0].Space = seat
		m.setUp(&Entry{Kind: Batches, Batches: []Batch{b}})
	}
	const n = 100
	if got := m.apply(&Entry{Kind: Batches, Batches: []Batch{m.batch("exists" + strings.Repeat(" k", n))}}).Steps; got < n*SeatsMax*SeatsMax {
		t.Errorf("it costs %d steps", got)
	}
}

// TestLockListCosts: P8. All that is told of a lock takes longer to put together than an element to visit.
func TestLockListCosts(t *testing.T) {
	const n = 1000
	m := newMachine(t, 0)
	for i := range n {
		m.doArgs([]string{"set", strconv.Itoa(i), "x"})
	}
	if got := m.apply(&Entry{Kind: Batches, Batches: []Batch{m.batch("lock.list count 1000")}}).Steps; got < n*infoVisits*cost.ElementSteps {
		t.Errorf("it costs %d steps", got)
	}
}
