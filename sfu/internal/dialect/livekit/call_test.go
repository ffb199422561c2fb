package livekit

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/prototext"

	"github.com/fjord-media/fjord/internal/testkit/saved"
	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
	"github.com/fjord-media/fjord/sfu/internal/testpeer"
)

func TestAnUpdatePrecedesItsOffer(t *testing.T) {
	c, sid := newClient(t, everything()), lk.NewParticipantSID("ana")
	c.room(&dialect.EndpointAdded{Endpoint: other("ana", sid)})
	audio, track := c.NewTrack("ana", "a", "opus"), lk.TrackSID("ana", "a")
	c.otherPublishes(audio)
	if offer := c.gets("update update offer")[2].GetOffer(); testpeer.Attribute(offer.Sdp, "msid") != sid+"|"+track+" "+track || offer.MidToTrackId["1"] != track {
		t.Errorf("the offer does not name the track: %v", offer)
	}
	c.otherPublishes(audio, c.NewTrack("ana", "v", "H264"))
	c.gets("update")
	c.answer("first")
	c.gets("offer")
	c.say("answer {sdp: %q}", testpeer.Offer("first", "inactive opus", "recvonly opus", "recvonly VP8"))
	got := c.gets("subscription_response offer")
	if got[0].GetSubscriptionResponse().Err != lkpb.SubscriptionError_SE_CODEC_UNSUPPORTED || len(got[1].GetOffer().MidToTrackId) != 1 {
		t.Errorf("the client keeps a track that it cannot decode: %v", got)
	}
	c.say("answer {sdp: %q}", testpeer.Offer("first", "inactive opus", "recvonly opus", "inactive VP8"))
	c.gets("")
}

func TestResumeSendsTheWholeState(t *testing.T) {
	c := newClient(t, everything())
	for _, id := range []string{"ana", "ben"} {
		c.room(&dialect.EndpointAdded{Endpoint: other(id, lk.NewParticipantSID(id))})
	}
	c.room(dialect.EndpointUpdated{Endpoint: other("ben", lk.NewParticipantSID("ben"))})
	if old := c.gets("update update update update")[2].GetUpdate().Participants[0]; old.State != lkpb.ParticipantInfo_DISCONNECTED {
		t.Errorf("the replaced participant stays: %v", old)
	}
	before := c.Session.Connection().Offerer().Local().Fragment
	c.socket.Attach(nil)
	c.Session.Client.Subscription(subscription.EndpointRemoved{Endpoint: "ana", Reason: "connection_lost"})
	c.connect(true)
	got, states := c.gets("reconnect update room_update speakers_changed offer"), ""
	for _, p := range got[1].GetUpdate().Participants {
		states += fmt.Sprint(p.Identity, " ", p.State, ";")
	}
	if list := got[1].GetUpdate().Participants; list[len(list)-1].DisconnectReason != lkpb.DisconnectReason_CONNECTION_TIMEOUT {
		t.Errorf("the departure has lost its reason: %v", list)
	}
	if states != "ben ACTIVE;self JOINED;ana DISCONNECTED;" || testpeer.Attribute(got[4].GetOffer().Sdp, "ice-ufrag") == before {
		t.Errorf("participants %s, offer %v", states, got[4])
	}
}

func TestFailuresEndTheSessionVisibly(t *testing.T) {
	for want, causes := range map[lkpb.LeaveRequest_Action][]func(*client){
		lkpb.LeaveRequest_RECONNECT: {
			func(c *client) { c.hello.Profile.SID = "PA_other"; c.connect(true) },
			func(c *client) { c.sent++; c.say("ping: 1") },
			func(c *client) { c.room(dialect.PacketsLost{}) },
			func(c *client) { c.connect(true); c.Session.Pass(negotiationLimit) },
		},
		lkpb.LeaveRequest_DISCONNECT: {
			func(c *client) { c.frame([]byte{2, 9, 255}) },
			func(c *client) { c.say(`offer {sdp: "x"}`) },
			func(c *client) { c.Session.Join.Profile.Data.Receive(reliableLabel, []byte{255}) },
		},
	} {
		for i, cause := range causes {
			c := newClient(t, everything())
			cause(c)
			c.Run()
			if leave := c.got[len(c.got)-1].GetLeave(); leave == nil || leave.Action != want || !c.Session.Ended || c.socket.Resumable() ||
				lk.DisconnectReason(c.LeaveReason) != leave.Reason {
				t.Errorf("cause %d of %v: got %v", i, want, c.got)
			}
		}
	}
}

func TestOnlyASilentPublisherIsLost(t *testing.T) {
	c := newClient(t, everything())
	expect := func(silence time.Duration, want lkpb.ConnectionQuality) {
		t.Helper()
		if got := c.Client().(*call).quality.rateOwn(silence).Quality; got != want {
			t.Errorf("after %v: %v, want %v", silence, got, want)
		}
	}
	expect(time.Minute, lkpb.ConnectionQuality_EXCELLENT)
	c.say(`add_track {cid: "muted" source: MICROPHONE muted: true}`)
	expect(time.Minute, lkpb.ConnectionQuality_EXCELLENT)
	c.say(`add_track {cid: "camera" type: VIDEO source: CAMERA}`)
	expect(qualityPeriod-1, lkpb.ConnectionQuality_EXCELLENT)
	expect(qualityPeriod, lkpb.ConnectionQuality_LOST)
}

func TestDependentParticipantsAreNotCounted(t *testing.T) {
	c := newClient(t, everything())
	for id, attributes := range map[string]dialect.Identity{
		"ana": {}, "bot": {Attributes: `{"fjordAuxiliary":true}`}, "agent": {Attributes: `{"livekitKind":"agent"}`},
	} {
		c.room(&dialect.EndpointAdded{Endpoint: dialect.EndpointInfo{ID: id, Type: "webrtc", Identity: attributes}})
	}
	if n := c.Client().(*call).roster.describeRoom().NumParticipants; n != 2 {
		t.Errorf("%d participants, want the client and ana", n)
	}
}

func TestGrants(t *testing.T) {
	c := newClient(t, &lkpb.ParticipantPermission{CanPublish: true, CanPublishSources: []lkpb.TrackSource{lkpb.TrackSource_SCREEN_SHARE_AUDIO}})
	for _, refused := range []string{
		`add_track {source: MICROPHONE}`, `add_track {}`, `add_track {type: VIDEO source: SCREEN_SHARE}`,
		`add_track {type: VIDEO source: SCREEN_SHARE_AUDIO}`, `update_metadata {name: "x"}`,
	} {
		c.say("%s", refused)
		if r := c.gets("request_response")[0].GetRequestResponse(); r.Reason != lkpb.RequestResponse_NOT_ALLOWED {
			t.Errorf("%s: %v", refused, r)
		}
	}
	c.offer("a", "sendonly opus", "sendonly opus", "sendonly opus") // two are those of the refused tracks
	if c.gets("answer"); len(c.Session.Published) != 0 {
		t.Fatal("an m-line without add_track is published")
	}
	c.say(`add_track {source: SCREEN_SHARE_AUDIO}`)
	if c.gets("track_published update"); len(c.Session.Published) != 1 {
		t.Fatal("an add_track that follows its offer is not published")
	}
	command := lk.Command{Update: &lkpb.UpdateParticipantRequest{Name: "x"}}.Encode()
	c.room(dialect.Packet{From: "ana", Control: true, Payload: command})
	c.gets("")
	c.room(dialect.PermissionsChanged{})
	if c.gets("track_unpublished update"); len(c.Session.Published) != 0 {
		t.Error("the track outlasts its permission")
	}
}

// Firefox's m-lines do not name their tracks.
func TestRefusedTrackKeepsItsMLine(t *testing.T) {
	for order, want := range map[string]string{
		"refused offer1 allowed offer2": "1",
		"offer1 refused allowed offer2": "1",
		"refused allowed offer1 offer2": "1",
		"refused allowed offer2":        "1",
		"allowed refused offer2":        "0",
		"refused wait allowed offer1":   "0",
		// The first m-line is still open while two more tracks wait for their offer.
		"refused offer1 refused allowed offer3": "2",
	} {
		c := newClient(t, &lkpb.ParticipantPermission{CanPublish: true, CanPublishSources: []lkpb.TrackSource{lkpb.TrackSource_SCREEN_SHARE}})
		p := &c.Session.Client.(*call).publications
		for step := range strings.FieldsSeq(order) {
			switch step {
			case "refused":
				c.say(`add_track {cid: "camera" type: VIDEO source: CAMERA}`)
			case "allowed":
				c.say(`add_track {cid: "screen" type: VIDEO source: SCREEN_SHARE}`)
			case "wait":
				p.Unwanted[0].Requested = time.Now().Add(-2 * offerWait)
			default:
				c.offer("a", slices.Repeat([]string{"sendonly VP8"}, int(step[len("offer")]-'0'))...)
			}
			c.Run()
		}
		if got := p.Tracks[0].Info.Mid; got != want || len(c.Session.Published) != 1 {
			t.Errorf("%s: the screen has m-line %q, want %q; %d tracks are published", order, got, want, len(c.Session.Published))
		}
	}
}

func TestTracksAreMatchedWithMLines(t *testing.T) {
	track := func(cid, mid string, missed int) *publication {
		return &publication{CID: cid, Info: &lkpb.TrackInfo{Mid: mid}, Missed: missed}
	}
	var lines []jsep.Line
	for mid, id := range []string{"x", "reuses", "withdrawn", "firefox", "named"} {
		lines = append(lines, jsep.Line{Mid: strconv.Itoa(mid), Kind: "audio", Track: id})
	}
	tracks := []*publication{track("stays", "0", 0), track("ends", "1", 0), track("cancelled", "", 1), track("named", "", 0), track("unnamed", "", 0), track("reuses", "", 0)}
	got := map[string]string{}
	for mid, p := range assign(lines, tracks, []string{"2"}) {
		got[mid] = p.CID
	}
	if want := map[string]string{"0": "stays", "1": "reuses", "3": "unnamed", "4": "named"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestLayers(t *testing.T) {
	for rids, want := range map[string]string{"q": "map[q:h]", "qh": "map[h:h q:l]", "fhq": "map[f:h h:m q:l]"} {
		if got := fmt.Sprint(variantsOf(jsep.Line{RIDs: strings.Split(rids, "")})); got != want {
			t.Errorf("%s: %s", rids, got)
		}
	}
	for quality, want := range []string{"l", "h", "h"} {
		if got := targetOf(&lkpb.UpdateTrackSettings{Quality: lkpb.VideoQuality(quality)}, []string{"l", "h"}); got.RID != want {
			t.Errorf("quality %d of two layers: %v", quality, got)
		}
	}
}

func TestSendersOfData(t *testing.T) {
	const forged, may = `participant_identity: "ben" `, `identity: "ana" permission {can_publish_data: true}`
	for _, test := range [][3]string{
		{forged + `user {participant_identity: "ben"}`, may, "ana ana"},
		{forged + `chat_message {}`, may, "ana "},
		{forged + `stream_header {}`, may + " kind: AGENT", "ben "},
		{forged + `user {}`, may + " kind: AGENT", "ana ana"},
		{forged + `user {}`, `identity: "ana" permission {can_publish_data: true hidden: true}`, " "},
		{`user {}`, `permission {}`, "refused"},
		{`transcription {}`, may, "refused"},
		{`transcription {}`, `identity: "ana" permission {can_publish_data: true agent: true}`, "ana "},
		{`speaker {}`, may, "refused"},
	} {
		packet, sender, got := &lkpb.DataPacket{}, &lkpb.ParticipantInfo{}, "refused"
		if err := cmp.Or(prototext.Unmarshal([]byte(test[0]), packet), prototext.Unmarshal([]byte(test[1]), sender)); err != nil {
			t.Fatal(err)
		}
		if sign(packet, sender, true) == nil {
			got = packet.ParticipantIdentity + " " + packet.GetUser().GetParticipantIdentity()
		}
		if got != test[2] {
			t.Errorf("%q: got %q", test, got)
		}
	}
}

func TestACancelledMoveLosesNoRequest(t *testing.T) {
	c, snapshots := newClient(t, everything()), 0
	c.Session.Client.Mover().BeginMove(nil, func(*connection.Negotiation) { snapshots++ })
	c.connect(true)
	if offer := c.gets("leave reconnect update room_update speakers_changed offer")[5].GetOffer(); strings.Contains(offer.Sdp, "a=candidate") {
		t.Errorf("the client would connect to this node: %v", offer)
	}
	c.answer("second")
	c.say(`update_metadata {name: "Ana"}`)
	if c.gets(""); snapshots != 1 {
		t.Errorf("%d snapshots", snapshots)
	}
	c.Session.Client.Mover().CancelMove()
	if offer := c.gets("leave update request_response offer")[3].GetOffer(); !strings.Contains(offer.Sdp, "a=candidate") {
		t.Errorf("the client cannot connect to this node: %v", offer)
	}
}

// The client has lost its websocket, and with it perhaps the other node's candidates.
func TestAResumeDoesNotWaitLongForAMove(t *testing.T) {
	c := newClient(t, everything())
	c.Session.Client.Mover().BeginMove(nil, func(*connection.Negotiation) {})
	c.connect(true)
	c.gets("leave reconnect update room_update speakers_changed offer")
	c.answer("second")
	c.connect(true)
	c.Session.Pass(helloLimit - time.Millisecond)
	c.gets("")
	c.Session.Pass(time.Millisecond)
	if len(c.got) == 0 || c.got[0].GetReconnect() == nil {
		t.Errorf("the resume has no response: %v", c.got)
	}
}

func TestMoveForgetsNoField(t *testing.T) {
	type state struct {
		Features features
		Report   report
	}
	saved.Check[call, state](t, saved.As{
		"features": "Features", "self": "Report.Self", "roster": "Report.Roster", "publications": "Report.Publications", "reception": "Report.Reception",
		"negotiation": "Report.Negotiation", "speakers": "Report.Speakers", "data": "Report.Sequence", "socket": "Report.Handled Report.Continues",
		"captions": "Report.Transcripts",
	}, saved.Transient{"they belong to this node": "session move quality transports", "only a client that has joined moves": "first joined"})
}

func FuzzClient(f *testing.F) {
	offer := request(f, "offer {sdp: %q}", testpeer.Offer("a", "sendonly opus", "sendonly VP8"))
	f.Add(request(f, `add_track {type: VIDEO layers {} simulcast_codecs {}}`), offer, []byte{0x12, 0})
	f.Add(offer, request(f, `subscription_permission {track_permissions {}}`), []byte{})
	f.Add(request(f, `sync_state {subscription {subscribe: true participant_tracks {}}}`), request(f, `simulate {migration: true}`), []byte{0x7a, 0})
	f.Fuzz(func(t *testing.T, first, second, packet []byte) {
		c := newClient(t, everything())
		for _, r := range [][]byte{first, second, request(t, "ping: 1")} {
			c.Session.Join.Profile.Data.Receive(reliableLabel, packet)
			c.sent++
			c.frame(lk.EncodeRequest(c.sent, r))
		}
		if !slices.ContainsFunc(c.got, func(r *lkpb.SignalResponse) bool { return r.GetPong() != 0 || r.GetLeave() != nil }) {
			t.Errorf("the session neither responds nor has said why: %v", c.got)
		}
	})
}

func TestReliablePacketsAroundAResume(t *testing.T) {
	var s sequence
	now := time.Now()
	takes := func(numbers []uint32, want ...verdict) {
		t.Helper()
		for i, n := range numbers {
			if got := s.take(n, now); got != want[i] {
				t.Errorf("packet %d of %v: got %d, want %d", n, numbers, got, want[i])
			}
		}
	}
	takes([]uint32{1, 1, 3}, inOrder, repeated, afterGap)
	s.resumed(now)
	takes([]uint32{5, 6, 3, 4, 5, 6}, early, repeated, repeated, inOrder, inOrder, inOrder)
	s.restore(sequenceState{ResumedAt: now.Add(-time.Hour)})
	takes([]uint32{2, 4}, afterLoss, afterGap)

	c := newClient(t, everything())
	d := &c.Session.Client.(*call).data
	d.sequence.restore(sequenceState{Last: 1, ResumedAt: now})
	d.isNext(3)
	c.Run()
	c.Session.Pass(replayLimit)
	if c.Run(); !c.Session.Ended {
		t.Error("a replay that never comes is a silent loss")
	}
}

func TestOneConnectionIsAskedForMissingMLines(t *testing.T) {
	c := &client{Peer: testpeer.New(t), t: t, hello: lk.Hello{Profile: lk.Profile{SID: lk.NewParticipantSID(me)}, OneConnection: true}}
	c.socket, _ = New(c.Peer)
	c.connect(false)
	c.offer("a", "recvonly opus")
	c.room(&dialect.EndpointAdded{Endpoint: other("ana", lk.NewParticipantSID("ana"))})
	c.connect(true)
	c.got = nil
	audio := c.NewTrack("ana", "a", "opus")
	c.otherPublishes(audio)
	c.otherPublishes(audio, c.NewTrack("ana", "v", "VP8"))
	c.gets("update update") // a request must not cross the ICE restart
	c.offer("b", "recvonly opus")
	if more := c.gets("answer media_sections_requirement")[1].GetMediaSectionsRequirement(); more.NumAudios != 0 || more.NumVideos != 1 {
		t.Errorf("got %v, want one video", more)
	}
	c.offer("b", "recvonly opus")
	c.offer("b", "recvonly opus", "recvonly VP8")
	if sent := c.gets("answer answer")[1].GetAnswer().MidToTrackId; len(sent) != 2 {
		t.Errorf("the answer has the tracks %v", sent)
	}
}

func TestRustSDKGetsNoRequestRightAfterAnAnswer(t *testing.T) {
	c := &client{Peer: testpeer.New(t), t: t, hello: lk.Hello{Profile: lk.Profile{SID: lk.NewParticipantSID(me)}, OneConnection: true}}
	c.socket, _ = New(c.Peer)
	c.connect(false)
	c.Client().(*call).features.Rust = true
	c.room(&dialect.EndpointAdded{Endpoint: other("ana", lk.NewParticipantSID("ana"))})
	c.offer("a", "recvonly opus")
	c.got = nil
	c.otherPublishes(c.NewTrack("ana", "v", "VP8"))
	c.Session.Pass(requestPause - 1)
	c.gets("update")
	c.Session.Pass(1)
	c.gets("media_sections_requirement")
}
