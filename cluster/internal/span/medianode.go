package span

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/roomactor"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// mediaNode runs the parts of rooms whose media are on this node.
type mediaNode struct {
	*shared
	startup        *startup
	placer         *placer
	notifier       *notifier
	countMove      func()
	parts          map[room.ID]*part
	componentMoves componentMoves
}

// partOf finds or makes one. s.mu is held.
func (s *mediaNode) partOf(id room.ID) *part {
	if s.parts[id] == nil {
		s.parts[id] = &part{
			id: id, connections: map[string]*connection{}, joining: map[string][]*connection{},
			components: &componentHost{s: s, id: id}, work: make(workLock, 1),
		}
	}
	return s.parts[id]
}

// schedule has a room's part brought in line soon. s.mu is held.
func (s *mediaNode) schedule(id room.ID) {
	if s.left || s.parts[id] == nil && (!s.owns(id) || !s.replica.Duties(id).InUse) {
		return
	}
	p := s.partOf(id)
	if p.scheduled || p.paused {
		return
	}
	p.scheduled = true
	s.opts.Group.GoOwned("room part", nil, func(ctx context.Context) error {
		err := run.Item("room", string(id), func() { s.reconcileScheduled(ctx, p) })
		if err != nil {
			s.failPart(ctx, p)
		}
		return nil
	})
}

func (s *mediaNode) reconcileScheduled(ctx context.Context, p *part) {
	if !s.Draining() { // each move waits for a reconciliation
		p.gatherChanges(ctx)
	}

	err := s.lockAndReconcile(ctx, p)
	if err != nil && !errors.Is(err, errPartEnded) && !s.Draining() && ctx.Err() == nil {
		s.opts.Logger.Warn("cannot run this node's part of a room", "room_id", p.id, "error", err)
	}
}

// errPartEnded is no failure of a scheduled reconciliation, which may follow the one that ended its part.
var errPartEnded = fmt.Errorf("the room's part on this node has just ended: %w", room.ErrUnreachable)

// plan is what a part is to be.
type plan struct {
	replica.Duties
	componentPlan
	changed   map[string]plannedPeer // those that the local room lacks, or may have with other rules
	gone      []string               // that the local room has to remove
	reasons   map[string]string      // for peers that were removed
	others    []string               // nodes in the room
	connected map[string]bool        // on any node
	needed    bool                   // even without peers
}

// plannedPeer is a copy of a record. With a zero revision, the next plan copies it again.
type plannedPeer struct {
	replica.Peer
	revision roomrecord.Revision
}

// plan reads the replica, and closes connections that a later one has replaced. False: the part is
// not in use any more. p.work is held.
func (s *mediaNode) plan(p *part) (plan, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wakeWaiters()
	p.scheduled = false
	w := plan{Duties: s.replica.Duties(p.id), changed: map[string]plannedPeer{}, reasons: map[string]string{}}
	w.connected = s.replica.ConnectedPeers(p.id)
	for _, c := range w.Components.List {
		w.connected[c.ID] = true
	}
	w.needed, w.componentPlan = w.Home && (w.InUse || p.requests > 0), p.components.plan(w.Duties)
	unchanged := 0
	for peer, c := range p.connections {
		record, stays := s.replica.Seated(p.id, peer)
		switch {
		case stays && p.peers[peer].revision == record.Revision():
			unchanged++
			continue
		case stays:
			w.changed[peer] = plannedPeer{record.Peer, record.Revision()}
			continue
		case record.Removed.Value != nil:
			w.reasons[peer] = record.Removed.Value.Reason
		case record.ID != "" && c.target != "" && record.Presence.Seat == c.target:
			c.closeMoved()
		case record.ID != "" && c.suggested != "" && record.Presence.Seat != s.opts.Self:
			s.countMove()
			c.endsBecause(room.Moved)
		case record.ID != "" && record.Presence.Seat != s.opts.Self:
			c.endsBecause(room.Replaced)
			c.Close(closeNormal, c.replacementText(record.Presence))
		case s.replica.Interrupted(p.id, peer):
			c.endsBecause(room.NodeLost)
		}
		delete(p.connections, peer)
	}
	for peer := range p.joining {
		if record, err := s.replica.Peer(p.id, peer); err == nil {
			w.changed[peer] = plannedPeer{Peer: record}
		}
	}
	if unchanged < len(p.peers) {
		for peer := range p.peers {
			if _, stays := w.changed[peer]; !stays && p.connections[peer] == nil {
				w.gone = append(w.gone, peer)
			}
		}
	}
	for _, n := range s.replica.Nodes(p.id) {
		if n.Name() != s.opts.Self.Name() {
			w.others = append(w.others, n.Name())
		}
	}
	return w, s.parts[p.id] == p
}

// planAllPeers completes a plan for a local room that is new, and so has none of the unchanged peers.
func (s *mediaNode) planAllPeers(p *part, w plan) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for peer := range p.connections {
		if record, stays := s.replica.Seated(p.id, peer); stays {
			w.changed[peer] = plannedPeer{record.Peer, record.Revision()}
		}
	}
}

// expect tells the media which peers are connected, and why the others have left. p.work is held.
func (s *mediaNode) expect(p *part, connected map[string]bool) {
	for peer := range p.connected {
		if connected[peer] {
			continue
		}
		reason, record := s.departure(p.id, peer)
		if reason != "" {
			s.opts.Relay.SetLeaveReason(string(p.id), peer, string(reason))
		}
		if last := record.Presence.Metadata; reason.IsLeave() && !last.IsZero() {
			s.opts.Relay.SetLastMetadata(string(p.id), peer, last.Text)
		}
	}
	p.connected = connected
	s.opts.Relay.Expect(string(p.id), connected)
}

// departure returns why a peer has left, and its record.
func (s *mediaNode) departure(id room.ID, peer string) (room.Disconnect, replica.Peer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	reason := s.replica.LeaveReason(id, peer)
	record, _ := s.replica.Peer(id, peer) // a peer that has been removed has no metadata
	return reason, record
}

// reconcile brings the local room in line with the replica. p.work is held.
func (s *mediaNode) reconcile(ctx context.Context, p *part) error {
	local := s.opts.Local
	w, current := s.plan(p)
	if !current {
		return errPartEnded
	}
	if p.life.Compare(w.Deleted) <= 0 {
		s.deleteLocal(ctx, p.id)
	}
	s.expect(p, w.connected)
	for _, peer := range w.gone {
		_ = local.RemovePeer(ctx, p.id, peer, w.reasons[peer]) // likewise
		delete(p.peers, peer)
	}
	if overlaps := p.components.yield(ctx, w); !overlaps && !w.needed && len(p.peers)+len(w.changed) == 0 {
		s.dissolve(ctx, p)
		return nil
	}
	if !local.Has(p.id) {
		cfg := room.Config{RoomID: p.id, VideoCodec: w.Config.VideoCodec, WebhookURL: w.Config.WebhookURL, DefaultWebhook: w.Config.DefaultWebhook}
		if err := local.CreatePart(ctx, cfg); err != nil {
			return err
		}
		p.peers = map[string]rules{}
		s.planAllPeers(p, w)
		p.components.reset()
	}
	p.life = w.Life
	local.SetPartLives(p.id, w.Lives)
	errs := []error{putAttributes(ctx, local, p.id, w.Attributes)}
	if len(w.others) > 0 {
		errs = append(errs, local.StartMedia(p.id))
	}
	s.opts.Relay.Share(string(p.id), w.others)
	for _, peer := range w.changed {
		errs = append(errs, s.putPeer(ctx, p, peer))
	}
	var viewers int64
	for _, peer := range p.peers {
		if peer.config.Identity.Hidden {
			viewers++
		}
	}
	p.viewers.Store(viewers)
	p.components.reconcile(ctx, w)
	return errors.Join(errs...)
}

// putAttributes gives the local room those of the replica.
func putAttributes(ctx context.Context, local *roomactor.Local, id room.ID, want map[string]string) error {
	have, err := local.Get(ctx, id)
	if err != nil || maps.Equal(have.Attributes, want) {
		return err
	}
	changes := map[string]string{}
	for name := range have.Attributes {
		changes[name] = ""
	}
	maps.Copy(changes, want)
	return local.Moderate(ctx, id, room.SetAttributes{Changes: changes})
}

// putPeer gives the local room a peer, or its changed rules. p.work is held.
func (s *mediaNode) putPeer(ctx context.Context, p *part, peer plannedPeer) error {
	want := rules{peer.Config(), peer.Muted(), peer.revision}
	have, known := p.peers[peer.ID]
	p.peers[peer.ID], have.revision = want, want.revision
	if known && reflect.DeepEqual(have, want) {
		return nil
	}
	return s.opts.Local.PutPeer(ctx, p.id, peer.ID, want.config, want.muted)
}

// deleteLocal first ends the exchange of media, or a component that is ending would get those of the id's next room.
func (s *mediaNode) deleteLocal(ctx context.Context, id room.ID) {
	s.opts.Relay.Share(string(id), nil)
	_ = s.opts.Local.Delete(ctx, id) // if it is there
}

func (s *mediaNode) dissolve(ctx context.Context, p *part) {
	p.components.reset()
	s.deleteLocal(ctx, p.id)
	s.mu.Lock()
	defer s.mu.Unlock()
	if !p.scheduled && len(p.joining)+len(p.connections)+p.requests == 0 {
		delete(s.parts, p.id)
	}
}

// Event takes an event of a local room. It reports false for one of no spanning room.
func (s *mediaNode) Event(e room.Event) bool {
	id, source := e.Room(), ""
	if added, ok := e.(room.TrackAdded); ok && added.Endpoint.Peer != "" {
		source = s.opts.Local.MutedSource(id, added.Endpoint.Peer, added.Track.ID)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wakeWaiters()
	n := noticeOf(e)
	if n != nil {
		s.schedule(id)
		s.links.send(envelope{Notice: n}, s.members.names()...)
	}
	if room.OutlivesRoom(e) { // the replica may not know the room, so the bus broadcasts it
		return false
	}
	if n != nil {
		return s.replica.Announce(e, true)
	}
	p := s.parts[id]
	if p == nil {
		return true
	}
	switch e := e.(type) {
	case room.PeerConnected:
		if sockets := p.joining[e.Peer]; len(sockets) > 0 {
			newest := slices.MaxFunc(sockets, func(a, b *connection) int { return a.generation.Compare(b.generation) })
			s.connected(id, e.Peer, newest)
		}
	case room.RoomCrashed:
		s.noteCrash(p)
		for peer := range p.connections {
			s.replica.Observe(peer, room.PeerDisconnected{ID: id, Peer: peer, Reason: room.EndReason(e.Reason)}, "")
		}
	default:
		s.replica.Observe(peerOf(e), e, source)
	}
	s.schedule(id)
	return true
}

// peerOf is the peer whose presence an event changes; "": none.
func peerOf(e room.Event) string {
	switch e := e.(type) {
	case room.PeerDisconnected:
		return e.Peer
	case room.PeerDeleted:
		return e.Peer
	case room.PeerCrashed:
		return e.Peer
	case room.PeerMetadataUpdated:
		return e.Peer
	case room.TrackAdded:
		return e.Endpoint.Peer
	case room.TrackRemoved:
		return e.Endpoint.Peer
	case room.TrackMetadataUpdated:
		return e.Endpoint.Peer
	}
	return ""
}
