package livekit

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func TestUnsupportedRequestsNameTheirCause(t *testing.T) {
	const repeats = 300
	for request, feature := range map[string]string{
		`publish_data_track_request {pub_handle: 7}`: "data tracks",
		`store_data_blob_request {request_id: 7}`:    "data blobs",
		`get_data_blob_request {request_id: 7}`:      "data blobs",
		`add_track {type: DATA width: 7}`:            "tracks of the type DATA",
	} {
		var log strings.Builder
		c, want := newClient(t, everything()), "Fjord does not support "+feature
		c.Client().(*call).socket.log = slog.New(slog.NewTextHandler(&log, nil))
		for range repeats {
			c.say("%s", request)
			r := c.gets("request_response")[0].GetRequestResponse()
			id := r.RequestId + r.GetPublishDataTrack().GetPubHandle() + r.GetAddTrack().GetWidth()
			if r.Reason != lkpb.RequestResponse_UNSUPPORTED_TYPE || r.Message != want || id != 7 {
				t.Fatalf("%s: %v", request, r)
			}
		}
		if lines := strings.Count(log.String(), want); lines == 0 || lines == repeats {
			t.Errorf("%s is logged %d times", request, lines)
		}
	}
}

func TestHiddenPublisherLearnsTheCause(t *testing.T) {
	c := newClient(t, &lkpb.ParticipantPermission{CanPublish: true, Hidden: true})
	c.Client().(*call).self.Identity.Hidden = true
	c.say(`add_track {source: MICROPHONE}`)
	if r := c.gets("request_response")[0].GetRequestResponse(); !strings.Contains(r.Message, "hidden") {
		t.Errorf("got %v", r)
	}
}
