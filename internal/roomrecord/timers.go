package roomrecord

import (
	"math"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/roomattr"
	room "github.com/fjord-media/fjord/internal/roomtype"
)

// Tick removes the peers whose time is up, and reports whether that of the room is. Only the owner calls it.
func (e *Edit) Tick() (roomIsDue bool) {
	cfg := e.Config()
	for _, p := range e.sorted() {
		e.noteOccupation(&p.Peer)
	}
	for _, p := range slices.Clone(e.index.away) {
		if e.due(p.Since, room.AwayLimit(cfg, p.Invited)) {
			e.expire(p.Peer)
		}
	}
	return e.index.occupants == 0 && e.due(e.touched, roomattr.PeerlessTimeout(e.attributes.values, cfg.PeerlessPurgeTimeout))
}

// due reports whether a timeout has expired, and otherwise plans the Tick at which it does.
func (e *Edit) due(since time.Time, seconds *int) bool {
	if seconds == nil {
		return false
	}
	at := since.Add(time.Duration(min(*seconds, math.MaxInt32)) * time.Second) // longer ones would overflow
	if e.Now.Before(at) {
		e.wake(at)
		return false
	}
	return true
}

// Purge ends a room as its timer does. A peer that is connected on another node takes that back.
func (e *Edit) Purge() {
	h := e.Header
	h.Purged = write(e, true)
	e.commit(h)
}
