package roomrecord

import (
	"log/slog"
	"time"
)

// lagCheck is the interval at which a room looks whether a Lag has ended.
const lagCheck = 10 * time.Second

// ExpiryTime is the time by which invitations and tombstones expire.
func (c Caller) ExpiryTime() time.Time { return c.Now.Add(-c.Lag) }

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
	e.log(slog.LevelInfo, "", "Removing room because the time for which it was stored ended while the server was stopped")
	return true
}
