package admit

import (
	"context"
	"errors"
	"testing"
	"time"
)

func TestSessionEndsAfterGrace(t *testing.T) {
	now := time.Now()
	session := Session{Key: SessionKey("token", "client")}
	ticket := Ticket{Session: session, Expired: true}
	for lostAt, want := range map[time.Time]error{now.Add(time.Second - Grace): nil, now.Add(-Grace): ErrNoSession, {}: ErrNoSession} {
		err := ticket.Check(session, false, lostAt, now)
		if !errors.Is(err, want) {
			t.Errorf("lost %s ago: %v, want %v", now.Sub(lostAt), err, want)
		}
	}
}

func TestDisconnectedGuestsAreBounded(t *testing.T) {
	for away, want := range map[int]Verdict{MaxGuestsAway - 1: Add, MaxGuestsAway: Replace} {
		got, _ := Places[int]{Guests: make([]int, away)}.Decide(Connect, true, 10)
		if got != want {
			t.Errorf("beside %d: %d, want %d", away, got, want)
		}
	}
}

func TestNodeFetchesAMissedDeletion(t *testing.T) {
	var owner, late Deletions
	owner.Add("r", 5500)
	late.Ask = func(ctx context.Context, request []byte) [][]byte {
		response, _ := owner.Handle(ctx, request)
		return [][]byte{response}
	}
	late.Sync(t.Context(), "r")
	for issued, want := range map[int64]bool{4000: true, 5000: false, 5500: true, 5501: false} {
		if late.Revokes("r", issued) != want {
			t.Errorf("issued at %d: want revoked = %t", issued, want)
		}
	}
}

func TestRevocationsAreBounded(t *testing.T) {
	var r Revocations[int]
	for key := range MaxRevocations + 1 {
		r.Add(key, 1)
	}
	if r.Until(0) != 0 || r.Until(1) != 1 {
		t.Error("exactly the oldest must be dropped")
	}
}
