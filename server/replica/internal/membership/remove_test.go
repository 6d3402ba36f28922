package membership

import (
	"errors"
	"testing"

	"github.com/redfence/redfence/server/replica/internal/producer"
)

// TestUnknownOutcomeIsNoRemovalError checks that an unknown outcome is not returned as a RemovalError. That promises an
// unchanged membership, which the leader that another node asked may not know.
func TestUnknownOutcomeIsNoRemovalError(t *testing.T) {
	returned := func(err error) error { return removalError(&answer{Error: err.Error()}, errors.New(err.Error())) }
	if err := returned(producer.ErrUnknownOutcome); !errors.Is(err, producer.ErrUnknownOutcome) {
		t.Errorf("an unknown outcome is returned as %T: %v", err, err)
	}
	var refused *RemovalError
	if err := returned(&RemovalError{"n3 is running: stop it first"}); !errors.As(err, &refused) {
		t.Errorf("a refusal is returned as %T: %v", err, err)
	}
}
