//go:build e2e

package components

import (
	"fmt"
	"net/http"
	"path/filepath"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
)

// The restarted server has the service account only from its sealed state.
func TestEgressToGoogleThroughACrash(t *testing.T) {
	t.Parallel()
	google := testkit.StartGoogleStorage(t)
	n := startLiveKit(t, "", "FJ_GCP_STORAGE_URL", google.URL, "FJ_GCP_TOKEN_URL", google.TokenURL)[0]
	n.twirp("RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK)
	gcp := fmt.Sprintf(`"gcp":{"bucket":%q,"credentials":%q}`, testkit.BucketName, google.Account)
	started := n.egress("StartRoomCompositeEgress", `{"roomName":"talk","audioOnly":true,"file":{"filepath":"talk.mp4",`+gcp+`}}`)

	n.publishWHIP("talk", n.person("talk").token, "black", numberedBeeps)
	n.awaitComposed("talk", 1, 2)
	n.Kill(t)
	n.restart()
	n.publishWHIP("talk", n.person("talk").token, "black", numberedBeeps)
	n.awaitComposed("talk", 2, 2)

	n.egress("StopEgress", `{"egressId":"`+started.ID+`"}`)
	n.awaitEgress(started.ID, hasStatus("COMPLETE"))
	m := avsync.Decode(t, filepath.Join(google.Download(t), "talk.mp4"))
	if len(m.Errors) > 0 || len(m.Audio) < 4*avsync.AudioRate || len(m.Beeps()) < 2 {
		t.Errorf("the file has %d samples, and beeps at %.1f: %q", len(m.Audio), m.Beeps(), m.Errors)
	}
}
