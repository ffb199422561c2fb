//go:build e2e

package mixed

import (
	"net/http"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// The bucket hangs while one recording is uploaded and another runs.
func TestQuickRestartLeavesUploadsToTheNextStart(t *testing.T) {
	l := startRestartLab(t, t.TempDir(), "standalone", map[string]string{
		"FJ_COMPONENTS_USED": "recording", "FJ_FFMPEG": "off", "FJ_S3_ENDPOINT": "http://" + slowServiceAddress,
		"FJ_S3_BUCKET": "media", "FJ_S3_REGION": "us-east-1", "FJ_S3_ACCESS_KEY_ID": "id", "FJ_S3_SECRET_ACCESS_KEY": "secret",
	})
	bucket := l.startSlowService()
	l.n.MustPostRoom(t, `{"roomId":"r"}`)
	listener := l.call(func(string) spanlab.Account { return l.n.AddPeer("r") })
	record := func(prefix string) (path string) {
		var added struct{ ID string }
		l.n.Request(http.MethodPost, "/room/r/component", `{"type":"recording","options":{"meetingFile":true,"audioOnly":true,"pathPrefix":"`+prefix+`"}}`, &added)
		time.Sleep(2 * time.Second) // the length of the recording
		return "/room/r/component/" + added.ID
	}
	bucket.setDelay(time.Hour)
	l.n.Request(http.MethodDelete, record("ended"), "", nil)
	running := record("running")

	began := time.Now()
	l.terminate()
	if took := time.Since(began); took >= store.FlushIdle {
		t.Errorf("the stop has waited %s, as one without the setting does", took)
	}
	bucket.setDelay(0)
	l.start()
	testkit.Deadline(t, restartLimit, "the client returns", func() bool { return listener.History().Joins == 2 })
	listener.Sees("a")
	l.n.Request(http.MethodDelete, running, "", nil)
	for _, prefix := range []string{"/ended/", "/running/"} {
		testkit.Within(t, time.Minute, "the bucket has files in "+prefix, func() bool { return bucket.count(prefix) > 0 })
	}
}
