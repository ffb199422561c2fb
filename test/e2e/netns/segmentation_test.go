//go:build e2e

package netns

import (
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// The server's network card loses each segmented message, which is longer than any single packet.
func TestCardThatLosesSegmentedUDP(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	server := lab.AddHost("192.0.2.1/24")
	client := lab.AddHost("192.0.2.9/24")
	server.Nft("table inet card { chain out { type filter hook output priority 0; udp sport 50000 meta length > 1280 drop; }; }")
	// On a narrow uplink the packets of a frame arrive apart, so the server sends them singly.
	client.Run("tc", "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", "3mbit", "burst", "1600", "latency", "200ms")

	check := func(segmentation string) (string, error) {
		f := testkit.StartFjord(t, testkit.FjordOptions{Host: server, IP: server.Addr(), Env: map[string]string{
			"FJ_IP": "0.0.0.0", "FJ_HOST": "192.0.2.1:8080", "FJ_WEBRTC_TURN_IP": server.Addr(), "FJ_WEBRTC_TURN_LISTEN_IP": "0.0.0.0",
			"FJ_WEBRTC_UDP_SEGMENTATION": segmentation,
		}}).WaitUp(t)
		defer f.Stop(t)
		return client.Try(testkit.Binary(t), "check", "--media=192.0.2.1:8080", "--server-api-token="+testkit.Token)
	}

	out, err := check("true")
	if err == nil || !strings.Contains(out, "FAILED  media over UDP") || !strings.Contains(out, "FJ_WEBRTC_UDP_SEGMENTATION=false") {
		t.Errorf("with segmentation: %v\n%s", err, out)
	}

	out, err = check("false")
	if err != nil || !strings.Contains(out, "ok      media over UDP") {
		t.Errorf("without segmentation: %v\n%s", err, out)
	}
}
