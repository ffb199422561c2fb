package span

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/room"
)

// Clients take "not found" for final. So a node waits for updates that a token may have overtaken.
// After its start it waits longer, for nodes that list it but that it does not list.
const newsWait = time.Second

// joining is a websocket that wants to be a peer's connection.
type joining struct {
	Room       room.ID
	Peer       string
	Generation replica.Stamp
	ClientID   string
	Dialect    string `json:",omitzero"`
	Agent      bool   `json:",omitzero"`
	Evicts     bool   `json:",omitzero"` // its token replaces a client that still responds
	Switches   bool   `json:",omitzero"` // its signaling node can switch it to another media node
	Region     string `json:",omitzero"` // where the peer belongs
	Optional   bool   `json:",omitzero"` // a full node is to decline, because another may have space
	Continues  bool   `json:",omitzero"` // its client can only resume, and its signaling node expects the session here

	ResumeGrace time.Duration      `json:",omitzero"`
	ClientAddr  netip.Addr         `json:",omitzero"`
	Details     room.ClientDetails `json:",omitzero"`
	SignedBy    string             `json:",omitzero"`

	// For a client that keeps its websocket, and so its TURN servers, when its media node changes.
	Standbys   []string      `json:",omitzero"`
	Checkpoint []byte        `json:",omitzero"`
	Replaces   replica.Stamp `json:",omitzero"` // the generation of the checkpoint's connection
}

// newJoining and joining.client convert a room.Client to and from the flat fields that go between
// nodes. Client.OneOffer is left out, because such a client never joins another node.
func newJoining(id room.ID, peer string, client room.Client) joining {
	return joining{
		Room: id, Peer: peer, ClientID: client.ID, Dialect: client.Dialect, Agent: client.Agent, ResumeGrace: client.ResumeGrace,
		ClientAddr: client.Addr, Details: client.Details, SignedBy: client.SignedBy,
	}
}

func (j joining) client() room.Client {
	return room.Client{Dialect: j.Dialect, ID: j.ClientID, Agent: j.Agent, ResumeGrace: j.ResumeGrace, Addr: j.ClientAddr, Details: j.Details, SignedBy: j.SignedBy}
}

// joinMedia joins a websocket, of this node or another, to the media of this one.
func (s *mediaNode) joinMedia(ctx context.Context, j joining, sink room.PeerSink) (room.PeerSession, error) {
	record, err := s.startup.awaitPeer(ctx, j.Room, j.Peer)
	if err != nil {
		return nil, err
	}
	if j.Checkpoint != nil && record.Presence.Generation.Compare(j.Replaces) > 0 {
		return nil, room.ErrPeerConnected
	}
	// The signaling node has missed a move. A join here would replace the session that the client wants to resume.
	if j.Continues && record.Presence.Connected && record.Presence.Seat != s.opts.Self && record.Presence.Target != s.opts.Self {
		return nil, room.ErrUnreachable
	}
	c := s.newConnection(j, record, sink)
	if c.standbys = j.Standbys; c.switchable != nil && j.Checkpoint == nil {
		c.standbys = locked(s.shared, func() []string { return s.placer.standbysFor(j, c.switchable.key.node) })
	}
	p, err := s.reserve(j, c)
	if err != nil {
		return nil, err
	}
	var session room.PeerSession
	err = s.opts.Group.Try("join", func() (err error) { // the reservation must end
		session, err = s.connect(ctx, p, record, c)
		return err
	})
	s.settle(p, j.Peer, c, session)
	if errors.Is(err, room.ErrNotFound) && s.Has(j.Room) { // only the part has ended
		err = room.ErrUnreachable
	}
	if c.client.OneOffer != nil && err == nil { // it cannot be notified of tracks later
		s.await(ctx, newsWait+s.opts.Members.MaxMargin(), func() bool { return s.opts.Relay.Synced(string(j.Room)) })
	}
	return session, err
}

// reserve keeps the room's part, and the peer in it, until settle. It fails if the peer is
// to use another node.
func (s *mediaNode) reserve(j joining, c *connection) (*part, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, cutOff := s.outweighedBy(j.Room, time.Now()); cutOff || s.stopping || s.evacuated { // its parts are about to end, with a final close
		return nil, room.ErrUnreachable
	}
	if s.hasWarned(j.Room, j.Peer) {
		return nil, room.ErrDraining
	}
	if p := s.parts[j.Room]; p == nil || p.connections[j.Peer] == nil {
		if err := s.placer.admit(j); err != nil {
			return nil, err
		}
	}
	p := s.partOf(j.Room)
	p.joining[j.Peer] = append(p.joining[j.Peer], c)
	return p, nil
}

func (s *mediaNode) settle(p *part, peer string, c *connection, session room.PeerSession) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p.joining[peer] = slices.DeleteFunc(p.joining[peer], func(o *connection) bool { return o == c }); len(p.joining[peer]) == 0 {
		delete(p.joining, peer)
	}
	if session != nil {
		if before := p.connections[peer]; before != nil && before.resumes && before.client.ID == c.client.ID {
			c.moveState = before.moveState
		}
		p.connections[peer] = c
		if s.lacksRecord(p.id, peer, c) {
			s.connected(p.id, peer, c)
		}
		s.replica.SetSignaling(p.id, peer, c.client.Signaling())
		s.replica.SetOrigin(p.id, peer, s.placer.origin(c))
	}
	s.schedule(p.id)
}

func (s *mediaNode) connect(ctx context.Context, p *part, record replica.Peer, c *connection) (room.PeerSession, error) {
	err := s.prepare(ctx, p, record.ID)
	if err != nil {
		return nil, err
	}
	was := record.Presence
	stayedHere := was.Connected && was.Seat == s.opts.Self && !was.Interrupted
	if !c.client.Entered.IsZero() && !stayedHere {
		s.opts.Relay.FetchMessages(string(p.id))
	}
	return s.opts.Local.Join(ctx, p.id, record.ID, c)
}

// prepare makes a peer known to the local room.
func (s *mediaNode) prepare(ctx context.Context, p *part, peer string) error {
	p.work.Lock()
	defer p.work.Unlock()
	if s.addViewer(ctx, p, peer) {
		return nil
	}
	return s.reconcile(ctx, p)
}

func (s *mediaNode) newConnection(j joining, record replica.Peer, sink room.PeerSink) *connection {
	c := &connection{PeerSink: sink, client: room.ClientOf(sink), generation: j.Generation, evicts: j.Evicts, openedAt: time.Now(), former: record.Presence.TrackSnapshots()}
	c.region, c.client.Entered = cmp.Or(j.Region, record.Region.Value), record.EnteredAt()
	if r, ok := sink.(*remoteSocket); ok && j.Switches && !j.Agent {
		c.switchable, c.checkpoint, c.ownTurn = r, j.Checkpoint, s.opts.Relay.TurnServers()
	}
	c.willResume = func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.wakeWaiters()
		if c.resumes = true; c.switchable != nil {
			c.switchable.send(toSignalingNode{Resumes: true})
		}
		s.replica.WillResume(j.Room, j.Peer)
	}
	return c
}
