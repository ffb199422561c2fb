package hooks

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func summary(t *testing.T, records []eventlog.Record) string {
	t.Helper()
	var lines []string
	for _, r := range records {
		e := &lkpb.WebhookEvent{}
		if err := protojson.Unmarshal(r.Message, e); err != nil || !eventlog.IsVerbatim(r.Message) || e.Id != r.ID || e.Room.Name != "a b" {
			t.Errorf("%s: %v", r.Message, err)
		}
		p := e.Participant
		line := strings.NewReplacer("STANDARD", "", "UNKNOWN_REASON", "").Replace(fmt.Sprintln(e.Event, p.GetIdentity(), p.GetName(), p.GetKind(), p.GetDisconnectReason()))
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	return strings.Join(lines, ", ")
}

// Two nodes take turns, as the owners of a spanning room do.
func TestEachJoinIsReportedOnce(t *testing.T) {
	ana := room.Identity{Subject: "ana", Attributes: `{"livekitKind":"standard"}`}
	profile := func(name string) room.Event {
		return room.PeerMetadataUpdated{Peer: "p", Identity: ana, Metadata: livekit.Profile{SID: livekit.NewParticipantSID("p"), Name: name}.Encode()}
	}
	first, second, connected := profile("1"), profile("2"), room.PeerConnected{Peer: "p", Identity: ana}
	voice, camera := room.TrackAdded{Endpoint: room.Endpoint{Peer: "p"}}, room.TrackAdded{Endpoint: room.Endpoint{Component: "c"}}
	in := room.Room{ID: "r", Attributes: map[string]string{livekit.RoomAttribute: `{"name":"a b"}`}, Components: []room.Component{{ID: "c", Type: "rtsp"}}}
	nodes := [2]Translator{{URL: "u"}, {URL: "u"}}
	for i, step := range []struct {
		event room.Event
		want  string
	}{
		{room.RoomCreated{}, "room_started"},
		{connected, ""},
		{first, "participant_joined ana 1"},
		{voice, "track_published ana"},
		{first, ""},
		{second, "track_unpublished ana, participant_left ana 1 DUPLICATE_IDENTITY, participant_joined ana 2"},
		{room.TrackRemoved(voice), ""},
		{room.PeerDisconnected{Peer: "p", Identity: ana, Reason: room.Left}, "participant_left ana 2 CLIENT_INITIATED"},
		{connected, ""},
		{second, ""},
		{profile("3"), "participant_joined ana 3"},
		{camera, "participant_joined c INGRESS, track_published c"},
		{room.TrackRemoved(camera), "track_unpublished c, participant_left c INGRESS CLIENT_INITIATED"},
		{room.PeerConnected{Peer: "q"}, "participant_joined q"},
		{room.PeerCrashed{Peer: "q"}, "participant_left q STATE_MISMATCH"},
		{room.RoomDeleted{}, "participant_left ana 3 ROOM_DELETED, room_finished"},
	} {
		if got := summary(t, slices.Concat(nodes[0].Translate(step.event, in, i%2 == 0), nodes[1].Translate(step.event, in, i%2 == 1))); got != step.want {
			t.Errorf("step %d: %q, want %q", i, got, step.want)
		}
	}
}

func TestParticipantJoinsWhenItIsActive(t *testing.T) {
	ana := room.Identity{Subject: "ana", Attributes: `{"livekitKind":"standard"}`}
	voice, sid := room.TrackAdded{Endpoint: room.Endpoint{Peer: "p"}}, livekit.NewParticipantSID("p")
	profile := func(p livekit.Profile) room.Event {
		p.SID = cmp.Or(p.SID, sid)
		return room.PeerMetadataUpdated{Peer: "p", Identity: ana, Metadata: p.Encode()}
	}
	active, lost := profile(livekit.Profile{}), room.PeerDisconnected{Peer: "p", Identity: ana, Reason: room.ConnectionLost}
	for want, events := range map[string][]room.Event{
		"": {voice},
		"participant_joined ana, track_published ana":               {voice, active, active},
		"participant_joined ana":                                    {voice, room.TrackRemoved(voice), active},
		"participant_connection_aborted ana CONNECTION_TIMEOUT":     {voice, lost, active, room.PeerDeleted{Peer: "p"}},
		"participant_connection_aborted ana DUPLICATE_IDENTITY":     {profile(livekit.Profile{SID: livekit.NewParticipantSID("p"), Connecting: true})},
		"participant_joined ana, participant_left ana SIGNAL_CLOSE": {active, profile(livekit.Profile{Ended: lkpb.DisconnectReason_SIGNAL_CLOSE}), lost},
	} {
		node, in := Translator{URL: "u"}, room.Room{ID: "r", Attributes: map[string]string{livekit.RoomAttribute: `{"name":"a b"}`}}
		node.Translate(room.RoomCreated{}, in, false)
		var records []eventlog.Record
		for _, e := range append([]room.Event{room.PeerConnected{Peer: "p", Identity: ana}, profile(livekit.Profile{Connecting: true})}, events...) {
			records = append(records, node.Translate(e, in, true)...)
		}
		if got := summary(t, records); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestTrackEventsHaveTheWholeRoom(t *testing.T) {
	r := roster{id: "r", attributes: map[string]string{livekit.MetadataAttribute: "m"}, members: map[string]*member{}}
	r.follow(room.PeerConnected{Peer: "p"}, room.Room{})
	added := room.TrackAdded{Endpoint: room.Endpoint{Peer: "p"}}
	for _, e := range []room.Event{added, room.TrackRemoved(added)} {
		if n := r.follow(e, room.Room{})[0]; n.Track == nil || n.Room.Metadata != "m" || n.Room.NumParticipants != 1 {
			t.Error(n.WebhookEvent)
		}
	}
}

// The records are written out, because state files have them.
func TestCrashEndsWhatBeganBeforeIt(t *testing.T) {
	for continues, want := range map[bool]string{
		true:  "participant_left ana SERVER_SHUTDOWN",
		false: "participant_left dan SERVER_SHUTDOWN, participant_left ana SERVER_SHUTDOWN, room_finished",
	} {
		u := Unfinished{}
		for i, line := range []string{"joined ana", "joined ben", "joined cy", "joined dan", "left ben", "joined cy"} {
			event, name, _ := strings.Cut(line, " ")
			u.Add(eventlog.Record{Room: "r", At: int64(i), Detail: []byte("id of " + name), Message: fmt.Appendf(nil,
				`{"event":"participant_%s","room":{"name":"a b"},"participant":{"identity":%q},"id":"EV_%d","createdAt":"1"}`, event, name, i)})
		}
		if got := summary(t, u.Close("r", time.UnixMilli(4), continues, func(peer string) bool { return peer == "id of ana" })); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// meetingWebhooks are those of 100 participants that join, publish two tracks each, and leave.
func meetingWebhooks(metadata int) (count, size int) {
	translator := Translator{URL: "http://backend.example"}
	in := room.Room{ID: "r", Attributes: map[string]string{livekit.MetadataAttribute: strings.Repeat("x", metadata)}}
	events := []room.Event{room.RoomCreated{ID: "r"}}
	for i := range 100 {
		peer := room.Endpoint{Peer: fmt.Sprint("p", i)}
		events = append(events, room.PeerConnected{ID: "r", Peer: peer.Peer},
			room.TrackAdded{ID: "r", Endpoint: peer, Track: room.Track{ID: "a"}}, room.TrackAdded{ID: "r", Endpoint: peer, Track: room.Track{ID: "v"}})
	}

	for _, e := range append(events, room.RoomDeleted{ID: "r"}) {
		for _, r := range translator.Translate(e, in, true) {
			count, size = count+1, size+len(r.Message)
		}
	}
	return count, size
}

func TestMeetingWithTheLargestMetadataFitsIntoTheEventLog(t *testing.T) {
	const defaultLogSize = 256 << 20
	if count, size := meetingWebhooks(livekit.MaxRoomMetadata); count != 602 || size < 202*livekit.MaxRoomMetadata || size > defaultLogSize/2 {
		t.Errorf("%d webhooks have %d bytes", count, size)
	}
}

func BenchmarkWebhooksOfARoomOf100(b *testing.B) {
	for _, kib := range []int{0, 64, 512} {
		b.Run(fmt.Sprint(kib, "KiB"), func(b *testing.B) {
			size := 0
			for b.Loop() {
				_, size = meetingWebhooks(kib << 10)
			}
			b.ReportMetric(float64(size)/1e6, "MB")
		})
	}
}
