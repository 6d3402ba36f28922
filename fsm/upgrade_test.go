package fsm

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm/internal/entry"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/seed"
)

// changes are commands whose effects or costs have changed since the first release (package rule), and at the end some that no trace
// has. Those of a line come together. K, J and M stand for different keys, V for a value, L for a long one, S for a session.
const changes = `
set K V nx get px 50; set K V xx get; del K; set K V nx pxat 1
setnx K V; pexpire K 90; getex K persist; pexpire K 70
eval "local n = redis.call('setnx',KEYS[1],ARGV[1]) redis.call('pexpire',KEYS[1],80) return n" 1 K V
eval "local t = redis.call('time') redis.call('set',KEYS[1],t[1]..t[2]) return t" 1 K; time; scan 0 type ""
session.open 150; lock.acquire K V 0 session S; set K V keepttl; pttl K; persist K
lock.acquire K V 0 session S delay 30; append K ""; pexpire K 40; session.close S; lock.info K
lock.acquire K V 0 session S; persist K; session.close S; pttl K
session.keepalive S tokens; session.keepalive S x; session.keepalive S tokens x; eval "return {pcall(redis.call, 'session.keepalive', ARGV[1], 'tokens')}" 0 S
lock.acquire K V 30; lock.acquire K x 0 wait 9 session S shared; lock.acquire K y 90 wait 9 shared; lock.release K V; session.close S; lock.acquire K z 50
lock.acquire K V 90 hold x; lock.acquire K V 90 wait x hold x; lock.acquire K V 90 hold x wait x; lock.acquire K V 90; lock.release K V hold x; lock.extend K V 80 hold x
eval "return {pcall(redis.call, 'lock.release', KEYS[1], ARGV[1], 'hold', 'x')}" 1 K V; eval "return redis.pcall('lock.extend', KEYS[1], ARGV[1], 9, 'hold', 'x')" 1 K V
lock.acquire K V 90 ephemeral 5; lock.acquireall V 90 1 K ephemeral 5; lock.acquireall V 90 1 K wait 0 ephemeral 5; lock.acquireall V 90 1 K ephemeral 5 wait x; _disconnect 5; session.open 90 ephemeral 5; session.open 90 name x ephemeral 5
del J M; set K V px 40; lock.acquireall V 60 2 K J wait 9; set M V; renamenx M J; copy M J; set J V nx get px 20
eval "return {pcall(string.format, '%', 1)}" 0; eval "return redis.error_reply(ARGV[1])" 0 "TRYAGAIN the commands that came together take too long: not executed"; incr K
eval "return cjson.encode({[2^31] = ARGV[1]})" 0 V; eval "return {pcall(cjson.decode, '\"'..ARGV[1])}" 0 L
eval "redis.log(0, ARGV[1]) return {('x'):find(ARGV[1])}" 0 L; eval "return {pcall(struct.size, ARGV[1])}" 0 L; eval "return {pcall(struct.unpack, 's', ARGV[1])}" 0 L
eval "local function f(n) if n == 0 then error('far', 40) end return 1 + f(n - 1) end return {pcall(f, 50)}" 0
del K; rpush K x L L; eval "return redis.call(unpack(ARGV))" 0 lpos K L maxlen 1; lrem K 1 L; linsert K before L x; lpos K L
eval "return redis.call(unpack(ARGV))" 0 lock.list; eval "return redis.call(unpack(ARGV))" 0 lock.info K; eval "return redis.call(unpack(ARGV))" 0 lock.break K
del K; zadd K 1 L 2 V 3 x; eval "return redis.call(unpack(ARGV))" 0 zpopmin K 2; eval "return redis.call(unpack(ARGV))" 0 zinterstore J 2 K K
del K M; zadd K 1 L 2 V 3 x; eval "return redis.call(unpack(ARGV))" 0 zdiffstore J 2 K M; eval "return redis.call(unpack(ARGV))" 0 zrangestore J K 0 -1
del K M; sadd K L V x; eval "return redis.call(unpack(ARGV))" 0 sunionstore J K M; eval "return redis.call(unpack(ARGV))" 0 spop K 2
eval "return redis.call(unpack(ARGV))" 0 exists K J M; lock.acquire K V 90 shared; eval "return redis.call(unpack(ARGV))" 0 pttl K
set K L; set K L; lock.info K; lock.token K; del K; set K L nx px 90; incrbyfloat J 1e90
eval "local t = {} for i = 1, 300 do t[i] = ARGV[1] end return t" 0 L
eval "while true do redis.call('set',KEYS[1],ARGV[1]) redis.call('lock.break',KEYS[1]) end" 1 K L
eval "while true do redis.call('setrange',KEYS[1],60000,ARGV[1]) redis.call('getrange',KEYS[1],0,-2) end" 1 K V
eval "while true do redis.call('set',KEYS[1],ARGV[1]) redis.call('flushdb') end" 1 K V
del K; rpush K V L; rpushx K V; lset K 1 x; memory usage K; object freq K; object idletime K; touch K J; decr J; substr J 0 1; _watch K J
del K; zadd K 1 L 2 V 3 x; zinter 2 K K withscores; zintercard 2 K K; zrangebyscore K 1 2; zrevrange K 0 1; zrevrangebylex K + -
_acl setuser K on ~* +cluster|nodes +cluster|nosuch; _acl setuser K -cluster|nodes; _acl setuser J on +delifeq; _acl setuser J on +@hash -get
eval "return {redis.pcall('_disconnect', 5), redis.pcall('cluster', 'nodes'), redis.pcall('sentinel', 'masters'), redis.pcall('digest', 'x')}" 0
del K J; hset K x 1; hset K V 1; lock.token K V; hdel K x; lock.check K 1; rename K J; set K V; lock.token K
del K; zadd K 1 x; zadd K 2 V; eval "return redis.call('lock.token',KEYS[1],ARGV[1])" 1 K V; zinterstore K 1 K; copy K J replace; lock.token J
del K; set K x; lock.acquire K V 90 wait 9; del K; _take K V 90; lock.acquireall y 90 1 K wait 9; del K; _takeall y 90 1 K
del K J M; lock.acquireall x 90 3 K J M; lock.acquireall y 90 3 K J M wait 9; lock.release K x; lock.release J x; lock.release M x
object help; script help; spublish K V; evalsha_ro x 0
`

// TestReleaseAgrees: P1, P6. Nodes of a release and of this one that apply the same entries of its version come to the same state, byte
// for byte. Otherwise a lock could be forgotten or granted twice by a failover during an upgrade.
func TestReleaseAgrees(t *testing.T) {
	testenv.Long(t)
	drawn := seed.New(t, 0)
	for _, r := range earlier {
		t.Run(r.commit, func(t *testing.T) { r.agrees(t, drawn) })
	}
}

func (r version) agrees(t *testing.T, drawn uint64) {
	p := startPlayer(t, r.commit)
	rng := rand.New(rand.NewPCG(drawn, 0))
	changed, traced := changedCommands(t), tracedCommands(t)
	for range 100 {
		u := &upgrade{rng: rng, seats: 3 * rng.IntN(2), changed: changed, traced: traced[rng.IntN(len(traced))]}
		if rng.IntN(4) == 0 {
			u.memoryMax = 1000 + rng.Uint64N(4000)
		}
		u.machine = newMachineOf(t, uint8(u.seats), r.entries)
		for range CachedBatches - 4 { // the snapshot has all replies
			u.step()
		}
		p.compare(t, u.machine)
	}
}

// changedCommands returns the lines of changes, each with its commands.
func changedCommands(t *testing.T) (lines [][][]string) {
	for _, line := range strings.Split(strings.TrimSpace(changes), "\n") {
		var commands [][]string
		for _, command := range strings.Split(line, "; ") {
			commands = append(commands, words(t, command))
		}
		lines = append(lines, commands)
	}
	return lines
}

// tracedCommands returns the commands of each file in testdata/traces, among them scripts of lock libraries.
func tracedCommands(t *testing.T) (files [][][]string) {
	paths, err := filepath.Glob("testdata/traces/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatal("no traces", err)
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		var commands [][]string
		for _, part := range strings.Split(string(text), "\n\n") {
			_, input, _ := strings.Cut(part, "\n")
			input, _, _ = strings.Cut(input, "----")
			for _, line := range strings.Split(input, "\n") {
				args := words(t, line)
				if len(args) > 1 && args[0][0] == '#' {
					args = args[1:] // a ticket
				}
				if len(args) > 0 && rowOf(args) != nil {
					commands = append(commands, args)
				}
			}
		}
		files = append(files, commands)
	}
	return files
}

// upgrade draws entries that the leader of a cluster with nodes of the first release could write.
type upgrade struct {
	*machine
	rng       *rand.Rand
	seats     int
	memoryMax uint64
	changed   [][][]string
	traced    [][]string
	generator *generator // of most commands, unless it is nil
	repeated  bool       // the last batch had the number of the one before
}

// commands draws one command or a few that belong together.
func (u *upgrade) commands() (drawn [][]string) {
	switch kind := u.rng.IntN(3); {
	case u.generator != nil && u.rng.IntN(6) > 0:
		drawn = [][]string{u.generator.command()}
		if kind == 0 && u.rng.IntN(4) == 0 {
			drawn[0] = append([]string{"eval", "return redis.call(unpack(ARGV))", "0"}, drawn[0]...)
		}
	case kind == 0:
		drawn = u.filled(u.changed[u.rng.IntN(len(u.changed))])
	case kind == 1 && len(u.traced) > 0:
		drawn = [][]string{u.traced[u.rng.IntN(len(u.traced))]}
	default:
		drawn = [][]string{propertyCommand(u.state, u.rng)}
	}
	if strings.Contains(fmt.Sprint(drawn), "while") && u.rng.IntN(8) > 0 {
		return u.commands() // such a script takes its whole budget, and most of the test's time
	}
	return drawn
}

// filled draws what the letters in a line of changes stand for.
func (u *upgrade) filled(line [][]string) (commands [][]string) {
	long := []int{100, 100, 100, 700, OwnerMax + 1}[u.rng.IntN(5)]
	keys := u.rng.Perm(4)
	texts := map[string]string{
		"K": string(rune('a' + keys[0])), "J": string(rune('a' + keys[1])), "M": string(rune('a' + keys[2])),
		"V": fmt.Sprint(u.rng.IntN(5)), "L": strings.Repeat(fmt.Sprint(u.rng.IntN(3)), long), "S": fmt.Sprint(sessionDrawn(u.state, u.rng)),
	}
	for _, args := range line {
		args = slices.Clone(args)
		for i := range args {
			if text, stands := texts[args[i]]; stands {
				args[i] = text
			}
		}
		commands = append(commands, args)
	}
	return commands
}

// step applies one entry.
func (u *upgrade) step() Result {
	u.pass(time.Duration(u.rng.IntN(60)) * time.Millisecond)
	e := &Entry{Kind: Batches, Seed: u.rng.Uint64(), MemoryMax: u.memoryMax}
	e.Stamp = Stamp{Term: u.term, Now: u.now, Wall: 1_800_000_000_000_000 + u.now}
	switch u.rng.IntN(50) {
	case 0:
		e.Kind, e.Lost = LoseWaits, u.origin
	case 1:
		u.boot++
		e.Kind, e.Open = OpenProducer, Open{Node: "n1", Disk: "d1", Epoch: u.boot}
		res := u.applyStamped(e, u.term)
		u.origin = res.Producer
		return res
	case 2:
		u.term++
		e.Kind = TermStart
	case 3:
		e.Stamp.Term--
	case 4:
		e.Stamp.Wall += u.rng.Int64N(2e9) - 1e9
	}
	if e.Kind == Batches {
		e.Batches = []Batch{u.drawnBatch()}
	}
	return u.applyStamped(e, u.term)
}

func (u *upgrade) drawnBatch() Batch {
	u.number = u.state.producersByID[u.origin].lastNumber
	b := Batch{Producer: u.origin, Sequence: u.number + 1, Cancel: u.rng.IntN(50) == 0, Clients: []Client{{Name: "a", Node: "n1"}, {Name: "b", Node: "n2"}}}
	b.Nonce = u.rng.Uint64()
	u.repeated = u.rng.IntN(50) == 0
	if u.repeated {
		b.Sequence--
	} else if u.rng.IntN(100) == 0 {
		b.Sequence++
	}
	if users := u.state.users.All(); u.generator != nil && len(users) > 1 {
		b.Clients[1].User = users[u.rng.IntN(len(users))].Name
	}
	if u.rng.IntN(4) == 0 {
		b.AckedRequests = []uint64{u.rng.Uint64N(40)}
	}
	for range 1 + u.rng.IntN(3) {
		c := Command{Space: uint8(u.rng.IntN(u.seats + 1)), DB: uint8(u.rng.IntN(8) / 7), Client: u.rng.Uint32N(2)}
		if u.rng.IntN(6) == 0 {
			c.Args, c.Exec = []string{"exec"}, u.exec(c.Space, c.DB)
			b.Commands = append(b.Commands, c)
			continue
		}
		for _, c.Args = range u.commands() {
			c.RequestID = u.rng.Uint64N(40)
			b.Commands = append(b.Commands, c)
		}
	}
	if rule.CommandsTagged.In(u.version) && u.rng.IntN(4) == 0 { // any client can send any tags
		n := u.rng.Uint64N
		for i := range b.Commands {
			attempt := u.index + n(8)
			b.Commands[i].Tag = &Tag{Stream: n(2), Fence: attempt * (n(8) / 7), Lane: n(3), Round: n(2), Attempt: attempt, Since: n(attempt), Number: n(3)}
			if u.version >= entry.PoolVersion && n(2) == 0 { // the encoder drops them beside a request id or a MULTI
				b.Commands[i].Senders = []Sender{{Space: uint8(n(4))}, {Space: uint8(n(5)), Name: "pooled"}}[n(2):]
			}
		}
	}
	return b
}

// exec draws a MULTI, for which a key may have been watched.
func (u *upgrade) exec(space, db uint8) *Exec {
	x := &Exec{}
	if d := u.state.db(space, db); d != nil && u.rng.IntN(2) == 0 { // commands in a trace change the number of seats
		key := string(rune('a' + u.rng.IntN(4)))
		x.Watched = []Watched{{DB: db, Key: key, Version: u.state.watchVersion(d, key)}}
	}
	for range 1 + u.rng.IntN(2) {
		for _, args := range u.commands() {
			x.Commands = append(x.Commands, Queued{DB: db, Args: args})
		}
	}
	return x
}

// TestOlderScriptsSeeNoNodes: in entries from before CLUSTER had subcommands, scripts get the errors that older nodes give them.
func TestOlderScriptsSeeNoNodes(t *testing.T) {
	for command, errors := range map[string][2]string{
		"cluster','slots":               {"ERR This Redis command is not allowed from script", "ERR This Redis command is not allowed from script"},
		"cluster','nosuch":              {"ERR This Redis command is not allowed from script", "ERR Unknown Redis command called from script"},
		"cluster','countkeysinslot','x": {"ERR This Redis command is not allowed from script", "ERR value is not an integer"},
		"cluster','meet','x":            {"ERR This Redis command is not allowed from script", "ERR unknown command 'cluster meet'"},
		"sentinel','masters":            {"ERR Unknown Redis command called from script", "ERR This Redis command is not allowed from script"},
		"sentinel','failover','x":       {"ERR Unknown Redis command called from script", "ERR Unknown Redis command called from script"},
	} {
		for i, version := range []byte{byte(rule.NodesListed) - 1, byte(rule.NodesListed)} {
			m := newMachineOf(t, 0, version)
			if v := m.try("eval return(redis.pcall('" + command + "')) 0"); !strings.HasPrefix(v.Str, errors[i]) {
				t.Errorf("version %d: %s: %q, want %q", version, command, v.Str, errors[i])
			}
		}
	}
}
