package replica

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// A disk may return at any time, under any node name, and from a backup. So no node can tell when the
// tombstones of a persistent room have reached all disks. They stay until Header.OnDisks, within these
// limits, beyond which the oldest go.
const (
	// MaxStoredTombstones bounds those of all rooms and peers.
	MaxStoredTombstones = roomrecord.MaxTombstones
	// maxStoredPerRoom bounds those of a room's peers without stream keys, because requests visit all
	// peers of their room.
	maxStoredPerRoom = 4096
)

type storedTombstones struct {
	count   int
	evicted time.Time // those of deletions up to this time are not kept
}

// EvictedUntil is the time up to which tombstones have exceeded MaxStoredTombstones, or zero.
func (ts *Tombstones) EvictedUntil() time.Time { return ts.stored.evicted }

// keptForDisks returns the peers whose tombstones must stay, and whether that of the room must.
func (ts *Tombstones) keptForDisks(s *state) (peers map[string]bool, room bool) {
	ts.stored.count -= s.storedTombstones
	s.storedTombstones = 0
	if s.OnDisks <= ts.expiryTime().UnixMilli() {
		return nil, false
	}
	var kept []*roomrecord.PeerState
	for p := range s.Tombstones() {
		if p.OutlastsDisks() && p.Since.After(ts.stored.evicted) {
			kept = append(kept, p)
		}
	}
	if len(kept) > maxStoredPerRoom {
		slices.SortFunc(kept, func(a, b *roomrecord.PeerState) int { return b.Since.Compare(a.Since) })
	}
	peers = map[string]bool{}
	for i, p := range kept {
		if i < maxStoredPerRoom || p.Keyed {
			peers[p.ID] = true
		}
	}
	room = !s.Visible() && s.EndedAt().After(ts.stored.evicted)
	s.storedTombstones = len(peers)
	if room {
		s.storedTombstones++
	}
	ts.stored.count += s.storedTombstones
	return peers, room
}

// evictTombstones drops the oldest, and a tenth more so that this is rare. For those in rooms, the next scan does it.
func (ts *Tombstones) evictTombstones(now time.Time) {
	over := ts.stored.count+len(ts.ended.tombstones) > MaxStoredTombstones
	if over {
		ts.stored.evicted = ts.evictionTime()
	}
	if over || ts.ended.nextExpiry <= now.UnixMilli() {
		ts.dropEnded(now)
	}
}

func (ts *Tombstones) evictionTime() time.Time {
	var times []time.Time
	for id := range ts.ended.tombstones {
		_, at, _ := ts.ended.get(id)
		times = append(times, at)
	}
	for _, s := range ts.order {
		if s.storedTombstones == 0 {
			continue
		}
		if !s.Visible() {
			times = append(times, s.EndedAt())
		}
		for p := range s.Tombstones() {
			if p.OutlastsDisks() {
				times = append(times, p.Since)
			}
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	if excess := len(times) - MaxStoredTombstones*9/10; excess > 0 {
		return times[excess-1]
	}
	return ts.stored.evicted
}
