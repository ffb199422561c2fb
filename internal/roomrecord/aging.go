package roomrecord

import (
	"log/slog"
	"time"

	"github.com/fjord-media/fjord/internal/admit"
)

// Aging is how a node with a disk lets stored data expire. The zero value follows the time of day, and
// keeps visitors.
type Aging struct {
	// Lag is how far the time of day may be ahead. It lasts for minutes, and nothing ends that only it makes due.
	Lag time.Duration
	// Visitors is how long a persistent room keeps the disconnected peer of a join token, if it has no timeout.
	Visitors time.Duration
}

// lagCheck is the interval at which a room looks whether a Lag has ended.
const lagCheck = 10 * time.Second

// ExpiryTime is the time by which invitations and tombstones expire.
func (c Caller) ExpiryTime() time.Time { return c.Now.Add(-c.Lag) }

// visitorLimit is in seconds, or nil. It outlasts the peer's session.
func (e *Edit) visitorLimit(p *PeerState) *int {
	if e.Visitors == 0 || !p.Signed || p.Keyed || e.Part || !e.Persistent(e.ExpiryTime()) {
		return nil
	}
	return new(int(max(e.Visitors, admit.Grace) / time.Second))
}

// outlivedInvitations reports whether a room must end that was restored only because of a Lag.
func (e *Edit) outlivedInvitations() bool {
	if e.lapsed = e.lapsed && !e.Persistent(e.Now); !e.lapsed {
		return false
	}
	if e.Persistent(e.ExpiryTime()) {
		e.wake(e.Now.Add(lagCheck))
		return false
	}
	if e.lapsed = false; e.InUse() {
		return false
	}
	e.log(slog.LevelInfo, "", "Removing room because its invitations expired while the server was stopped")
	return true
}
