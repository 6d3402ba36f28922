package fsm

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/redfence/redfence/fsm/acl"
)

// operatorSettings are the ACL file and the password that an operator has written. The password is the only one of the default user.
type operatorSettings map[string][]string

func (s operatorSettings) lines() (lines []string) {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if name != acl.Default {
			lines = append(lines, name+" on >"+strings.Join(s[name], " >"))
		}
	}
	return lines
}

func (s operatorSettings) logins() (logins []string) {
	for name, passwords := range s {
		for _, password := range passwords {
			logins = append(logins, name+":"+password)
		}
	}
	slices.Sort(logins)
	return logins
}

// clusterMemory is what the model knows of a cluster. A backup has a copy.
type clusterMemory struct {
	seen      []string // the files and passwords with which nodes have started
	inFiles   []string // the logins of the files that the cluster has seen
	applied   []string // the logins of the file and the password that it has last applied
	byCommand []string // the logins that commands have revoked
	touched   []string // the users that commands have changed since the last ACL LOAD
}

type settingsBackup struct {
	state  *State
	memory clusterMemory
}

// settingsWorld is an operator with a cluster.
type settingsWorld struct {
	*settingsCluster
	clusterMemory
	written    []operatorSettings // the current settings are last
	backups    []settingsBackup
	isRestored bool // no node has started with the current settings since a restore
	serial     int
}

func (w *settingsWorld) current() operatorSettings { return w.written[len(w.written)-1] }

func (w *settingsWorld) fresh() string {
	w.serial++
	return fmt.Sprint(w.serial)
}

// edit writes new settings, which may equal earlier ones.
func (w *settingsWorld) edit(t *rapid.T) {
	next := maps.Clone(w.current())
	name := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "user")
	switch rapid.SampledFrom([]string{"replace", "add", "drop", "delete", "password", "return"}).Draw(t, "edit") {
	case "replace":
		next[name] = []string{w.fresh()}
	case "add":
		next[name] = append(slices.Clone(next[name]), w.fresh())
	case "drop":
		if len(next[name]) > 1 {
			next[name] = next[name][1:]
		}
	case "delete":
		delete(next, name)
	case "password":
		next[acl.Default] = []string{w.fresh()}
	case "return":
		next = rapid.SampledFrom(w.written).Draw(t, "earlier")
	}
	w.written = append(w.written, next)
}

// startWith starts a node, and reports for the file and the password whether they were new to the cluster. A file
// with a login that the cluster has seen in another file, and doesn't accept, is not new.
func (w *settingsWorld) startWith(node string, s operatorSettings) (isNewFile, isNewPassword bool) {
	file, password := strings.Join(s.lines(), "\n"), s[acl.Default][0]
	bringsBack := slices.ContainsFunc(s.logins(), func(login string) bool {
		return !strings.HasPrefix(login, acl.Default) && slices.Contains(w.inFiles, login) && !w.accepts(login)
	})
	isNewFile = !slices.Contains(w.seen, file) && !bringsBack
	w.inFiles = slices.Concat(w.inFiles, s.logins())
	isNewPassword = !slices.Contains(w.seen, password)
	w.seen = append(slices.Clone(w.seen), file, password)
	ofFile, ofPassword := w.start(node, password, s.lines())
	w.noteApplied(s, ofFile == SettingApplied, ofPassword == SettingApplied)
	return isNewFile, isNewPassword
}

// noteApplied notes which settings the cluster has applied. A login that they drop may come back by a return, even if a command has
// revoked it.
func (w *settingsWorld) noteApplied(s operatorSettings, file, password bool) {
	isReplaced := func(login string) bool {
		if strings.HasPrefix(login, acl.Default) {
			return password
		}
		return file
	}
	w.byCommand = slices.DeleteFunc(slices.Clone(w.byCommand), func(login string) bool {
		return isReplaced(login) && slices.Contains(w.applied, login) && !slices.Contains(s.logins(), login)
	})
	kept := slices.DeleteFunc(slices.Clone(w.applied), isReplaced)
	w.applied = append(kept, slices.DeleteFunc(s.logins(), func(login string) bool { return !isReplaced(login) })...)
}

// wantCurrent checks the logins of the file's users, or those of the default user, against the current settings.
func (w *settingsWorld) wantCurrent(t *rapid.T, ofDefault bool) {
	for _, settings := range w.written {
		for _, login := range settings.logins() {
			name, _, _ := strings.Cut(login, ":")
			isCurrent := slices.Contains(w.current().logins(), login)
			switch {
			case (name == acl.Default) != ofDefault:
			case !isCurrent && w.accepts(login):
				// A setting whose only password is revoked by a command counts as stale, so the default user keeps its password.
				if !ofDefault || !slices.Contains(w.byCommand, name+":"+w.current()[name][0]) {
					t.Fatalf("%s is valid, but the settings are %v", login, w.current())
				}
			case isCurrent && !w.accepts(login) && !slices.Contains(w.touched, name) && !slices.Contains(w.byCommand, login):
				t.Fatalf("%s is refused, but the settings are %v", login, w.current())
			}
		}
	}
}

// restartOne starts one node with the current settings. Those that are new must be in force at once.
func (w *settingsWorld) restartOne(t *rapid.T) {
	isNewFile, isNewPassword := w.startWith(rapid.SampledFrom(w.members).Draw(t, "node"), w.current())
	if isNewFile {
		w.wantCurrent(t, false)
	}
	if isNewPassword {
		w.wantCurrent(t, true)
	}
}

// restartAll starts all nodes with the current settings, which must then be in force. The exception is a restored cluster whose backup
// knows them as earlier ones: the start reports that.
func (w *settingsWorld) restartAll(t *rapid.T) {
	for _, node := range w.members {
		w.startWith(node, w.current())
	}
	ofFile, ofPassword := w.start("n1", w.current()[acl.Default][0], w.current().lines())
	if ofFile != SettingEarlier || !w.isRestored {
		w.wantCurrent(t, false)
	}
	if ofPassword != SettingEarlier || !w.isRestored {
		w.wantCurrent(t, true)
	}
	w.isRestored = w.isRestored && (ofFile == SettingEarlier || ofPassword == SettingEarlier)
}

// restartStale starts all nodes but one with any settings. If the cluster has seen them, no user may change.
func (w *settingsWorld) restartStale(t *rapid.T) {
	stale := rapid.SampledFrom(w.written).Draw(t, "stale")
	if len(w.members) == 1 || maps.EqualFunc(stale, w.current(), slices.Equal) {
		t.Skip("no node has other settings")
	}
	w.startWith("n1", w.current())
	for _, node := range w.members[1:] {
		before := w.state.Users()
		isNewFile := !slices.Contains(w.seen, strings.Join(stale.lines(), "\n"))
		_, isNewPassword := w.startWith(node, stale)
		for _, u := range before.With(w.state.Users().All()...).All() {
			mayChange := isNewFile || slices.Equal(stale.lines(), w.current().lines())
			if u.Name == acl.Default {
				mayChange = isNewPassword || slices.Equal(stale[u.Name], w.current()[u.Name])
			}
			if !mayChange && before.Find(u.Name).Parts() != w.state.Users().Find(u.Name).Parts() {
				t.Fatalf("the stale settings %v have changed %s", stale, u.Name)
			}
		}
	}
}

// replace gives the cluster new machines beside n1, some with new ids. The state machine doesn't see their disks.
func (w *settingsWorld) replace(t *rapid.T) {
	others := rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"n2", "n3", "n4", "n5"}), 2, 2, rapid.ID).Draw(t, "members")
	w.setMembers(append([]string{"n1"}, others...)...)
}

func (w *settingsWorld) backUp(*rapid.T) {
	w.backups = append(w.backups, settingsBackup{restored(w.t, w.state), w.clusterMemory})
}

func (w *settingsWorld) restoreBackup(t *rapid.T) {
	if len(w.backups) == 0 {
		t.Skip("there is no backup")
	}
	backup := w.backups[rapid.IntRange(0, len(w.backups)-1).Draw(t, "backup")]
	w.restore(backup.state)
	w.clusterMemory = backup.memory
	w.isRestored = true
}

// command changes a user by ACL SETUSER or ACL DELUSER, and notes the logins that it has revoked.
func (w *settingsWorld) command(t *rapid.T) {
	name := rapid.SampledFrom([]string{"a", "b", acl.Default}).Draw(t, "user")
	var valid []string
	for password := range w.serial + 1 {
		if login := fmt.Sprint(name, ":", password); w.accepts(login) {
			valid = append(valid, login)
		}
	}
	commands := []string{"setuser " + name + " >" + w.fresh(), "setuser " + name + " resetpass >" + w.fresh(), "deluser " + name}
	w.acl(strings.Fields(rapid.SampledFrom(commands).Draw(t, "command"))...)
	w.byCommand = slices.Concat(w.byCommand, slices.DeleteFunc(valid, w.accepts))
	w.touched = append(slices.Clone(w.touched), name)
}

func (w *settingsWorld) load(t *rapid.T) {
	w.mustACL(append([]string{"load"}, w.current().lines()...)...)
	w.seen = append(slices.Clone(w.seen), strings.Join(w.current().lines(), "\n"))
	w.inFiles = slices.Concat(w.inFiles, w.current().logins())
	w.noteApplied(w.current(), true, false)
	w.byCommand = slices.DeleteFunc(slices.Clone(w.byCommand), w.accepts)
	w.wantCurrent(t, false)
}

// wantRevoked checks that no start has given back a password that a command has revoked.
func (w *settingsWorld) wantRevoked(t *rapid.T) {
	if i := slices.IndexFunc(w.byCommand, w.accepts); i >= 0 {
		t.Fatalf("%s is valid again", w.byCommand[i])
	}
}

// TestNoRevokedLoginSurvives plays random edits, restarts, stale nodes, replaced machines, restores and commands.
func TestNoRevokedLoginSurvives(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		w := &settingsWorld{settingsCluster: newSettingsCluster(t, EntryVersion)}
		w.written = []operatorSettings{{"ops": {"0"}, acl.Default: {"0"}}}
		w.restartAll(rt)
		rt.Repeat(map[string]func(*rapid.T){
			"edit": w.edit, "edit again": w.edit, "restart one": w.restartOne, "restart all": w.restartAll, "restart stale": w.restartStale,
			"replace": w.replace, "back up": w.backUp, "restore": w.restoreBackup, "command": w.command, "load": w.load, "": w.wantRevoked,
		})
	})
}
