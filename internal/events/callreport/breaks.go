package callreport

import (
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/sfu"
)

// interruption is the time from the last media of one connection until the next connection has its own.
type interruption struct {
	since time.Time     // zero: there is none
	least time.Duration // a shorter one is no outage
}

// longestBreak is the longest outage that reaches from one of a participant's connections into a later one,
// which no single node has measured. The connections are in the order of their joins.
func longestBreak(connections []room.Connection) (longest *sfu.Outage) {
	var open interruption
	for _, c := range connections {
		end, connected := c.JoinedAt, c.Quality.ConnectMs != nil
		if connected {
			end = end.Add(time.Duration(*c.Quality.ConnectMs) * time.Millisecond)
		}
		if !open.since.IsZero() && end.Sub(open.since) >= open.least {
			longest = longest.Longer(sfu.NewOutage(open.since, end))
		}

		// An attempt that fails before its first packet leaves the earlier interruption open.
		if next := interruptionAfter(c); connected || next.since.IsZero() {
			open = next
		}
	}
	return longest
}

func interruptionAfter(c room.Connection) interruption {
	if c.Reason == nil {
		return interruption{}
	}

	lost := *c.Reason == room.ConnectionLost || *c.Reason == room.NodeLost || *c.Reason == room.Crashed
	continued := *c.Reason == room.Moved || *c.Reason == room.Replaced
	gaveUp := *c.Reason == room.Left // SDKs leave before they join again
	switch {
	case c.Quality.OutageSince != nil && (lost || continued || gaveUp):
		return interruption{*c.Quality.OutageSince, sfu.MinOutage}
	case lost:
		return interruption{*c.LeftAt, sfu.MinOutage}
	case continued: // a muted client does not notice its move, and has no reason to send at once
		return interruption{*c.LeftAt, sfu.MaxQuiet}
	}
	return interruption{}
}
