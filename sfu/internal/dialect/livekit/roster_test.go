package livekit

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/seed"
	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
)

// TestRoomCountsFollowTheUpdates compares them with what an SDK counts, also after moves.
func TestRoomCountsFollowTheUpdates(t *testing.T) {
	random, c := seed.Rand(t), newClient(t, everything())
	known, sids := map[string]*lkpb.ParticipantInfo{}, map[string]string{}
	for step := range 2000 {
		id := fmt.Sprint("p", random.IntN(6))
		state := func() dialect.EndpointInfo {
			e := other(id, "")
			permission := &lkpb.ParticipantPermission{CanPublish: true, Recorder: random.IntN(8) == 0}
			e.Metadata = lk.Profile{SID: sids[id], Connecting: random.IntN(3) == 0, Published: random.IntN(3) == 0, Permission: permission}.Encode()
			return e
		}
		switch action := random.IntN(12); {
		case sids[id] == "":
			sids[id] = lk.NewParticipantSID(id)
			c.room(&dialect.EndpointAdded{Endpoint: state()})
		case action == 0:
			sids[id] = lk.NewParticipantSID(id)
			fallthrough
		case action < 4:
			c.room(dialect.EndpointUpdated{Endpoint: state()})
		case action < 9:
			tracks := []*forward.Track{c.NewTrack(id, "a", "opus")}
			c.room(dialect.Publications{Endpoints: map[string][]*forward.Track{id: tracks[:action%2]}})
		case action < 11:
			delete(sids, id)
			c.Session.Client.Subscription(subscription.EndpointRemoved{Endpoint: id})
		default:
			c.moveRoster()
		}
		for _, r := range c.got {
			for _, p := range r.GetUpdate().GetParticipants() {
				if known[p.Sid] = p; p.State == lkpb.ParticipantInfo_DISCONNECTED {
					delete(known, p.Sid)
				}
			}
		}
		publishers, recording := 0, false
		for _, p := range known {
			if recording = recording || lk.Records(p); p.IsPublisher {
				publishers++
			}
		}
		room := c.call().roster.describeRoom()
		if c.got = nil; int(room.NumParticipants) != len(known)+1 || int(room.NumPublishers) != publishers || room.ActiveRecording != recording {
			t.Fatalf("step %d: %v, but the client has %v", step, room, known)
		}
	}
}

// moveRoster replaces the roster with what another node would read.
func (c *client) moveRoster() {
	r := &c.call().roster
	text, err := json.Marshal(r.save())
	if r.Others, r.Departed = map[string]*participant{}, nil; err != nil || json.Unmarshal(text, r) != nil {
		c.t.Fatalf("%s: %v", text, err)
	}
	r.restore()
}

func TestRosterOfAnEarlierReleaseIsRead(t *testing.T) {
	const saved = `{"Others":{"ana":{"Endpoint":{"ID":"ana","Type":"webrtc","Identity":{},"Metadata":null},"SID":"PA_known","Tracks":null,"Role":{"Publishes":true,"Records":false}}},` +
		`"Departed":[{"SID":"PA_gone","Identity":"ben","At":"2026-01-01T00:00:00Z"}],"Recording":{"Active":false},"Version":7}`
	r := &newClient(t, everything()).call().roster
	if err := json.Unmarshal([]byte(saved), r); err != nil {
		t.Fatal(err)
	}
	r.restore()
	if again, _ := json.Marshal(r.save()); string(again) != saved || r.describeRoom().NumPublishers != 1 {
		t.Errorf("%s, %v", again, r.describeRoom())
	}
}
