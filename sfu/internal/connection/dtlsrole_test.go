package connection_test

import (
	"regexp"
	"testing"

	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/testpeer"
)

func TestDTLSRoleOfARejoin(t *testing.T) {
	const libWebRTC, firefox = "o=- 1 2 IN IP4 127.0.0.1", "o=mozilla 1 0 IN IP4 0.0.0.0"
	for _, want := range []struct {
		origin string
		hasGCM bool
		setup  string
	}{{libWebRTC, true, "active"}, {libWebRTC, false, "passive"}, {firefox, false, "active"}} {
		c := joined(t, connection.Profile{})
		c.Connection().StartHandshake(want.hasGCM)
		for range 2 {
			_, answer := c.offer(regexp.MustCompile(`(?m)^o=[^\r\n]*`).ReplaceAllString(micAndCam, want.origin), "mic")
			if got := testpeer.Attribute(answer, "setup"); got != want.setup {
				t.Errorf("%+v: got %q", want, got)
			}
		}
	}
}
