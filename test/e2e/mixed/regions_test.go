package mixed

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

func TestPeerIsServedInItsRegion(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, map[string]string{"FJ_PEER_HOST": ""})
		p, owner, second, third := newPair(t, c)
		p.join(owner, third)

		var named spanlab.Account
		second.Request(http.MethodPost, "/room/"+p.room+"/peer", fmt.Sprintf(`{"type":"webrtc","region":%q}`, strings.ToUpper(owner.Name)), &named)
		guest := c.Rejoin(second, named)
		guest.Sees("a", "b")
		testkit.Within(t, spanlab.Limit, "the peer is in the named region", func() bool { return owner.Seats(p.room)[named.Peer.ID] == owner.Name })
		guest.Leave()
		for _, path := range []string{"/room", "/room/" + p.room + "/peer"} {
			if status, body, _ := second.Do(http.MethodPost, path, `{"type":"webrtc","region":7}`); status != http.StatusBadRequest {
				t.Errorf("POST %s with a number as the region: %d %s", path, status, body)
			}
		}
		second.MustPostRoom(t, `{"region":"mars"}`)
		testkit.Within(t, spanlab.Limit, "the unknown region is reported", func() bool { return strings.Contains(second.Log(), "known regions: n1@") })

		third.Kill(t)
		p.mediaNode(owner, p.b, third)
		third.Start()
		testkit.Within(t, 2*time.Minute, "the peer returns", func() bool { return p.mediaNodeName(owner, p.b) == third.Name })
		p.flows()
	})
}
