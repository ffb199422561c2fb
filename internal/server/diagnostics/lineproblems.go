package diagnostics

import (
	"context"
	"fmt"

	"github.com/fjord-media/fjord/internal/wire/overview"
)

const (
	slowForwarding = 0.05 // s; as in the alert FjordForwardingSlow
	slowFor        = 3    // measurements
)

// mediaProblems are those of peers' connections and of forwarding, by the newest measurement.
func mediaProblems(_ context.Context, s *Reporter) (list []overview.Problem) {
	m := s.measurer
	m.mu.Lock()
	defer m.mu.Unlock()
	var silent, bad []overview.Peer
	for _, p := range m.peers { // worst first
		switch {
		case p.NoMedia:
			silent = append(silent, p)
		case p.Quality == overview.PeerBad:
			bad = append(bad, p)
		}
	}
	if n := len(silent); n > 0 {
		list = append(list, overview.Problem{
			Severity: overview.SeverityError, Kind: overview.KindNoMedia,
			Text: fmt.Sprintf("No audio or video arrives from %s of %d: %s.", overview.Count(n, "peer"), len(m.peers), named(silent[0])),
			Fix:  "Open the media port for clients. To see what is blocked, run `fjord check --ports=" + s.apiURL() + "` on a client's machine.",
		})
	}
	if n := len(bad); n > 0 {
		list = append(list, overview.Problem{
			Severity: overview.SeverityWarning, Kind: overview.KindBadLine,
			Text: fmt.Sprintf("%s of %d %s a bad connection: %s. %s", overview.Count(n, "peer"), len(m.peers), overview.Verb(n, "has", "have"), named(bad[0]), bad[0].Why),
			Fix:  "If it is one of many, the fault is in its own network. If many have it, look at the network of this node.",
		})
	}
	if m.delays >= slowFor {
		list = append(list, overview.Problem{
			Severity: overview.SeverityError, Kind: overview.KindOverload,
			Text: fmt.Sprintf("Forwarding takes up to %.0f ms: the CPU is overloaded.", m.delay*1000),
			Fix:  "Add a node, and set FJ_MAX_FORWARDED_TRACKS so that this one takes fewer rooms.",
		})
	}
	return list
}

// named is where a peer is found.
func named(p overview.Peer) string { return fmt.Sprintf("peer %s in room %s", p.Peer, p.Room) }

// apiURL is where clients reach this server.
func (s *Reporter) apiURL() string { return PublicURL(s.in.Config, s.in.Config.Host) }
