package errs

import (
	"errors"
	"testing"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/memory"
	"github.com/redfence/redfence/server/replica"
)

func TestOutcomes(t *testing.T) {
	decoded, _, err := reply.Decode(reply.Append(nil, NoLeader))
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		v    reply.Value
		want Outcome
	}{
		"no leader":            {For(replica.ErrNoLeader), Unserved},
		"closing":              {For(replica.ErrClosed), Unserved},
		"another node is mute": {For(replica.ErrSilentNode), Refused},
		"too large":            {For(replica.ErrTooLarge), Refused},
		"too busy":             {For(replica.ErrTooBusy), Busy},
		"no memory":            {For(memory.ErrFull), Busy},
		"a new error":          {For(errors.New("new")), Unknown},
		"deferred":             {FromReplica(fsm.ErrDeferred), Busy},
		"lost reply":           {FromReplica(fsm.ErrUnknownOutcome), Unknown},
		"a script's error":     {FromReplica(reply.Err(NoLeader.Str)), Replied},
		"a stored text":        {FromReplica(reply.String(UnknownOutcome.Str)), Replied},
		"a negative number":    {reply.Integer(int64(Unserved)), Replied},
		"after an encoding":    {decoded, Replied},
	} {
		if got := OutcomeOf(c.v); got != c.want {
			t.Errorf("%s: outcome %d, want %d", name, got, c.want)
		}
	}
}
