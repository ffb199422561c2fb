package rtmp

import (
	"errors"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/base/addressrule"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
)

func TestProjectStreamsOnlyToAllowedAddresses(t *testing.T) {
	const inProject = "clinic_paaaaaaaaaa--talk"
	loopback := addressrule.Rule{Prefixes: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}
	for _, c := range []struct {
		room      string
		allow     addressrule.Rule
		isRefused bool
	}{{"talk", addressrule.Rule{}, false}, {inProject, addressrule.Rule{}, true}, {inProject, loopback, false}} {
		_, err := Kind{FFmpeg: "ffmpeg", Allow: c.allow}.Check(component.Options{"urls": []any{"rtmp://127.0.0.1/live/key"}, component.RoomOption: c.room})
		if lacksAAC := sound.PlayerCodec == "opus"; errors.Is(err, component.ErrStreamURL) != (c.isRefused || lacksAAC) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// The run begins without Check, as it does in effect for a name that has resolved to another address then.
func TestEachConnectionOfAProjectNeedsAnAllowedAddress(t *testing.T) {
	testkit.NeedTools(t, "ffmpeg")
	const inProject = "clinic_paaaaaaaaaa--talk"
	loopback := addressrule.Rule{Prefixes: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}
	for _, c := range []struct {
		room      string
		allow     addressrule.Rule
		isRefused bool
	}{{"talk", addressrule.Rule{}, false}, {inProject, addressrule.Rule{}, true}, {inProject, loopback, false}} {
		address, connections := countConnections(t)
		options := component.Options{"urls": []any{"rtmp://" + address + "/live/key", "rtmps://" + address + "/live/key"}, "width": 240, "height": 136}
		run := seatlab.NewRoom(t).StartWith(component.SeatOptions{ID: "stream", Room: c.room}, Kind{FFmpeg: "ffmpeg", Allow: c.allow}, options)

		refusals := func() int { return strings.Count(run.Seat.Problem().Current, "not allowed by FJ_RTMP_ALLOW") }
		testkit.Within(t, time.Minute, "both destinations are tried", func() bool { return refusals() == 2 || connections.Load() >= 2 })
		if (refusals() > 0) != c.isRefused || (connections.Load() == 0) != c.isRefused {
			t.Errorf("%+v: %d connections, and the problem %q", c, connections.Load(), run.Seat.Problem().Current)
		}
		_ = run.Stop() // no stream has begun
	}
}

// countConnections listens on loopback, and closes each connection.
func countConnections(t *testing.T) (address string, count *atomic.Int64) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })

	count = &atomic.Int64{}
	go func() {
		for c, err := listener.Accept(); err == nil; c, err = listener.Accept() {
			count.Add(1)
			_ = c.Close()
		}
	}()
	return listener.Addr().String(), count
}
