package rest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestUnreadAnswersCostLittle: clients that ask for whatever needs no token, and take
// none of it, cost the node little memory.
func TestUnreadAnswersCostLittle(t *testing.T) {
	const connections, streams, mostKB = 3, 100, 100 << 10
	metrics := testkit.FreePorts(t, 1)[0]
	f := testkit.StartFjord(t, testkit.FjordOptions{Env: map[string]string{
		"FJ_WEBRTC_USED": "false", "FJ_METRICS_PORT": fmt.Sprint(metrics),
	}}).WaitUp(t)
	api := strings.TrimPrefix(f.API, "http://")
	for _, from := range []struct{ address, path string }{
		{api, "/docs/swagger-ui-bundle.js"}, {api, "/openapi.json"}, {api, "/call"}, {api, "/nowhere"},
		{fmt.Sprint("127.0.0.1:", metrics), "/metrics"},
	} {
		before := residentKB(t, f.Pid)
		for range connections {
			d := testkit.DialDeafStreams(t, from.address)
			if d.Most != streams {
				t.Errorf("%d streams at once on one connection, want %d", d.Most, streams)
			}
			if err := d.Get(from.path, streams); err != nil {
				t.Error(err)
			}
		}
		after := residentKB(t, f.Pid)
		t.Logf("%s: %d KB, then %d KB", from.path, before, after)
		if after-before > mostKB {
			t.Errorf("%d answers to GET %s that nobody takes need %d KB, want at most %d", connections*streams, from.path, after-before, mostKB)
		}
	}
}
