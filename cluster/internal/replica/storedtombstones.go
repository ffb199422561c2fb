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
func (r *Replica) EvictedUntil() time.Time { return r.stored.evicted }

// keptForDisks returns the peers whose tombstones must stay, and whether that of the room must.
func (r *Replica) keptForDisks(s *state) (peers map[string]bool, room bool) {
	r.stored.count -= s.storedTombstones
	s.storedTombstones = 0
	if s.OnDisks <= r.expiryTime().UnixMilli() {
		return nil, false
	}
	var kept []*roomrecord.PeerState
	for p := range s.Tombstones() {
		if p.OutlastsDisks() && p.Since.After(r.stored.evicted) {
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
	room = !s.Visible() && s.EndedAt().After(r.stored.evicted)
	s.storedTombstones = len(peers)
	if room {
		s.storedTombstones++
	}
	r.stored.count += s.storedTombstones
	return peers, room
}

// evictTombstones drops the oldest, and a tenth more so that this is rare. For those in rooms, the next scan does it.
func (r *Replica) evictTombstones(now time.Time) {
	over := r.stored.count+len(r.ended.tombstones) > MaxStoredTombstones
	if over {
		r.stored.evicted = r.evictionTime()
	}
	if over || r.ended.nextExpiry <= now.UnixMilli() {
		r.dropEnded(now)
	}
}

func (r *Replica) evictionTime() time.Time {
	var times []time.Time
	for id := range r.ended.tombstones {
		_, at, _ := r.ended.get(id)
		times = append(times, at)
	}
	for _, s := range r.order {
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
	return r.stored.evicted
}
