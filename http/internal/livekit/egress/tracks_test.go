package egress

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

var microphone, camera = livekit.TrackSID("a", "microphone"), livekit.TrackSID("a", "camera")

// roomWithTracks has the participant "ana", who publishes microphone and camera.
func roomWithTracks() room.Room {
	tracks := []room.Track{{ID: "microphone", Type: "audio"}, {ID: "camera", Type: "video"}}
	return room.Room{ID: "talk", Peers: []room.Peer{{ID: "a", Status: room.Connected, Identity: room.Identity{Subject: "ana"}, Tracks: tracks}}}
}

func TestCopiedTrackMayHaveEitherKind(t *testing.T) {
	for _, sid := range []string{microphone, camera} {
		r, err := readTrack(decoded(t, &lkpb.TrackEgressRequest{}, `{"track_id":"`+sid+`","file":{}}`))
		if err != nil {
			t.Fatal(err)
		}

		missing, err := r.findTracks(roomWithTracks())
		if err != nil || missing != "" || r.AudioOnly != (sid == microphone) || r.VideoOnly != (sid == camera) {
			t.Errorf("%s: %v, missing %q, only audio: %t, only video: %t", sid, err, missing, r.AudioOnly, r.VideoOnly)
		}
	}
}

func TestTrackCompositeTakesEachTrackByItsKind(t *testing.T) {
	for _, c := range []struct{ audio, video, taken, refusal string }{
		{audio: microphone, video: camera, taken: "[audio video]"},
		{audio: microphone, taken: "[audio]"},
		{video: camera, taken: "[video]"},
		{video: microphone, refusal: "video_track_id names a track of another kind"},
	} {
		r, err := readTrackComposite(&lkpb.TrackCompositeEgressRequest{AudioTrackId: c.audio, VideoTrackId: c.video})
		if err != nil {
			t.Fatal(err)
		}

		missing, err := r.findTracks(roomWithTracks())
		var taken []string
		for _, rule := range r.source.Rules {
			taken = append(taken, string(rule.Kind))
		}

		if c.refusal != "" && !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%+v: %v", c, err)
		}
		if c.refusal == "" && (err != nil || missing != "" || fmt.Sprint(taken) != c.taken) {
			t.Errorf("%+v: %v, takes %v, missing %q", c, err, taken, missing)
		}
	}
}

func TestPolicyRecordsAParticipantOnce(t *testing.T) {
	req := decoded(t, &lkpb.CreateRoomRequest{}, `{"name":"talk","egress":{"participant":{"file_outputs":[{}]}}}`)
	stored, err := proto.Marshal(req)
	if err != nil {
		t.Fatal(err)
	}
	p := policy{SID: "RM_1", Room: "talk", Request: stored}

	first, _ := p.missing(roomWithTracks(), nil)
	if len(first) != 1 {
		t.Fatalf("the room lacks %+v, want one egress", first)
	}

	running := record{Subject: first[0].subject, Outputs: map[string]output{"recording": {Stage: component.Active}}}
	if again, _ := p.missing(roomWithTracks(), []record{running}); len(again) > 0 {
		t.Errorf("beside the running egress, the room lacks %+v", again)
	}
}
