package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// settingsCluster is a state machine whose members start with ACL files and passwords. It applies each command to a state that it has
// restored from a snapshot.
type settingsCluster struct {
	*machine
	t       *testing.T
	members []string
}

func newSettingsCluster(t *testing.T, version byte) *settingsCluster {
	c := &settingsCluster{machine: newMachineOf(t, 0, version), t: t}
	c.setMembers("n1", "n2", "n3")
	return c
}

func (c *settingsCluster) setMembers(members ...string) {
	c.members = members
	c.index++
	c.state.SetMembership(Membership{Index: c.index, Voters: slices.Sorted(slices.Values(members))})
}

// acl sends "_acl" as the node does, whatever the rights of the default user.
func (c *settingsCluster) acl(args ...string) reply.Value {
	c.t.Helper()
	c.state = restored(c.t, c.state)
	b := c.batch()
	b.Clients[0].User = System
	b.Commands = []Command{{Args: append([]string{"_acl"}, args...)}}
	return c.apply(&Entry{Kind: Batches, Batches: []Batch{b}}).Batches[0].Answers[0].Value
}

// mustACL is acl for a command that must succeed.
func (c *settingsCluster) mustACL(args ...string) reply.Value {
	c.t.Helper()
	v := c.acl(args...)
	if v.IsError() {
		c.t.Fatalf("%q: %s", args, v.Str)
	}
	return v
}

// start starts a node, and returns the outcomes for its file and its password. The password and the lines may be empty.
func (c *settingsCluster) start(node, password string, lines []string) (ofFile, ofPassword string) {
	c.t.Helper()
	if password != "" {
		password = "#" + acl.HashPassword(password)
	}
	v := c.mustACL(append([]string{"start", node, password}, lines...)...)
	return v.Elems[0].Str, v.Elems[1].Str
}

// restore makes the state that of a new cluster with the only member n1.
func (c *settingsCluster) restore(backup *State) {
	c.t.Helper()
	c.state = restored(c.t, backup)
	if err := c.state.Refound(&Refounding{Cluster: "new", Node: "n1", Tokens: c.state.Tokens() + 1}); err != nil {
		c.t.Fatal(err)
	}
	c.members = []string{"n1"}
	c.index = c.state.Applied()
	c.number = 0
	c.origin = c.apply(&Entry{Kind: OpenProducer, Open: Open{Node: "n1", Disk: "d2", Epoch: 1}}).Producer
}

// accepts reports whether a login such as "a:1" is valid on a node without a password setting.
func (c *settingsCluster) accepts(login string) bool {
	name, password, _ := strings.Cut(login, ":")
	u := c.state.Users().Find(name)
	return u != nil && u.Enabled && slices.Contains(u.Passwords(""), acl.HashPassword(password))
}

// play runs the steps of a story, one on each line:
//
//	n1 [password=p] [line; line]   the node starts
//	load line; line                ACL LOAD
//	setuser ..., deluser ...       the command
//	seed line; line, password p    a start in version 19 gives the cluster its first users, or a password
//	members n1 n2                  the membership changes
//	upgrade, restore               the next entry has the newest version; the state is restored as it is
//	valid a:1 b:1, revoked a:2     the logins must be so
func (c *settingsCluster) play(story string) {
	for step := range strings.Lines(strings.TrimSpace(story)) {
		step = strings.TrimSpace(step)
		verb, rest, _ := strings.Cut(step, " ")
		switch verb {
		case "valid", "revoked":
			for login := range strings.FieldsSeq(rest) {
				if c.accepts(login) != (verb == "valid") {
					c.t.Fatalf("%s: %s is not %s: the users are %v", step, login, verb, c.state.Users().All())
				}
			}
		case "members":
			c.setMembers(strings.Fields(rest)...)
		case "upgrade":
			c.version = EntryVersion
		case "restore":
			c.restore(c.state)
		case "load", "seed":
			c.mustACL(append([]string{verb}, strings.Split(rest, "; ")...)...)
		case "setuser", "deluser":
			c.mustACL(strings.Fields(step)...)
		case "password":
			c.mustACL("apply", acl.Default, "0", "resetpass #"+acl.HashPassword(rest))
		default:
			password := ""
			if after, found := strings.CutPrefix(rest, "password="); found {
				password, rest, _ = strings.Cut(after, " ")
			}
			c.start(verb, password, slices.DeleteFunc(strings.Split(rest, "; "), func(line string) bool { return line == "" }))
		}
	}
}

var settingsStories = map[string]string{
	"a new file is applied by the first node, and a stale one by none": `
		n1 a on >1; gone on >1
		n2 a on >2; b on >1
		n3 a on >1; gone on >1
		n1 gone ON >1; a >1 on
		valid a:2 b:1
		revoked a:1 gone:1`,
	"a return takes all members": `
		n1 a on >1
		n1 a on >1; temporary on >1
		n2 a on >1; temporary on >1
		n3 a on >1; temporary on >1
		n1 a on >1
		n2 a on >1
		valid temporary:1
		n3 a on >1
		revoked temporary:1`,
	"the only node with a wrong edit can take it back": `
		n1 password=1 a on >1
		n2 password=1 a on >1
		n3 password=1 a on >1
		n1 password=2 a on >2
		n1 password=1 a on >1
		valid default:1 a:1
		revoked default:2 a:2`,
	"a rotation by commands and edits can be rolled back": `
		members n1
		n1 password=1 a on >1
		setuser a >2 <1
		setuser default >2 <1
		n1 password=2 a on >2
		n1 password=1 a on >1
		valid default:1 a:1
		revoked default:2 a:2`,
	"an edit of a stale file undoes no revocation": `
		n1 a on >1; gone on >1
		n1 a on >1
		n1 a on >1; b on >1
		n3 a on >1; gone on >1; b on >1
		valid b:1
		revoked gone:1`,
	"starts before ACL LOAD don't count for a return": `
		n1 a on >1
		n2 a on >1
		n3 a on >1
		load a on >2
		n1 a on >1
		valid a:2
		revoked a:1`,
	"a removed member doesn't prevent a return": `
		n1 a on >1
		n2 a on >1; temporary on >1
		n2 a on >1; temporary on >1
		members n1 n4
		n1 a on >1
		n4 a on >1
		revoked temporary:1`,
	"commands survive starts and edits of other parts": `
		n1 a on >1; b on >1; c on >1
		setuser a resetpass >manual
		setuser b off
		deluser c
		setuser d on >1
		n2 a on >1; b on >1; c on >1
		n3 a on >1 +get; b on >2; c on >2; e on >1
		valid a:manual d:1 e:1
		revoked a:1 b:1 b:2 c:1 c:2`,
	"an edit of the passwords replaces those of commands": `
		n1 a on >1
		setuser a >manual
		n1 a on >2
		valid a:2
		revoked a:1 a:manual`,
	"no start gives back a password that a command has revoked": `
		n1 a on >1; b on >1; c on >1 >2
		setuser a <1
		setuser b resetpass >2
		setuser b resetpass >3
		setuser c <1
		n1 a on >1 >2; b on >2; c on >1
		n2 a on >1 >2; b on >2; c on >1
		n3 a on >1 >2; b on >2; c on >1
		valid a:2 b:3
		revoked a:1 b:1 b:2 c:1 c:2
		load a on >1
		valid a:1`,
	"a deleted line may come back": `
		n1 a on >1; b on >1
		n1 a on >1
		n1 a on >2; b on >1
		n2 a on >2; b on >1
		revoked b:1
		n3 a on >2; b on >1
		valid a:2 b:1`,
	"a file without the default user leaves it alone": `
		n1 default off >1; a on >1
		n1 password=2 a on >1
		revoked default:1 default:2`,
	"a password follows the same rule": `
		n1 password=1
		valid default:1
		setuser default >2
		n2 password=1
		valid default:1 default:2
		n2 password=2
		n1 password=1
		n2
		n3 password=1
		valid default:2
		revoked default:1
		n2 password=1
		valid default:1
		revoked default:2`,
	"a password that a command has revoked is not new": `
		n1 password=1
		setuser default resetpass >2
		setuser default resetpass >3
		n1 password=2
		valid default:3
		revoked default:1 default:2`,
	"a new password doesn't bring its node's stale file back": `
		n1 password=1 a on >1
		n1 password=1 a on >2
		n2 password=2 a on >1
		valid default:2 a:2
		revoked default:1 a:1`,
	"a line for the default user takes precedence over the password": `
		members n1
		n1 password=1 a on >1
		n1 password=2 a on >1; default on >3
		valid default:3
		revoked default:1 default:2
		n1 password=1 a on >1
		valid default:1
		revoked default:3`,
	"a restored cluster applies newer settings": `
		n1 password=1 a on >1; gone on >1
		restore
		n1 password=2 a on >2
		valid default:2 a:2
		revoked default:1 a:1 gone:1`,
	"a restored cluster ignores stale settings": `
		n1 password=1 a on >1
		n1 password=2 a on >2
		restore
		n1 password=1 a on >1
		n1 password=1 a on >1
		revoked default:1 a:1
		n1 password=2 a on >2
		n1 password=1 a on >1
		valid default:1 a:1`,
}

func TestSettingsAreAppliedOnce(t *testing.T) {
	for name, story := range settingsStories {
		t.Run(name, func(t *testing.T) { newSettingsCluster(t, EntryVersion).play(story) })
	}
}

var upgradeStories = map[string]string{
	"the members' files are taken as applied, in any order": `
		seed a on >2; b on >1; c on >1
		setuser b off
		upgrade
		n1 a on >1; gone on >1
		n2 a on >2; b on >1; c on >1
		n3 a on >1; gone on >1
		n1 a on >2; b on >1; c on >1
		valid a:2 c:1
		revoked a:1 b:1 gone:1
		members n1 n2 n4
		n4 a on >3; b on >1
		valid a:3
		revoked a:2 b:1 c:1`,
	"a cluster without users gets the file, except what it has deleted": `
		setuser gone on >1
		deluser gone
		upgrade
		n1 a on >1; gone on >1
		valid a:1
		revoked gone:1`,
	"a member without settings may get its first file later": `
		setuser manual on >1
		upgrade
		n1
		n1 a on >1
		valid a:1 manual:1`,
	"a rotation of the password goes on": `
		setuser default >2
		upgrade
		n1 password=1
		n1 password=1
		valid default:2
		n1 password=3
		revoked default:1 default:2`,
	"a machine with a password from before the upgrade changes nothing": `
		password 1
		password 2
		upgrade
		n1 password=2
		n1 password=1
		valid default:2
		revoked default:1`,
	"a backup takes a newer password": `
		password 1
		upgrade
		restore
		n1 password=2
		valid default:2
		revoked default:1`,
	"a backup takes no stale password": `
		password 1
		password 2
		upgrade
		restore
		n1 password=1
		valid default:2
		revoked default:1`,
	"a backup keeps the password of a command": `
		setuser default resetpass >2
		upgrade
		restore
		n1 password=1
		valid default:2
		revoked default:1`,
}

func TestUpgradedClusterBeginsItsRecord(t *testing.T) {
	for name, story := range upgradeStories {
		t.Run(name, func(t *testing.T) { newSettingsCluster(t, byte(rule.UsersRemembered)).play(story) })
	}
}

func TestRefusedStartChangesNothing(t *testing.T) {
	c := newSettingsCluster(t, EntryVersion)
	tooMany := []string{"start", "n1", ""}
	for i := range UsersMax {
		tooMany = append(tooMany, fmt.Sprint("u", i))
	}
	for _, args := range [][]string{{"start", "n1"}, {"start", "n1", "#short"}, {"start", "n1", "on"}, {"start", "n1", "", "a on", "b nonsense"}, tooMany} {
		wantText(t, c.acl(args...), "ERR")
	}
	if users := c.state.Users(); !users.Initial() || users.History.End() > 0 {
		t.Errorf("the users are %v, with %d digests", users.All(), users.History.End())
	}
	wantText(t, c.acl("apply", "a", "0", "on"), "ERR syntax error")
	wantText(t, newSettingsCluster(t, SettingsVersion-1).acl("start", "n1", "", "a on"), "ERR syntax error")
}
