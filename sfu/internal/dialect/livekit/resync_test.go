package livekit

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
	"github.com/fjord-media/fjord/sfu/internal/testpeer"
	"github.com/fjord-media/fjord/sfu/transport"
)

// last returns the newest response for which get returns a value, and forgets all responses.
func last[T comparable](c *client, get func(*lkpb.SignalResponse) T) (found T) {
	var none T
	for _, r := range c.got {
		if get(r) != none {
			found = get(r)
		}
	}
	c.got = nil
	return found
}

// speaks adds a participant with a microphone.
func (c *client) speaks(id string) *forward.Track {
	c.room(&dialect.EndpointAdded{Endpoint: other(id, lk.NewParticipantSID(id))})
	track := c.NewTrack(id, id, "opus")
	c.otherPublishes(track)
	return track
}

func (c *client) otherLeaves(track *forward.Track) {
	c.Session.Subscriptions().Apply(subscription.Left{Endpoint: track.Owner(), Tracks: []*forward.Track{track}})
	c.Run()
}

func TestAnMLineIsReusedOnlyAfterTheAnswerThatMakesItInactive(t *testing.T) {
	for _, lost := range []bool{false, true} {
		c := newClient(t, everything())
		ana := c.speaks("ana")
		c.answer("first")
		c.otherLeaves(ana)
		if offer := last(c, (*lkpb.SignalResponse).GetOffer); !strings.Contains(offer.Sdp, "a=recvonly") || strings.Contains(offer.Sdp, "a=inactive") {
			t.Errorf("Pion would stop the free m-line: %s", offer.Sdp)
		}
		if !lost {
			c.answer("first")
		}
		c.speaks("ben")
		c.connect(true)
		mid := map[bool]string{false: "1", true: "2"}[lost]
		if sent := last(c, (*lkpb.SignalResponse).GetOffer).MidToTrackId; len(sent) != 1 || sent[mid] != lk.TrackSID("ben", "ben") {
			t.Errorf("the offer is lost: %t; the tracks are %v, want ben's at %s", lost, sent, mid)
		}
	}
}

func TestOneConnectionConfirmsAnAnswerWithItsNextOffer(t *testing.T) {
	for _, lost := range []bool{false, true} {
		c := &client{Peer: testpeer.New(t), t: t, hello: lk.Hello{Profile: lk.Profile{SID: lk.NewParticipantSID(me)}, OneConnection: true}}
		c.socket, _ = New(c.Peer)
		c.connect(false)
		ana := c.speaks("ana")
		c.offer("a", "recvonly opus")
		c.otherLeaves(ana)
		c.offer("a", "recvonly opus")
		if lost {
			c.connect(true)
		}
		c.offer("b", "recvonly opus")
		c.speaks("ben")
		if more := last(c, (*lkpb.SignalResponse).GetMediaSectionsRequirement); (more.NumAudios == 1) != lost {
			t.Errorf("the answer is lost: %t; the server asks for %v", lost, more)
		}
	}
}

func TestTheGoSDKPublishesOnAnMLineOnWhichItReceives(t *testing.T) {
	c := &client{Peer: testpeer.New(t), t: t, info: &lkpb.ClientInfo{Sdk: lkpb.ClientInfo_GO}, hello: lk.Hello{Profile: lk.Profile{SID: lk.NewParticipantSID(me)}, Permission: everything(), OneConnection: true}}
	c.socket, _ = New(c.Peer)
	c.connect(false)
	c.room(dialect.PermissionsChanged{Permissions: lk.Permissions(everything())})
	c.speaks("ana")
	c.offer("a", "recvonly opus")
	c.say(`add_track {cid: "mic" source: MICROPHONE}`)
	c.offer("a", "sendrecv opus")
	answer := last(c, (*lkpb.SignalResponse).GetAnswer)
	if !strings.Contains(answer.Sdp, "a=sendrecv") || answer.MidToTrackId["0"] != lk.TrackSID("ana", "ana") || len(c.Session.Published) != 1 {
		t.Errorf("the published tracks are %v, and the answer is %v", c.Session.Published, answer)
	}
	c.speaks("ben")
	c.offer("a", "sendrecv opus", "recvonly opus")
	if sent := last(c, (*lkpb.SignalResponse).GetAnswer).MidToTrackId; len(sent) != 2 || c.Client().Negotiating() {
		t.Errorf("the answer has the tracks %v; the server still waits for an offer: %t", sent, c.Client().Negotiating())
	}
}

func TestCandidatesFollowAnICERestartInAnOffer(t *testing.T) {
	const elsewhere = "candidate:1 1 udp 1 192.0.2.7 50000 typ host"
	for _, moves := range []bool{false, true} {
		c := newClient(t, everything())
		c.speaks("ana")
		if moves {
			c.Session.Client.Mover().BeginMove(nil, func(*connection.Negotiation) {})
		}
		c.connect(true)
		restart := last(c, (*lkpb.SignalResponse).GetOffer)
		c.answer("second")
		want := c.Session.Connection().Offerer().Local().Candidate
		if moves {
			c.gets("")
			c.Session.Client.Mover().AnswerMove(transport.Local{Candidate: elsewhere})
			want = elsewhere
		}
		next := c.gets("offer")[0].GetOffer()
		for _, name := range []string{"ice-ufrag", "ice-pwd", "msid", "ssrc"} {
			if testpeer.Attribute(next.Sdp, name) != testpeer.Attribute(restart.Sdp, name) {
				t.Errorf("the second offer changes %s", name)
			}
		}
		if strings.Contains(restart.Sdp, "a=candidate") || !strings.Contains(next.Sdp, "a="+want) || next.Id != restart.Id+1 {
			t.Errorf("the client moves: %t; offers:\n%v\n%v", moves, restart, next)
		}
	}
}

func TestNewStreamsWaitForThePathOfAResume(t *testing.T) {
	c := newClient(t, everything())
	c.speaks("ana")
	c.connect(true)
	c.Session.Applied = nil
	c.answer("second")
	c.answer("second")
	starts := func() bool { return slices.Contains(c.Session.Applied, subscription.Change(subscription.Applied{})) }
	if c.Session.Pass(pathWait - 1); starts() {
		t.Error("streams start without a path")
	}
	if c.Session.Pass(1); !starts() {
		t.Error("streams never start on the previous path")
	}
}

func TestSyncStateUnsubscribesOnlyFromTracksThatHadArrived(t *testing.T) {
	for _, test := range []struct{ arrived, pion, want bool }{{true, false, true}, {false, false, false}, {true, true, false}} {
		c := newClient(t, everything())
		signaling := c.Client().(*call)
		c.speaks("ana")
		if signaling.features.Pion = test.pion; test.arrived {
			signaling.session = connectedSession{signaling.session}
		}
		c.connect(true)
		c.say("sync_state {subscription {track_sids: %q}}", lk.TrackSID("ana", "ana"))
		if wanted, named := signaling.reception.Selection.Tracks["ana"]; wanted || named != test.want {
			t.Errorf("%+v: the selection is %v", test, signaling.reception.Selection)
		}
	}
}

// publishes returns the sid of a new microphone.
func (c *client) publishes() string {
	c.say(`add_track {cid: "mic" source: MICROPHONE}`)
	sid := last(c, (*lkpb.SignalResponse).GetTrackPublished).Track.Sid
	c.offer("a", "sendonly opus")
	c.got = nil
	return sid
}

func TestSyncStateRepairsTheClientsOwnTracks(t *testing.T) {
	c := newClient(t, everything())
	sid := c.publishes()
	listed := fmt.Sprintf("sync_state {publish_tracks {track {sid: %q source: MICROPHONE}}}", sid)
	c.say("%s", listed)
	c.gets("")
	c.say("sync_state {}")
	c.gets("track_published")

	c.room(dialect.PermissionsChanged{})
	c.got = nil
	c.say("%s", listed)
	if got := c.gets("track_unpublished")[0].GetTrackUnpublished(); got.TrackSid != sid {
		t.Error(got)
	}

	c = newClient(t, everything())
	c.say("%s", listed)
	if leave := c.gets("leave")[0].GetLeave(); leave.Action != lkpb.LeaveRequest_RECONNECT {
		t.Errorf("a client with an unknown track gets %v", leave)
	}
}

func TestTheBackendsMuteIsRepeatedUntilTheClientResponds(t *testing.T) {
	c := newClient(t, everything())
	sid := c.publishes()
	c.room(dialect.Packet{Control: true, Payload: lk.Command{Mute: &lkpb.MuteTrackRequest{Sid: sid, Muted: true}}.Encode()})
	for _, responded := range []bool{false, false, true} {
		if responded {
			c.say("mute {sid: %q muted: true}", sid)
		}
		c.got = nil
		c.connect(true)
		if last(c, (*lkpb.SignalResponse).GetMute).GetMuted() == responded {
			t.Errorf("the client has responded: %t", responded)
		}
	}
}

func TestARecentTrackSubscribedIsRepeated(t *testing.T) {
	for age, want := range map[time.Duration]bool{time.Second: true, 2 * lossWindow: false} {
		c := newClient(t, everything())
		track := c.Client().(*call).publications.find(c.publishes())
		track.Subscribed, track.SubscribedAt = true, time.Now().Add(-age)
		if c.connect(true); track.Subscribed == want {
			t.Errorf("after %v, the response is due again: %t", age, !track.Subscribed)
		}
	}
}

func TestAResumeRepeatsOnlyTheLastDepartureOfAnIdentity(t *testing.T) {
	c := newClient(t, everything())
	c.room(&dialect.EndpointAdded{Endpoint: other("ana", lk.NewParticipantSID("ana"))})
	c.room(dialect.EndpointUpdated{Endpoint: other("ana", lk.NewParticipantSID("ana"))})
	c.Session.Client.Subscription(subscription.EndpointRemoved{Endpoint: "ana"})
	c.connect(true)
	if list := last(c, (*lkpb.SignalResponse).GetUpdate).Participants; len(list) != 2 || list[1].DisconnectReason != lkpb.DisconnectReason_CLIENT_INITIATED {
		t.Error(list)
	}
}

func TestQualityOfOtherPublishers(t *testing.T) {
	c := newClient(t, everything())
	c.speaks("ana")
	c.room(&dialect.EndpointAdded{Endpoint: dialect.EndpointInfo{ID: "camera", Type: "rtsp"}})
	c.otherPublishes(c.NewTrack("camera", "v", "H264"))
	c.answer("first")
	c.answer("first")
	ratings := func() (list []string) {
		c.got = nil
		c.Client().(*call).quality.update()
		for _, u := range last(c, (*lkpb.SignalResponse).GetConnectionQuality).GetUpdates() {
			if names := c.Client().(*call).roster.namesOf([]string{u.ParticipantSid}); names != nil {
				list = append(list, names[0]+" "+u.Quality.String())
			}
		}
		return list
	}
	for i, want := range [][]string{{"ana EXCELLENT"}, nil, {"ana LOST"}} {
		if got := ratings(); !slices.Equal(got, want) {
			t.Errorf("rating %d: %v, want %v", i, got, want)
		}
		c.Session.Subscriptions().Apply(subscription.Absent{Endpoint: "ana"})
	}
}
