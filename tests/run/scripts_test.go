//go:build linux

package run

import "syscall"

var statusScenarios = []scenario{
	{name: "exit statuses", script: `for n in 0 1 2 75 126 130 255; do $W sh -c "exit $n"; echo $?; done`, want: "0; 1; 2; 75; 126; 130; 255"},
	{
		name:   "death by a signal",
		script: `for sig in HUP INT QUIT KILL SEGV PIPE TERM; do $W sh -c "kill -$sig \$\$"; echo $?; done`,
		want:   "129; 130; 131; 137; 139; 141; 143",
	},
	{name: "the wrapper outlives an INT of the command", script: `exec $W sh -c 'kill -INT $$'`, steps: []step{noteStatus}, want: "exit 130"},
	{
		name:   "missing command",
		script: `$W no-such-command; echo $?; $W ./none; echo $?`,
		flock:  "69; 69", run: "127; 127", phrase: "the command can't be executed",
	},
	{
		name:   "command that is not executable",
		script: `: >job; $W ./job; echo $?; $W /; echo $?`,
		flock:  "69; 69", run: "126; 126", phrase: "the command can't be executed",
	},
	{name: "script without an interpreter line", script: `echo 'echo "$1"; exit 7' >job; chmod +x job; $W ./job 'a b'; echo $?`, want: "a b; 7"},
	{
		name:   "working directory in PATH",
		script: `printf '#!/bin/sh\necho found\n' >job; chmod +x job; PATH=.:$PATH $W job; PATH=$PATH: $W job`,
		want:   "found; found",
	},
	{name: "reader of a pipeline exits", script: `$W yes 2>>seen | head -n 1; echo ${PIPESTATUS[@]}`, want: "y; 141 0"},
	{name: "writer of a pipeline exits", script: `seq 20000 | $W wc -l`, want: "20000"},
}

// printIDs prints the process group and the session of the shell that runs it.
const printIDs = `read -r _ _ _ _ group session _ </proc/$$/stat; echo $group $session`

// printMasks prints which of the signals 1 to 28 are blocked and ignored. Under make, the C library leaves signal 32 ignored.
const printMasks = `grep -oP '^Sig(Blk|Ign):.*\K.{7}$' /proc/self/status`

var inheritanceScenarios = []scenario{
	{
		name:   "standard descriptors",
		script: `printf 'a\nb\n' >in; { $W sh -c 'read x; echo out $x; echo err >&2' >out 2>err; cat; } <in; grep . out err`,
		want:   "b; out:out a; err:err",
	},
	{name: "descriptors 3 and 9", script: `echo nine >in; $W sh -c 'echo three >&3; cat <&9' 3>&1 9<in`, want: "three; nine"},
	{
		name:   "no other descriptor",
		script: `$W sh -c 'ls /proc/$$/fd; :' 3</dev/null 9</dev/null | xargs`,
		flock:  "0 1 2 3 4 9", run: "0 1 2 3 9", phrase: "descriptors",
	},
	{
		name:   "closed stdin",
		script: `$W sh -c 'basename $(readlink /proc/$$/fd/0)' <&-`,
		flock:  "lock", run: "null", phrase: "descriptors",
	},
	{
		name: "environment, but for the lock and the token",
		script: `export ODD=$'a=b\n\xff' EMPTY= GOMAXPROCS=3; list() { "$@" env | grep -aEv '^(_|REDFENCE_LOCK|REDFENCE_TOKEN)=' | sort; }
			diff -a <(list) <(list $W) && echo same`,
		want: "same",
	},
	{name: "arguments", script: `$W printf '[%s]' '' 'a  b' -- --ttl '*' $'\xff\x01'; echo`, want: "[][a  b][--][--ttl][*][\xff\x01]"},
	{name: "argument 0", script: `$W cat /proc/self/cmdline | tr '\0' '\n'`, want: "cat; /proc/self/cmdline"},
	{name: "umask", script: `umask 027; $W sh -c umask`, want: "0027"},
	{name: "working directory", script: `mkdir real; ln -s real link; cd link; $W sh -c 'basename $PWD; basename $(pwd -P)'`, want: "link; real"},
	{name: "limit of open files", script: `ulimit -Sn 200; ulimit -Hn 900; $W sh -c 'ulimit -Sn; ulimit -Hn'`, want: "200; 900"},
	{name: "niceness", script: `nice -n 19 $W nice`, want: "19"},
	{name: "process group and session", script: `ids='` + printIDs + `'; [ "$($W sh -c "$ids")" = "$$ $$" ] && echo same`, want: "same"},
	{
		name:   "parent",
		script: `exec $W sh -c "[ \$PPID = $$ ] && echo wrapper || echo other"`,
		flock:  "wrapper", run: "other", phrase: "the command's parent",
	},
	{name: "no signal is blocked or ignored", script: `$W ` + printMasks, want: "0000000; 0000000"},
	{name: "ignored HUP, INT and stop signals", script: `trap '' HUP INT TSTP TTIN TTOU; $W ` + printMasks, want: "0000000; 0380003"},
	{
		name:   "ignored TERM",
		script: `trap '' TERM; $W sh -c 'kill $$'; echo $?`,
		flock:  "0", run: "143", phrase: "ignored signals",
	},
}

var leftoverScenarios = []scenario{
	{
		name:   "background process",
		script: `$W sh -c 'probe rest TERM HUP & exit 3'; echo returned $?`,
		steps:  []step{started("rest"), settle, noteLock, finish("rest"), settle, released},
		flock:  "returned 3; |; held; |; free", run: "|; held; returned 3; |; free", phrase: "a background process is left behind",
	},
	{
		name:   "background process after TERM",
		script: `exec $W sh -c 'probe rest TERM & exec probe job TERM once'`,
		steps:  []step{started("rest"), started("job"), toWrapper(syscall.SIGTERM), settle, noteLock, finish("rest"), noteStatus},
		flock:  "|; held; killed by TERM", run: "job got TERM; rest got TERM; |; held; exit 0", phrase: "a background process is left behind",
	},
	{
		name:   "daemon",
		script: `$W setsid -f probe daemon TERM HUP; echo returned $?`,
		steps:  []step{started("daemon"), settle, noteAlive("daemon"), noteLock},
		flock:  "returned 0; |; daemon runs; held", run: "returned 0; |; daemon runs; free", phrase: "a daemon",
	},
	{
		name:   "daemon in the background of a shell",
		script: `$W sh -c 'setsid probe daemon TERM HUP &'; echo returned`,
		steps:  []step{started("daemon"), settle, noteAlive("daemon")},
		want:   "returned; |; daemon runs",
	},
	{
		name:   "a daemon keeps no pipe open",
		script: `$W sh -c 'setsid -f probe daemon >/dev/null 2>&1 3>&-' 2>&1 3>&1 | cat; echo end of file`,
		steps:  []step{started("daemon"), settle, noteAlive("daemon")},
		want:   "end of file; |; daemon runs",
	},
}

var signalScenarios = []scenario{
	{
		name:   "TERM to the group ends the command",
		script: `exec $W probe job`,
		steps:  []step{started("job"), toGroup(syscall.SIGTERM), noteStatus, settle, released},
		flock:  "killed by TERM; |; free", run: "exit 143; |; free", phrase: "a signal to the process group",
	},
	{
		name:   "INT to the group ends the command",
		script: `exec $W probe job`,
		steps:  []step{started("job"), toGroup(syscall.SIGINT), noteStatus, settle, released},
		want:   "killed by INT; |; free",
	},
	{
		name:   "TERM to the group and later to the wrapper",
		script: `trap : TERM; $W probe job TERM & echo $! >wrapper.pid; wait; wait`,
		steps:  []step{started("job"), toGroup(syscall.SIGTERM), settle, toPIDFile("wrapper", syscall.SIGTERM), settle, finish("job")},
		flock:  "job got TERM; |; |", run: "job got TERM; |; job got TERM; |", phrase: "a signal to the wrapper's PID",
	},
	{
		name:   "KILL to the wrapper",
		script: `exec $W probe job TERM`,
		steps:  []step{started("job"), toWrapper(syscall.SIGKILL), noteStatus, killedUnderRun("job"), settle, noteAlive("job")},
		flock:  "killed by KILL; |; job runs", run: "killed by KILL; |", phrase: "KILL for the wrapper",
	},
	{
		name:   "STOP and CONT to the group",
		script: `exec $W probe job CONT`,
		steps:  []step{started("job"), toGroup(syscall.SIGSTOP), stopped("job"), toGroup(syscall.SIGCONT), settle, finish("job"), noteStatus},
		want:   "job got CONT; |; exit 0",
	},
	{
		name:   "STOP for longer than the lease",
		script: `exec ${W/%--/--ttl 3s --} probe job`,
		steps: []step{
			started("job"), toGroup(syscall.SIGSTOP), killedUnderRun("job"), settle, noteAlive("job"),
			toGroup(syscall.SIGCONT), finish("job"), noteStatus,
		},
		flock: "|; job runs; exit 0", run: "|; exit 1", phrase: "Ctrl-Z or STOP",
	},
	{
		name:   "TERM to the command's parent",
		script: `exec $W sh -c 'echo $PPID >parent.pid; exec probe job TERM'`,
		steps:  []step{started("job"), toPIDFile("parent", syscall.SIGTERM), settle, finish("job"), noteStatus},
		flock:  "|; killed by TERM", run: "job got TERM; |; exit 0", phrase: "a signal to the wrapper's PID",
	},
	{
		// ALRM is how timeout learns that the time is over. It then signals its child and its group.
		name:   "timeout",
		script: `exec timeout 1h $W probe job TERM`,
		steps:  []step{started("job"), toWrapper(syscall.SIGALRM), settle, finish("job"), noteStatus},
		want:   "job got TERM; |; exit 124",
	},
	{
		name:   "nohup",
		script: `exec nohup $W probe job`,
		steps:  []step{started("job"), toGroup(syscall.SIGHUP), toWrapper(syscall.SIGHUP), settle, finish("job"), noteStatus},
		want:   "|; exit 0",
	},
}

// deliveryScenarios count the deliveries of each signal that run forwards.
func deliveryScenarios() []scenario {
	var all []scenario
	for _, sig := range []syscall.Signal{
		syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGALRM,
		syscall.SIGWINCH, syscall.SIGCONT,
	} {
		name := signalName(sig)
		flockStatus := "killed by " + name
		if sig == syscall.SIGWINCH || sig == syscall.SIGCONT {
			flockStatus = "exit 0"
		}
		all = append(all, scenario{
			name:   name + " to the wrapper",
			script: `exec $W sh -c 'probe worker ` + name + ` & exec probe job ` + name + `'`,
			steps:  []step{started("job"), started("worker"), toWrapper(sig), settle, finish("worker"), finish("job"), noteStatus},
			flock:  "|; " + flockStatus, run: "job got " + name + "; |; exit 0", phrase: "a signal to the wrapper's PID",
		}, scenario{
			name:   name + " to the group",
			script: `exec $W probe job ` + name,
			steps:  []step{started("job"), toGroup(sig), settle, noteLock, finish("job")},
			want:   "job got " + name + "; |; held",
		})
	}
	return all
}
