package fsm

import (
	"errors"
	"reflect"
	"testing"
)

// TestDeprecatedCodec checks the decoders of release cf53a89, which nothing else calls.
func TestDeprecatedCodec(t *testing.T) {
	command := Command{DB: 2, Args: []string{"set", "door", "alice"}, RequestID: 7}
	data := AppendCommand(nil, &command)
	if got, err := DecodeCommand(data); err != nil || !reflect.DeepEqual(*got, command) {
		t.Errorf("DecodeCommand: %+v, %v", got, err)
	}
	if _, err := DecodeCommand(append(data, 0)); !errors.Is(err, ErrCorrupt) {
		t.Errorf("DecodeCommand with a trailing byte: %v", err)
	}
	entry := &Entry{Kind: Batches, Batches: []Batch{{Producer: 1, Sequence: 1, Clients: []Client{{Name: "c"}}, Commands: []Command{command}}}}
	for version := byte(EntryVersionMin); version <= EntryVersion; version++ {
		if got, err := DecodeEntry(AppendEntryAs(nil, version, entry)); err != nil || !reflect.DeepEqual(got, entry) {
			t.Errorf("DecodeEntry of version %d: %+v, %v", version, got, err)
		}
	}
}

// TestDeprecatedPutOff checks that PutOff goes by the reply, as in release cf53a89.
func TestDeprecatedPutOff(t *testing.T) {
	deferred := DeferredAnswer(0)
	if !PutOff(&Answer{Value: ErrPutOff}) || !PutOff(&deferred) || PutOff(&Answer{Value: Offered}) {
		t.Error("PutOff must be true for ErrPutOff, and for no other reply")
	}
}
