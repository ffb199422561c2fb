package sfu_test

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"sync"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
	"github.com/fjord-media/fjord/sfu/transport"
)

// packetClient has only packets, and can move. It checks their order as they arrive.
type packetClient struct {
	t     *testing.T
	id    string
	rules sfu.Rules
	peer  *sfu.Peer
	sent  uint32

	mu      sync.Mutex
	session dialect.Session
	known   map[string]bool
	got     map[string]uint32
}

// packetDialect is a packetClient's dialect, Client and Mover on one node.
type packetDialect struct {
	dialect.NoContinuity
	client  *packetClient
	peer    dialect.Peer
	session dialect.Session
}

func (d *packetDialect) Attach(func([]byte))                  {}
func (d *packetDialect) Subscription(subscription.Event)      {}
func (d *packetDialect) Connection(connection.Event)          {}
func (d *packetDialect) Media(forward.Event)                  {}
func (d *packetDialect) Negotiating() bool                    { return false }
func (d *packetDialect) Mover() dialect.Mover                 { return d }
func (d *packetDialect) AnswerMove(transport.Local)           {}
func (d *packetDialect) CancelMove()                          {}
func (d *packetDialect) Snapshot() any                        { return struct{}{} }
func (d *packetDialect) Report() any                          { return struct{}{} }
func (d *packetDialect) Stop() any                            { return struct{}{} }
func (d *packetDialect) Continue(json.RawMessage, bool) error { return nil }

func (d *packetDialect) BeginMove(_ []connection.Server, held func(*connection.Negotiation)) {
	held(nil)
}

func (d *packetDialect) Restore(json.RawMessage) (dialect.Join, error) {
	return dialect.Join{Packets: true, Rejoins: true, Client: func(s dialect.Session) dialect.Client { d.session = s; return d }}, nil
}

func (d *packetDialect) Receive([]byte) (func(), error) {
	j, err := d.Restore(nil)
	return func() { _ = d.peer.Join(j) }, err
}

func (d *packetDialect) Room(u dialect.Update) {
	c := d.client
	c.mu.Lock()
	defer c.mu.Unlock()
	switch u := u.(type) {
	case dialect.Joined:
		c.session, c.known = d.session, map[string]bool{"": true, "hidden": true}
		for _, o := range u.Others {
			c.known[o.ID] = true
		}
	case dialect.Arrived:
		c.session = d.session
	case *dialect.EndpointAdded:
		c.known[u.Endpoint.ID] = true
	case dialect.PacketsLost:
		c.t.Errorf("%s: %v", c.id, u)
	case dialect.Packet:
		n := binary.BigEndian.Uint32(u.Payload)
		if (n != c.got[u.From]+1 || !c.known[u.From] || c.session != d.session) && !c.t.Failed() {
			c.t.Errorf("%s got %d of %q after %d, and knows %v", c.id, n, u.From, c.got[u.From], c.known)
		}
		c.got[u.From] = n
	}
}

func joinWithPackets(t *testing.T, id string, at, other *relayed) *packetClient {
	c := &packetClient{t: t, id: id, got: map[string]uint32{}, rules: sfu.Rules{Identity: sfu.Identity{Subject: "user-" + id, Hidden: id == "hidden"}}}
	for _, node := range []*relayed{at, other} {
		node.Engine.AddDialect(id, func(p dialect.Peer) (dialect.Dialect, error) { return &packetDialect{client: c, peer: p}, nil })
	}
	if err := c.add(at, sfu.PeerOptions{ID: id, Dialect: id}); err != nil || c.peer.Receive(nil) != nil {
		t.Fatal(err)
	}
	c.await("the join", func() bool { return c.session != nil })
	return c
}

func (c *packetClient) add(at *relayed, o sfu.PeerOptions) (err error) {
	if c.peer, err = at.room.AddPeer(o); err == nil {
		c.peer.SetRules(c.rules)
		c.peer.Attach(func([]byte) {})
	}
	return err
}

func (c *packetClient) await(what string, holds func() bool) {
	c.t.Helper()
	wait.For(c.t, c.id+": "+what, func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return holds()
	})
}

func (c *packetClient) awaitAllOf(senders ...*packetClient) {
	c.t.Helper()
	for _, from := range senders {
		c.await("the packets of "+from.id, func() bool { return c.got[from.id] == from.sent })
	}
}

func (c *packetClient) send(count, size int) {
	for range count {
		c.sent++
		payload := make([]byte, size)
		binary.BigEndian.PutUint32(payload, c.sent)
		if err := c.session.SendPacket(dialect.Packet{Reliable: true, Payload: payload}); err != nil {
			c.t.Error(err)
			return
		}
	}
}

func TestPacketsCrossNodes(t *testing.T) {
	t.Parallel()
	a, b, _ := shareRoom(t)
	ana, ben, hidden := joinWithPackets(t, "ana", a, b), joinWithPackets(t, "ben", b, a), joinWithPackets(t, "hidden", b, a)
	resume := hidden.peer.Stall() // its mailbox must not fill
	var senders sync.WaitGroup
	senders.Go(func() { ana.send(667, 15_000) })
	senders.Go(func() { ben.send(50_000, 4) })
	hidden.send(2, dialect.MaxPacket)
	senders.Wait()
	resume()
	ana.awaitAllOf(ben, hidden)

	b.partitioned.Store(true)
	if err := a.room.SendPacket([]string{"user-hidden"}, true, true, []byte{0, 0, 0, 1}); err != nil {
		t.Fatal(err)
	}
	ana.send(40, 15_000)
	b.partitioned.Store(false)
	ben.awaitAllOf(ana, hidden)
	hidden.awaitAllOf(ana, ben)
	if hidden.got[""] != 1 || ben.got[""] != 0 {
		t.Errorf("the backend's receiver got %v, and another peer %v", hidden.got, ben.got)
	}
	if ana.session.SendPacket(dialect.Packet{Payload: make([]byte, dialect.MaxPacket+1)}) == nil {
		t.Error("an oversized packet is accepted")
	}
}

func TestPacketsOutlastMoves(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		a, b, _ := shareRoom(t)
		ana, ben, mover := joinWithPackets(t, "ana", a, b), joinWithPackets(t, "ben", b, a), joinWithPackets(t, "mover", a, b)
		mover.await("the link", func() bool { return mover.known["ben"] })
		var senders sync.WaitGroup
		defer senders.Wait()
		for from, to, round := "a", "b", 0; round < 4; from, to, a, b, round = to, from, b, a, round+1 {
			senders.Go(func() { ana.send(500, 1000) })
			senders.Go(func() { ben.send(500, 1000) })
			mover.send(300, 1000)
			peer, session, id, admitted := mover.peer, mover.session, string(rune('0'+round)), make(chan error, 1)
			err := a.relay.Move(t.Context(), "room", "mover", to, id, func(offer string) {
				go func() {
					admitted <- b.relay.Admit(t.Context(), "room", "mover", from, id, offer, func() error {
						return mover.add(b, sfu.PeerOptions{ID: "mover", Arriving: true})
					})
				}()
			}, func() error { return nil })
			if err == nil {
				err = <-admitted
			}
			if err != nil {
				t.Fatal(err)
			}
			peer.Close()
			mover.await("the arrival", func() bool { return mover.session != session })
			if err := session.SendPacket(dialect.Packet{Reliable: true}); !errors.Is(err, sfu.ErrClosed) {
				t.Errorf("the old session: %v", err)
			}
			mover.send(10, 4)
			senders.Wait()
		}
		ana.awaitAllOf(ben, mover)
		ben.awaitAllOf(ana, mover)
		mover.awaitAllOf(ana, ben)
	})
}
