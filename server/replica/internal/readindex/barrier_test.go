package readindex

import (
	"testing"
	"time"
)

// TestReadNeedsAnswersToLaterMessages checks that a read is confirmed only by voters, and only by answers to messages that
// were sent after it, in its term.
func TestReadNeedsAnswersToLaterMessages(t *testing.T) {
	b := New(func() (bool, []string) { return true, []string{"a", "b"} }, heartbeatHold)
	if _, _, err := b.Enter(t.Context()); err != ErrNotLeader {
		t.Fatalf("a read entered without a term: %v", err)
	}
	b.Open(3)
	before := b.Next()
	w, term, err := b.Enter(t.Context())
	if err != nil || term != 3 {
		t.Fatal(term, err)
	}
	confirmed := func() bool {
		select {
		case ok := <-w.done:
			return ok
		default:
			return false
		}
	}
	after := b.Next()
	for _, step := range []struct {
		member      string
		term, began uint64
		want        bool
	}{
		{"a", 3, before, false}, // sent before the read
		{"b", 3, before, false},
		{"a", 2, after, false},       // of another term
		{"learner", 3, after, false}, // has no vote
		{"a", 3, after, true},
	} {
		b.Acknowledge(step.member, step.term, step.began)
		if got := confirmed(); got != step.want {
			t.Fatalf("after %+v confirmed is %v", step, got)
		}
	}
	w, _, _ = b.Enter(t.Context())
	b.Close()
	if ok := <-w.done; ok {
		t.Fatal("the end of the term confirmed a read")
	}
}

// TestHasAnsweredNeedsALaterMessage checks that HasAnswered ignores the answer to an earlier message: the member may have
// failed since.
func TestHasAnsweredNeedsALaterMessage(t *testing.T) {
	b := New(func() (bool, []string) { return true, []string{"a", "b"} }, heartbeatHold)
	b.Open(1)
	sent := b.Next()
	moment := b.Next()
	b.Acknowledge("a", 1, sent)
	if b.HasAnswered("a", moment) {
		t.Error("HasAnswered returned true after the answer to an earlier message")
	}
	b.Acknowledge("a", 1, b.Next())
	if !b.HasAnswered("a", moment) || b.HasAnswered("b", moment) {
		t.Error("HasAnswered returned false for a, or true for b")
	}
}

// TestReadNeedsAMajority checks that three of five nodes confirm a read, and two don't.
func TestReadNeedsAMajority(t *testing.T) {
	b := New(func() (bool, []string) { return true, []string{"a", "b", "c", "d"} }, heartbeatHold)
	b.Open(1)
	w, _, _ := b.Enter(t.Context())
	b.Acknowledge("a", 1, b.Next())
	if len(w.done) != 0 {
		t.Fatal("two of five nodes confirmed a read")
	}
	b.Acknowledge("b", 1, b.Next())
	if len(w.done) != 1 {
		t.Fatal("three of five nodes did not confirm a read")
	}
}

// TestRemovalConfirmsARead checks that a read is confirmed if its answers have become a majority by the removal of a member.
func TestRemovalConfirmsARead(t *testing.T) {
	others := []string{"a"}
	b := New(func() (bool, []string) { return true, others }, heartbeatHold)
	b.Open(1)
	w, _, _ := b.Enter(t.Context())
	b.Expire(time.Time{})
	if len(w.done) != 0 {
		t.Fatal("a read was confirmed without an answer")
	}
	others = nil
	b.Expire(time.Time{})
	if len(w.done) != 1 || !<-w.done {
		t.Fatal("the read still waits, or was refused")
	}
}
