//go:build e2e

package netns

import (
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/call"
)

// A node that announces its media on loopback
// gives peers on other machines no video. The recipes' tests
// depend on call.Try seeing that.
func TestCallNeedsAnAddressForMedia(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	server, people := lab.AddHost("192.0.2.1/24"), lab.AddHost("192.0.2.9/24")
	env := map[string]string{"FJ_IP": "0.0.0.0", "FJ_HOST": "192.0.2.1:8080", "FJ_WEBRTC_TURN_IP": "127.0.0.1"}
	f := testkit.StartFjord(t, testkit.FjordOptions{Host: server, IP: server.Addr(), Env: env}).WaitUp(t)
	if address, err := call.Try(people, f.API, testkit.Token, call.Limit); err == nil {
		t.Errorf("a call at %s works although media are announced on loopback", address)
	} else {
		t.Log(err)
	}
	f.Stop(t)
	delete(env, "FJ_WEBRTC_TURN_IP")
	f = testkit.StartFjord(t, testkit.FjordOptions{Host: server, IP: server.Addr(), Env: env}).WaitUp(t)
	call.Flows(t, people, f.API, testkit.Token)
}
