//go:build linux

package run

const (
	// prompt is a command that reads a line from the terminal.
	prompt = `sh -c 'echo $$ >job.pid; read x </dev/tty; echo read $x >>seen'`
	// idle is a command with the default action for every signal.
	idle = `sh -c 'echo $$ >job.pid; exec sleep 100'`
)

// exit ends an interactive shell, and notes the status of its last command.
var exit = enter(`echo status $? >>seen; exit`)

// terminalScenarios are scripts at a terminal, without job control.
var terminalScenarios = []scenario{
	{
		name: "descriptors are the terminal", terminal: true,
		script: `$W sh -c '[ -t 0 ] && [ -t 1 ] && [ -t 2 ] && stty -echo && echo terminal >>seen'`,
		want:   "terminal",
	},
	{
		name: "script reads /dev/tty", terminal: true,
		script: `$W ` + prompt + ` </dev/null; read x; echo then $x >>seen`,
		steps:  []step{started("job"), press("one\ntwo\n")},
		want:   "read one; then two",
	},
	{
		name: "Ctrl-C stops a script's loop", terminal: true,
		script: `for i in 1 2; do $W ` + idle + `; echo continued >>seen; exit; done`,
		steps:  []step{started("job"), press(ctrlC), noteStatus},
		want:   "killed by INT",
	},
	{
		// The kernel sends HUP when the script, a session leader, has died.
		name: "Ctrl-C that the command handles", terminal: true,
		script: `trap "" HUP; $W probe job INT; echo continued $? >>seen`,
		steps:  []step{started("job"), press(ctrlC), settle, finish("job"), noteStatus},
		flock:  "job got INT; |; killed by INT", run: "job got INT; |; continued 0; exit 0", phrase: "a signal to the process group",
	},
	{
		name: "Ctrl-C twice with a background process", terminal: true,
		script: `trap : INT; $W sh -c 'probe rest TERM &'; until [ -e rest.end ]; do sleep 0.1; done`,
		steps:  []step{started("rest"), settle, press(ctrlC), settle, press(ctrlC), killedUnderRun("rest"), noteAlive("rest"), finish("rest")},
		flock:  "|; |; rest runs", run: "|; rest got TERM; |", phrase: "a background process is left behind",
	},
	{
		// The kernel discards a stop signal from the terminal, since no shell could continue the group.
		name: "Ctrl-Z for a session leader", terminal: true,
		script: `exec $W ` + prompt,
		steps:  []step{started("job"), press(ctrlZ), settle, press("on\n"), noteStatus},
		want:   "|; read on; exit 0",
	},
	{
		name: "window size", terminal: true,
		script: `$W probe job WINCH; $W stty size >>seen`,
		steps:  []step{started("job"), resize, settle, finish("job")},
		want:   "job got WINCH; |; 50 132",
	},
	{
		name: "hangup for a session leader", terminal: true,
		script: `exec $W probe job HUP`,
		steps:  []step{started("job"), hangUp, settle, finish("job"), settle, released},
		want:   "job got HUP; |; |; free",
	},
}

// jobControlScenarios are typed into an interactive shell.
var jobControlScenarios = []scenario{
	{
		name: "process group of a job", terminal: true, script: interactive,
		steps: []step{enter(`$W sh -c '` + printIDs + `' >ids & wait $!; [ "$(<ids)" = "$! $$" ]`), exit},
		want:  "status 0",
	},
	{
		name: "foreground job reads /dev/tty", terminal: true, script: interactive,
		steps: []step{enter(`: | $W ` + prompt + ` | cat`), started("job"), press("secret\n"), exit},
		want:  "read secret; status 0",
	},
	{
		name: "Ctrl-C stops a loop that holds", terminal: true, script: interactive,
		steps: []step{enter(`for i in 1; do $W ` + idle + `; echo continued >>seen; done`), started("job"), press(ctrlC), exit, settle, released},
		want:  "status 130; |; free",
	},
	{
		name: "Ctrl-C stops a loop that waits", terminal: true, script: interactive,
		steps: []step{otherHolder, enter(`for i in 1; do $W true; echo continued >>seen; done`), queued, press(ctrlC), exit},
		want:  "status 130",
	},
	{
		name: "Ctrl-backslash", terminal: true, script: interactive,
		steps: []step{enter(`$W ` + idle), started("job"), press(ctrlBackslash), exit, settle, released},
		want:  "status 131; |; free",
	},
	{
		name: "Ctrl-backslash while waiting", terminal: true, script: interactive,
		steps: []step{otherHolder, enter(`$W true`), queued, press(ctrlBackslash), exit},
		want:  "status 131",
	},
	{
		name: "Ctrl-Z and fg", terminal: true, script: interactive,
		steps: []step{
			enter(`$W ` + prompt), started("job"), press(ctrlZ), stopped("job"), noteLock, enter(`echo status $? >>seen; fg`), press("on\n"), exit,
		},
		want: "held; status 148; read on; status 0",
	},
	{
		name: "Ctrl-Z and bg", terminal: true, script: interactive,
		steps: []step{
			enter(`$W probe job CONT`), started("job"), press(ctrlZ), stopped("job"), enter(`bg; wait %1`), settle, finish("job"), exit,
		},
		want: "job got CONT; |; status 0",
	},
	{
		name: "Ctrl-Z while waiting", terminal: true, script: interactive,
		steps: []step{otherHolder, enter(`$W true`), queued, press(ctrlZ), enter(`echo status $? >>seen; fg`), finish("holder"), exit},
		want:  "status 148; status 0",
	},
	{
		// wait returns when the shell sees the job stop.
		name: "background job prompts, then fg", terminal: true, script: interactive,
		steps: []step{enter(`$W ` + prompt + ` & wait $!`), stopped("job"), enter(`echo status $? >>seen; fg`), press("late\n"), exit},
		want:  "status 149; read late; status 0",
	},
	{
		name: "Ctrl-C spares a background job", terminal: true, script: interactive,
		steps: []step{enter(`$W probe job INT &`), started("job"), enter(`probe other`), started("other"), press(ctrlC), settle, finish("job"), exit},
		want:  "|; status 130",
	},
	{
		name: "kill of a job", terminal: true, script: interactive,
		steps: []step{enter(`$W probe job TERM &`), started("job"), enter(`kill %1`), settle, finish("job"), enter(`exit`)},
		want:  "job got TERM; |",
	},
	{
		name: "hangup", terminal: true, script: interactive,
		steps: []step{enter(`$W probe job HUP once`), started("job"), hangUp, settle, released},
		want:  "job got HUP; |; free",
	},
	{
		name: "hangup under nohup", terminal: true, script: interactive,
		steps: []step{enter(`nohup $W probe job &`), started("job"), hangUp, settle, noteAlive("job"), noteLock},
		want:  "|; job runs; held",
	},
}
