package livekit

import (
	"testing"

	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
	"github.com/fjord-media/fjord/sfu/internal/testpeer"
)

// connectedSession has streams, which need a DTLS handshake otherwise.
type connectedSession struct{ dialect.Session }

type streamingPolicy struct{ subscription.Policy }

func (s connectedSession) Subscriptions() subscription.Policy {
	return streamingPolicy{s.Session.Subscriptions()}
}

func (streamingPolicy) Streams(string) bool { return true }

func TestAStartedVideoIsActive(t *testing.T) {
	c, sid := newClient(t, everything()), lk.NewParticipantSID("ana")
	c.room(&dialect.EndpointAdded{Endpoint: other("ana", sid)})
	c.otherPublishes(c.NewTrack("ana", "v", "VP8"))
	c.say("answer {sdp: %q}", testpeer.Offer("first", "inactive opus", "recvonly VP8"))
	c.Session.Pass(announceDelay)
	c.gets("update update offer")

	signaling := c.Client().(*call)
	signaling.session = connectedSession{signaling.session}
	for range 2 {
		signaling.negotiation.startStreams()
	}
	c.gets("")
	c.Session.Pass(announceDelay)
	state := c.gets("stream_state_update")[0].GetStreamStateUpdate().StreamStates[0]
	if state.State != lkpb.StreamState_ACTIVE || state.ParticipantSid != sid || state.TrackSid != lk.TrackSID("ana", "v") {
		t.Error(state)
	}
}

func TestSyncStateEnablesOnlyForAnSDKThatListsDisabledTracks(t *testing.T) {
	for _, lists := range []bool{false, true} {
		c := newClient(t, everything())
		c.Client().(*call).features.ListsDisabled = lists
		c.room(&dialect.EndpointAdded{Endpoint: other("ana", lk.NewParticipantSID("ana"))})
		c.otherPublishes(c.NewTrack("ana", "a", "opus"))
		paused := func() (last bool) {
			for _, change := range c.Session.Applied {
				if p, ok := change.(subscription.Pause); ok {
					last = p.Paused
				}
			}
			return last
		}
		if c.say("sync_state {track_sids_disabled: %q}", lk.TrackSID("ana", "a")); !paused() {
			t.Error("a listed track is not disabled")
		}
		if c.say("sync_state {}"); paused() == lists {
			t.Errorf("the SDK lists disabled tracks: %t; the track is paused: %t", lists, paused())
		}
	}
}
