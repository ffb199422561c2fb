package egress

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
	"github.com/fjord-media/fjord/internal/wire/livekit"
)

func TestEachTrackGetsItsOwnPath(t *testing.T) {
	for path, want := range map[string]string{
		"": "", "a/": "a/", "{track_id}.x": "{track_id}.x", "a": "a-{track_id}", " a.b.mp4 ": "a-{track_id}.b.mp4",
		"./a.ogg": "./a-{track_id}.ogg", "../a": "../a-{track_id}",
	} {
		if got := withTrackID(path); got != want {
			t.Errorf("%q gives %q, want %q", path, got, want)
		}
	}
}

func TestWhenASubjectNeedsAnotherEgress(t *testing.T) {
	const before, joined, after = 1, 2, 3
	for name, c := range map[string]struct {
		output
		stopped int64
		covers  bool
	}{
		"runs":                    {output{Stage: component.Active}, 0, true},
		"has lost its node":       {output{Stage: component.Active, Component: "c", Missing: after}, 0, true},
		"has never started":       {output{Stage: component.Starting, Missing: after}, 0, false},
		"ends with its source":    {output{Stage: component.Ending, Left: after}, 0, false},
		"had no media":            {output{Stage: component.Ended, Left: after, Error: "no media", NoMedia: true}, 0, false},
		"has failed":              {output{Stage: component.Ended, Left: after, Error: "full"}, 0, true},
		"failed before the join":  {output{Stage: component.Ended, Left: before, Error: "full"}, 0, false},
		"was stopped":             {output{Stage: component.Ended}, after, true},
		"stopped before the join": {output{Stage: component.Ended}, before, false},
	} {
		r := newRecord(room.ComponentRecording).with(room.ComponentRecording, c.output)
		if r.Stopped = c.stopped; r.covers(time.Unix(0, joined)) != c.covers {
			t.Errorf("an egress that %s: want %t", name, c.covers)
		}
	}
}

func TestEndedPolicyLosesItsKeysAndExpires(t *testing.T) {
	live, ended := policy{Request: []byte("keys"), Seen: 2}, policy{Seen: 1}
	for _, p := range []policy{live.Merged(ended), ended.Merged(live)} {
		if p.Request != nil || p.Seen != 2 {
			t.Errorf("%+v", p)
		}
	}

	soon, later := time.Unix(0, 0).Add(2*retention), time.Unix(0, 0).Add(2*policyLife)
	if live.Merged(live).Request == nil || live.Expired(soon) || !live.Expired(later) || !ended.Expired(soon) || ended.Expired(time.Unix(1, 0)) {
		t.Error("a policy is kept for the wrong time")
	}
}

func TestOnlyThePolicyOfAnEndedRoomIsErased(t *testing.T) {
	l := newAPILab(t)
	e := enforcer{Tracker: l.tracker, rooms: onlyRoom{}}

	for p, stays := range map[*policy]bool{
		{SID: livekit.Room("talk", nil).Sid, Room: "talk"}: true, {SID: "RM_earlier", Room: "talk"}: false, {SID: "RM_gone", Room: "gone"}: false,
	} {
		p.Request, p.Seen = []byte("keys"), time.Now().UnixNano()
		e.policies.records.Put(*p)
		e.forget(t.Context(), *p)
		if stored := e.policies.records.Local(sharedrecord.Selection{ID: p.SID})[0]; (stored.Request != nil) != stays {
			t.Errorf("%+v", stored)
		}
	}
}

func TestSimultaneousStartsAreBounded(t *testing.T) {
	ps := newAPILab(t).tracker.policies
	for i := range maxStarting + 1 {
		if ps.begin(fmt.Sprint(i)) != (i < maxStarting) {
			t.Fatal(i)
		}
	}
}

// Without its record, the room would record the participant again.
func TestStoppedEgressIsKeptWhileItsSourceStays(t *testing.T) {
	e := enforcer{Tracker: newAPILab(t).tracker, group: run.NewGroup(t.Context(), "test", slog.Default())}
	defer func() { _ = e.group.StopAndWait(t.Context()) }()

	ended := time.Now().Add(-retention + time.Hour).UnixNano()
	stopped := record{Egress: "EG_1", Room: "talk", Subject: "ana", Stopped: ended, Outputs: map[string]output{"recording": {Stage: component.Ended, Updated: ended}}}
	e.records.Put(stopped)
	e.confirm(policy{SID: "RM_1", Room: "talk", Request: []byte("keys")}, []record{stopped})

	kept := stopped.Merged(e.records.Local(sharedrecord.Selection{ID: "EG_1"})[0])
	soon, later := time.Now().Add(2*time.Hour), time.Now().Add(retention+time.Hour)
	if !stopped.Expired(soon) || kept.Expired(soon) || !kept.Expired(later) {
		t.Errorf("%+v", kept)
	}
}
