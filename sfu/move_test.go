package sfu_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/fjord-media/fjord/internal/rules/mutes"
	"github.com/fjord-media/fjord/internal/testkit/nonces"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

// traveler is a Pion client that announces resume, and whose websocket follows its moves.
type traveler struct {
	*sfupeer.Client
	t  *testing.T
	id string
	at *relayed

	mu       sync.Mutex
	peer     *sfu.Peer
	sent     [][]byte // since connect
	received atomic.Int64
	onEvent  atomic.Pointer[func([]byte)]
}

func travel(t *testing.T, at *relayed, id string) *traveler {
	return travelWith(t, at, id, sfupeer.Options{Extensions: true})
}

func travelWith(t *testing.T, at *relayed, id string, o sfupeer.Options) *traveler {
	peer, err := at.room.AddPeer(sfu.PeerOptions{ID: id, Simulcast: true})
	if err != nil {
		t.Fatal(err)
	}
	return connectTraveler(t, at, peer, o)
}

func connectTraveler(t *testing.T, at *relayed, peer *sfu.Peer, o sfupeer.Options) *traveler {
	c := &traveler{t: t, id: peer.ID(), at: at, peer: peer}
	o.Send = c.send
	var err error
	if c.Client, err = sfupeer.New(o); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	peer.Attach(c.deliver)
	if err := c.Connect(nil); err != nil {
		t.Fatal(err)
	}
	at.Until("connected", c.Client, func() bool { return c.ID() == c.id })
	return c
}

func (c *traveler) deliver(event []byte) {
	c.received.Add(1)
	if see := c.onEvent.Load(); see != nil {
		(*see)(event)
	}
	c.Deliver(event)
}

func (c *traveler) send(event []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if announced := bytes.Replace(event, []byte(`"fjordExtensions"`), []byte(`"fjordResume":true,"fjordExtensions"`), 1); len(announced) > len(event) {
		return c.peer.Receive(announced)
	}
	c.sent = append(c.sent, event)
	return c.peer.Receive(event)
}

func (c *traveler) move(to *relayed, from, target string, rules sfu.Rules) {
	c.t.Helper()
	if err := c.moveTo(c.t.Context(), to, from, target, rules); err != nil {
		c.t.Fatalf("the move of %s to %s: %v", c.id, target, err)
	}
}

// moveTo returns the error of the source. ctx is that of the target.
func (c *traveler) moveTo(ctx context.Context, to *relayed, from, target string, rules sfu.Rules) error {
	var arrived *sfu.Peer
	id, admitted := fmt.Sprint(c.id, c.received.Load()), make(chan error, 1)
	err := c.at.relay.Move(c.t.Context(), "room", c.id, target, id, func(offer string) {
		go func() {
			admitted <- to.relay.Admit(ctx, "room", c.id, from, id, offer, func() (err error) {
				if arrived, err = to.room.AddPeer(sfu.PeerOptions{ID: c.id, Simulcast: true, Arriving: true}); err == nil {
					arrived.SetRules(rules)
					arrived.Attach(func([]byte) {})
				}
				return err
			})
		}()
	}, func() error { return nil })
	if err != nil {
		return err
	}
	if err := <-admitted; err != nil {
		c.t.Fatal(err)
	}
	c.resume(arrived)
	c.at = to
	return nil
}

func (c *traveler) resume(peer *sfu.Peer) {
	var connected struct{ ResumeID string }
	_ = json.Unmarshal(c.Events()[0].Data, &connected)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.peer.Close()
	c.peer = peer
	pongs, first := make(chan serverEvent, 1), true
	peer.Reattach(func(event []byte) {
		if !first {
			c.deliver(event)
			return
		}
		var pong serverEvent
		_ = json.Unmarshal(event, &pong)
		first = false
		pongs <- pong
	})
	_ = peer.Receive(fmt.Appendf(nil, `{"type":"ping","data":{"resume":%q,"received":%d}}`, connected.ResumeID, c.received.Load()))
	pong := <-pongs
	if !pong.Data.Resumed {
		c.t.Fatal("the target does not resume")
	}
	for _, event := range c.sent[pong.Data.Received:] {
		_ = peer.Receive(event)
	}
}

func movingRoom(t *testing.T) (a, b *relayed, wire *nonces.Watcher) {
	a, b, toB := shareRoom(t, behindPath)
	wire = &nonces.Watcher{}
	t.Cleanup(func() { wire.Check(t, 0) })
	watch := func(down bool, datagram []byte) {
		if down {
			wire.Watch(datagram)
		}
	}
	toB.Watch(watch)
	sfupeer.NewPath(t, a.Lab).Watch(watch)
	wait.For(t, "the relay link", func() bool { return a.relay.Synced("room") && b.relay.Synced("room") })
	return a, b, wire
}

func TestMove(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		a, b, wire := movingRoom(t)
		ana, bob, idle := travel(t, a, "ana"), travel(t, a, "bob"), travel(t, b, "idle")
		publish(t, ana.Client, video("v"), audio("s"))
		publish(t, bob.Client, audio("t"))
		flows := func() {
			t.Helper()
			for c, tracks := range map[*traveler][]string{ana: {"t"}, bob: {"v", "s"}, idle: {"v", "s", "t"}} {
				for _, id := range tracks {
					had := c.Received(id).Packets
					a.Until("packets of "+id, c.Client, func() bool { return c.Received(id).Packets > had+60 })
				}
			}
		}
		flows()
		before := newsOf(idle.Client)
		rules := sfu.Rules{Permissions: sfu.DefaultPermissions()}
		for _, step := range []struct {
			to           *relayed
			from, target string
		}{{b, "a", "b"}, {a, "b", "a"}} {
			for _, c := range []*traveler{ana, bob} {
				c.move(step.to, step.from, step.target, rules)
			}
			flows()
		}
		undisturbed(t, idle.Client, before)
		for _, c := range []*traveler{ana, bob} {
			if news := newsOf(c.Client); news["endpointRemoved"]+news["tracksRemoved"] > 0 {
				t.Errorf("%s: %v", c.id, news)
			}
		}
		wire.Check(t, 1000)
	})
}

func TestRejoinAfterAMoveKeepsSimulcast(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		a, b, _ := movingRoom(t)
		ana, bob := travel(t, a, "ana"), travel(t, b, "bob")
		rules := sfu.Rules{Permissions: sfu.DefaultPermissions()}
		ana.move(b, "a", "b", rules)
		ana = connectTraveler(t, b, ana.peer, sfupeer.Options{Extensions: true})
		publish(t, ana.Client, &sfupeer.Source{ID: "v", Kind: "video", Codec: "VP8", RIDs: []string{"l", "m", "h"}})
		b.Flows(bob.Client, "v", 10)
	})
}

// The target's rules are newer than the source's.
func TestMoveKeepsANewMute(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		a, b, _ := movingRoom(t)
		ana, bob := travel(t, a, "ana"), travel(t, b, "bob")
		publish(t, ana.Client, video("v"), audio("s"))
		a.Flows(bob.Client, "s", 10)
		a.Flows(bob.Client, "v", 10)
		rules := sfu.Rules{Permissions: sfu.DefaultPermissions(), Muted: []string{"s"}}
		ana.move(b, "a", "b", rules)
		moreVideo := func() {
			had := bob.Received("v").Packets
			a.Until("video", bob.Client, func() bool { return bob.Received("v").Packets > had+60 })
		}
		moreVideo()
		heard := bob.Received("s").Packets
		if moreVideo(); bob.Received("s").Packets != heard || bob.Count("trackMuted") == 0 {
			t.Errorf("the track is not muted: %v", bob.Events())
		}
	})
}

func TestClientLearnsItsMutedSources(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		a, b, _ := movingRoom(t)
		ana, bob := travel(t, a, "ana"), travel(t, b, "bob")
		publish(t, ana.Client, video("v"))
		a.Flows(bob.Client, "v", 10)

		var heard atomic.Int32
		ana.onEvent.Store(new(func(event []byte) {
			if bytes.Contains(event, []byte(`"mutedSources":["microphone"]`)) {
				heard.Add(1)
			}
		}))
		rules := sfu.Rules{Permissions: sfu.DefaultPermissions(), Muted: []string{mutes.AllAudio}}
		ana.move(b, "a", "b", rules)
		a.Until("the target names the source", ana.Client, func() bool { return heard.Load() == 1 })

		ana.move(a, "b", "a", rules)
		ana.move(b, "a", "b", sfu.Rules{Permissions: sfu.DefaultPermissions()})
		a.Until("the mute ends", ana.Client, func() bool { return ana.Count("sourcesMuted") == 2 })
		if heard.Load() != 1 {
			t.Errorf("a move has repeated the mute: %v", ana.Events())
		}
	})
}

// The target gives up after the client has got its TURN servers, or its answer.
func TestFailedMoveFallsBack(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		for _, after := range []string{"offerData", "sdpAnswer"} {
			a, b, wire := movingRoom(t)
			ana, bob := travel(t, a, "ana"), travel(t, a, "bob")
			publish(t, ana.Client, audio("s"))
			publish(t, bob.Client, audio("t"))
			a.Flows(bob.Client, "s", 60)
			a.Flows(ana.Client, "t", 60)
			ctx, die := context.WithCancel(t.Context())
			ana.onEvent.Store(new(func(event []byte) {
				if bytes.Contains(event, []byte(`"`+after+`"`)) {
					die()
				}
			}))
			t.Log(after, ana.moveTo(ctx, b, "a", "b", sfu.Rules{Permissions: sfu.DefaultPermissions()}))
			for c, id := range map[*traveler]string{ana: "t", bob: "s"} {
				had := c.Received(id).Packets
				a.Until("audio", c.Client, func() bool { return c.Received(id).Packets > had+60 })
			}
			die()
			wire.Check(t, 200)
		}
	})
}

func TestMoveReportsASlowTarget(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		a, _, _ := movingRoom(t)
		travel(t, a, "ana")
		err := a.relay.Move(t.Context(), "room", "ana", "b", "unanswered", func(string) {}, func() error { return nil })
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
	})
}

func TestReplacedArrivalEndsAtOnce(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		a, b, _ := movingRoom(t)
		ana := travel(t, a, "ana")
		publish(t, ana.Client, audio("s"))
		a.Flows(travel(t, a, "bob").Client, "s", 60)
		earlier := make(chan error, 1)
		err := a.relay.Move(t.Context(), "room", "ana", "b", "earlier", func(offer string) {
			go func() { earlier <- b.relay.Admit(t.Context(), "room", "ana", "a", "earlier", offer, nil) }()
		}, func() error {
			_ = b.relay.Admit(t.Context(), "room", "ana", "a", "given up", "", nil) // the source aborts it
			return nil
		})
		if admitted := <-earlier; admitted == nil || err == nil || !strings.Contains(err.Error(), "another move") {
			t.Errorf("the source gets %v, and the target %v", err, admitted)
		}
	})
}

// A subscriber moves twice while its publisher is absent, so the middle node never sends the track.
func TestMovesDuringAnAbsence(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		a, b, _ := movingRoom(t)
		publisher, peer := a.Join(a.room, "publisher", sfupeer.Options{KeepPath: true})
		publish(t, publisher, audio("s"))
		other, _ := a.Join(a.room, "other", sfupeer.Options{KeepPath: true})
		publish(t, other, audio("t"))
		viewer := travel(t, a, "viewer")
		a.Flows(viewer.Client, "s", 50)
		peer.Retire()
		peer.Close()
		// Pion closes its sockets for a move, and loses the packets in flight. Later packets on the
		// same path show that the publisher's last one has arrived.
		a.Flows(viewer.Client, "t", 25)
		rules := sfu.Rules{Permissions: sfu.DefaultPermissions()}
		viewer.move(b, "a", "b", rules)
		viewer.move(a, "b", "a", rules)
		before := viewer.Received("s")
		publisher, _ = a.Join(a.room, "publisher", sfupeer.Options{KeepPath: true})
		publish(t, publisher, audio("s"))
		a.Until("audio", viewer.Client, func() bool { return viewer.Received("s").Packets > before.Packets+50 })
		if now := viewer.Received("s"); now.SSRC == before.SSRC && now.Gaps+now.Back > before.Gaps+before.Back {
			t.Errorf("the SSRC has not continued its sequence numbers: %+v", now)
		}
	})
}
