package span

import (
	"context"
	"slices"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/roomactor"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// republishWait is how long a peer that has changed its connection keeps the tracks that it has not
// published again. Its media wait as long.
const republishWait = 5 * time.Second

// connected records a peer's new connection. If the peer still counted as connected, it keeps its
// tracks, so that REST and notifications show no change. s.mu is held.
func (s *mediaNode) connected(id room.ID, peer string, c *connection) {
	plays := c.client.OneOffer != nil && !admit.TicketOf(c.PeerSink).Publishes
	kept := s.replica.Connected(id, peer, c.generation, c.client.Signaling(), c.client.Local != nil, plays)
	c.recorded = true
	if c.interrupted {
		s.replica.Interrupt(id, peer, time.Now())
	} else if c.resumes {
		s.replica.WillResume(id, peer)
	}
	if len(kept) == 0 {
		return
	}
	s.opts.Group.GoOwned("former tracks", nil, func(ctx context.Context) error {
		select {
		case <-ctx.Done():
		case <-time.After(republishWait):
			s.dropFormerTracks(ctx, id, peer, c.generation, kept)
		}
		return nil
	})
}

// lacksRecord is for a connection that has replaced a session of the local room, which is no event there. It usually
// continues the record of that session, but not one that is interrupted or that another node has superseded. s.mu is held.
func (s *mediaNode) lacksRecord(id room.ID, peer string, c *connection) bool {
	record, continues := s.replica.Seated(id, peer)
	superseded := c.arrives || !continues && record.Presence.Seat != s.opts.Self
	return !c.interrupted && (s.replica.Interrupted(id, peer) || superseded && !c.recorded)
}

func (s *mediaNode) dropFormerTracks(ctx context.Context, id room.ID, peer string, generation replica.Stamp, kept []replica.Track) {
	s.mu.Lock() // a track that the snapshot lacks is observed after this
	defer s.mu.Unlock()
	s.wakeWaiters()
	record, _ := s.replica.Seated(id, peer)
	local, err := s.opts.Local.Get(ctx, id)
	at := slices.IndexFunc(local.Peers, func(p room.Peer) bool { return p.ID == peer })
	if err != nil || at < 0 || record.Presence.Generation.Compare(generation) > 0 {
		return
	}
	for _, t := range kept {
		if !slices.ContainsFunc(local.Peers[at].Tracks, func(o room.Track) bool { return o.ID == t.ID }) {
			s.replica.Observe(peer, room.TrackRemoved{ID: id, Track: room.Track{ID: t.ID}}, "")
		}
	}
}

// outliveWebsocket keeps the media of a peer whose signaling node is lost, while its packets arrive
// and until it reconnects. ctx ends when it does, or when the peer is removed.
func (s *mediaNode) outliveWebsocket(ctx context.Context, j joining, session room.PeerSession) {
	roomactor.StopProbing(session)
	lostAt := time.Now()
	ticker := time.NewTicker(beatPeriod)
	defer ticker.Stop()
	for time.Since(lostAt) < max(replica.ReconnectWait, j.ResumeGrace) {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if roomactor.MediaSilence(session) >= max(stallLimit, j.ResumeGrace) && s.interruptSilent(j, lostAt) {
			return
		}
	}
}

// interruptSilent reports false while another websocket of the peer is about to replace this one.
func (s *mediaNode) interruptSilent(j joining, since time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wakeWaiters()
	p := s.parts[j.Room]
	if p == nil || len(p.joining[j.Peer]) > 0 {
		return p == nil
	}
	if c := p.connections[j.Peer]; c != nil && c.generation == j.Generation {
		s.replica.Interrupt(j.Room, j.Peer, since)
	}
	return true
}
