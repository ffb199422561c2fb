package span

import (
	"cmp"
	"slices"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/placement"
	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/room"
)

// site is what placement keeps about a member besides its last heartbeat.
type site struct {
	openSince time.Time // since when it accepts peers; zero: it does not
	sent      placement.Forecast
}

// observe takes a heartbeat. self is the name of this node.
func (st *site) observe(b *beat, self string, now time.Time) {
	if b.Full || b.Draining || b.Starting || b.Stopping || !slices.Contains(b.Trunks, self) {
		st.openSince = time.Time{}
	} else if st.openSince.IsZero() {
		st.openSince = now
	}
}

func (st *site) takesReturns(now time.Time) bool {
	return !st.openSince.IsZero() && now.Sub(st.openSince) >= returnWait
}

// observe takes the heartbeat that a member has just sent.
func (pl *placer) observe(m *member, now time.Time) {
	pl.regions[m.node.Name()] = m.Region
	m.site.observe(&m.beat, pl.opts.Self.Name(), now)
}

// regionOf is the region of a peer whose websocket is on this node. A client that reconnects keeps
// its region, because it may have come here only for lack of a node there.
func (pl *placer) regionOf(p replica.Peer, client room.Client) string {
	former := ""
	if p.Presence.Connected && client.ID != "" {
		former = cmp.Or(p.Presence.Origin, pl.regions[p.Presence.Seat.Name()])
	}
	return cmp.Or(p.Region.Value, former, pl.opts.Region)
}

// origin is the region of a connection, or empty if that is this node's.
func (pl *placer) origin(c *connection) string {
	if c.region == pl.opts.Region {
		return ""
	}
	return c.region
}
