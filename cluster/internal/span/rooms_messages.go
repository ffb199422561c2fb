package span

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/sfu"
)

// messenger is the part of *sfu.Relay that keeps messages for peers that change their media node.
type messenger interface {
	Send(room, to string, message json.RawMessage) (confirmed <-chan bool)
	FetchMessages(room string)
	NodesLackingPackets() []string
}

// sendMessage returns when a message of the backend would outlast this node.
func (s *Rooms) sendMessage(ctx context.Context, id room.ID, a room.SendMessage) error {
	// The media node sends peer_connected, so the backend's request can arrive before that node's
	// update. Waiting first also lets atHome share the room with that node.
	var p replica.Peer
	known := func() bool {
		p, _ = s.replica.Peer(id, a.Peer)
		return p.Presence.Connected || s.replica.Streams.Alone()
	}
	if a.Peer == "" {
		known = locked(s.shared, func() func() bool { return s.replica.Streams.PollJoins(id) })
	}
	s.await(ctx, newsWait+s.opts.Members.MaxMargin(), known)
	var confirmed <-chan bool
	err := s.media.atHome(ctx, id, func(*part) error {
		switch {
		case a.Peer != "" && p.ID == "":
			return room.ErrPeerNotFound
		case a.Peer != "" && !receivesMessages(p.Presence, s.opts.Self, s.opts.Relay.Trunks()):
			return room.ErrPeerNotConnected
		}
		if confirmed = s.opts.Relay.Send(string(id), a.Peer, a.Message); confirmed == nil {
			return room.ErrMessageBacklog
		}
		return nil
	})
	if confirmed == nil {
		return err
	}
	select {
	case ok := <-confirmed:
		if ok {
			return nil
		}
	case <-ctx.Done():
	}
	return fmt.Errorf("message in room %s: %w", id, room.ErrUnconfirmed)
}

// receivesMessages reports whether a peer can be reached now, or will fetch what it misses.
func receivesMessages(p replica.Presence, self replica.Node, trunks []sfu.TrunkStatus) bool {
	_, up := relayLinkTo(p.Seat, trunks)
	linked := p.Seat == self || up
	return p.Connected && (p.Resumes && p.Since != 0 || linked && !p.Interrupted)
}

// sendPacket passes a packet of the backend to the owner's part, which is shared with all media nodes.
func (s *Rooms) sendPacket(ctx context.Context, id room.ID, a room.SendPacket) error {
	known := locked(s.shared, func() func() bool { return s.replica.Streams.PollJoins(id) }) // as in sendMessage
	s.await(ctx, newsWait+s.opts.Members.MaxMargin(), known)
	return s.media.atHome(ctx, id, func(*part) error { return s.opts.Local.Moderate(ctx, id, a) })
}
