package replica

import (
	"time"

	"github.com/fjord-media/fjord/room"
)

// Conditions are those of this node at a Tick.
type Conditions struct {
	Draining bool
	// Remember is how long removed rooms and peers are kept. A node that is away for longer brings
	// them back.
	Remember time.Duration
}

// Tick does what is due. It is called every second, at once when World.Heard or World.Dead change,
// and soon again while it reports that a takeover is pending.
func (r *Replica) Tick(c Conditions) (pending bool) {
	now := r.world.Now()
	sinceClaim := now.Sub(r.claimedAt) // read once, or each claim of this pass would put the next one off
	for _, id := range r.IDs() {
		s := r.rooms[id]
		pending = r.considerTakeover(s, c.Draining, sinceClaim) || pending
		if s.doubted != "" && (r.world.Dead(s.doubted) || !r.Lost(s.doubted)) {
			r.release(s)
		}
		r.repeatReports(s)
		// Components would be cut off by a move, so their rooms stay for the drain.
		if s.visible() && s.Home.Value == r.self && !(c.Draining && len(s.running().List) == 0 && r.handOver(s)) {
			r.runTimers(s, now)
		}
		r.forget(s, now.Add(-c.Remember))
	}
	return pending
}

// runTimers disconnects the peers of dead seats, and removes peers and rooms whose time is up.
func (r *Replica) runTimers(s *state, now time.Time) {
	cfg, peerless := s.Life.Value, true
	due := func(since time.Time, seconds *int) bool {
		return seconds != nil && s.doubted == "" && now.Sub(since).Seconds() >= float64(*seconds)
	}
	for _, state := range s.sorted() {
		switch p := state.Peer; {
		case p.connected() && r.Lost(p.Presence.Seat) && r.world.Dead(p.Presence.Seat):
			p.Presence.Connected, p.Presence.Tracks = false, nil
			p.Presence.Doubts++
			state.givenUp = p.Presence.Generation
			r.commit(s.Header, p)
		case p.connected():
			peerless = false
		case p.visible() && due(state.since, room.AwayLimit(cfg, p.Invited)):
			r.expire(s, p)
		}
	}
	if peerless && due(s.touched, cfg.PeerlessPurgeTimeout) {
		h := s.Header
		h.Purged = write(r, true)
		r.commit(h)
	}
}

// forget drops what was removed before a time.
func (r *Replica) forget(s *state, before time.Time) {
	for id, p := range s.peers {
		if !p.visible() && p.since.Before(before) && !s.seated[id].Connected {
			delete(s.peers, id)
		}
	}
	if !s.visible() && s.touched.Before(before) && len(s.seated)+len(s.held) == 0 {
		delete(r.rooms, s.ID)
	}
}
