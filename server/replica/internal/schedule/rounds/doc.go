// Package rounds finds the commands that a Redlock client has sent to several seats, so that the leader commits them together and in
// the same order on each seat.
//
// A round is one command, sent with the same arguments to several seats. Its copies come through different nodes, the leader's own
// first. Proposed as they arrive, they would take two or three commits in a row. A vote is a command that may acquire a lock: SET NX,
// SETNX, HSETNX or a script. A race is the rounds of the same kind of vote for the same keys. Each node reads its connections in another
// order, so each seat could go to another round of a race, and none would win. One round, the favorite, gets precedence on all seats.
//
// A Tracker only decides when an entry is proposed, and the order of commands that are concurrent. It refuses no command and changes
// none, so a wrong guess costs time or a winner, never safety. For example, a race across zones can end without a winner if it has a
// user's first script: the node doesn't know the size of that script's replies yet, and may send its votes separately.
//
// One goroutine of package leader uses a Tracker. Read tracker.go first, then race.go and promote.go.
//
// # Rejected alternatives
//
// An entry records only which commands run earlier (fsm.Promotion). How the leader chooses them is not part of the format.
//
//   - Refusing a rival's vote on a free seat breaks libraries. The script of node-redlock ignores the reply of its SET, php-lock uses a
//     different value on each master, and Redisson's RMultiLock needs every seat.
//   - Sorting the votes of each entry in the state machine costs CPU time on every node, and doesn't help if a race spans two entries.
package rounds
