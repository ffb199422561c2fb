package diagnostics

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/wire/overview"
	"github.com/fjord-media/fjord/sfu"
)

// fallbackWindow is how long a peer counts as recent.
const fallbackWindow = 10 * time.Minute

// TestCallPrefix begins the id of the room of fjord check --media. Its peers use TLS by choice, so they are no sign of blocked UDP.
const TestCallPrefix = "fjord-check-"

// tlsFallback detects that all recent peers have used TLS. It takes two peers, because one more likely
// has a firewall of its own.
type tlsFallback struct {
	latest   [2]string // room and id of the peer that was last seen on TLS
	latestAt time.Time
	secondAt time.Time // when another peer was
	plainAt  time.Time // when any peer was last seen without TLS

	withTCP bool // plain TCP counts like TLS, because it is on the HTTPS port
	active  atomic.Bool
}

// observe takes a sample, and reports whether the fallback has just begun.
func (f *tlsFallback) observe(now time.Time, rooms []sfu.RoomStats) (began bool) {
	for _, r := range rooms {
		for _, e := range r.Endpoints {
			switch peer := [2]string{r.ID, e.ID}; {
			case e.Path == "":
			case e.Path == "udp", e.Path == "tcp" && !f.withTCP:
				f.plainAt = now
			case strings.HasPrefix(r.ID, TestCallPrefix):
			case peer == f.latest:
				f.latestAt = now
			default:
				f.latest, f.latestAt, f.secondAt = peer, now, f.latestAt
			}
		}
	}
	active := now.Sub(f.secondAt) < fallbackWindow && now.Sub(f.plainAt) >= fallbackWindow
	return !f.active.Swap(active) && active
}

func (s *Reporter) watchTransports(now time.Time, rooms []sfu.RoomStats) {
	s.tlsFallback.withTCP = s.in.Config.WebRTC.TurnSharedTCPPort != 0
	if s.tlsFallback.observe(now, rooms) {
		for _, p := range tlsFallbackProblems(context.Background(), s) {
			s.in.Logger.Warn(p.Text + " " + p.Fix)
		}
	}
}

func tlsFallbackProblems(_ context.Context, s *Reporter) []overview.Problem {
	if !s.tlsFallback.active.Load() {
		return nil
	}

	text := "All recent peers have sent their media over TLS, so UDP is probably blocked. Calls have more delay, and Fishjam's SDKs may have no media."
	if s.in.Config.WebRTC.TurnSharedTCPPort != 0 {
		text = "All recent peers have sent their media over TLS or TCP, so UDP is probably blocked. Calls have more delay."
	}
	return []overview.Problem{{
		Severity: overview.SeverityWarning, Kind: overview.KindConfiguration,
		Text: text,
		Fix: fmt.Sprintf("Open UDP port %d in every firewall. If clients cannot reach %s, set FJ_WEBRTC_TURN_IP to this server's public address.",
			s.in.Media.MediaAddr().Port(), s.in.Addresses.Advertised()[0]),
	}}
}
