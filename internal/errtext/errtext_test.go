package errtext_test

import (
	"testing"

	"github.com/redfence/redfence/internal/errtext"
)

// TestReleasedTexts pins the constants. Add rows, but change none.
func TestReleasedTexts(t *testing.T) {
	for got, want := range map[string]string{
		errtext.ClusterDown:     "CLUSTERDOWN ",
		errtext.NoLeader:        "CLUSTERDOWN no leader",
		errtext.TryAgain:        "TRYAGAIN ",
		errtext.Loading:         "LOADING ",
		errtext.LoginUnchecked:  "LOADING this node can't check the login before it has caught up: ",
		errtext.MasterDown:      "MASTERDOWN ",
		errtext.Moved:           "MOVED ",
		errtext.WaitLost:        "WAITLOST ",
		errtext.WaitFull:        "WAITFULL ",
		errtext.Unblocked:       "UNBLOCKED force",
		errtext.NoAuth:          "NOAUTH",
		errtext.WrongPass:       "WRONGPASS",
		errtext.NoPerm:          "NOPERM",
		errtext.MaxClients:      "ERR max number of clients reached",
		errtext.OutcomeUnknown:  "ERR outcome unknown",
		errtext.LeaseEnded:      "ERR lease ended before the grant could be answered",
		errtext.UnknownCommand:  "ERR unknown command ",
		errtext.UnknownInScript: "ERR Unknown Redis command called from script",
		errtext.NoPassword:      "without any password configured",
		errtext.InvalidPlace:    "invalid place",
		errtext.CantResume:      "can't resume",
		errtext.ReplyTooLong:    "reply exceeds",
		errtext.NotMember:       "is no member of this cluster",
		errtext.KeyDenied:       "no permissions to access one of the keys",
	} {
		if got != want {
			t.Errorf("%q, but released clients match %q", got, want)
		}
	}
}
