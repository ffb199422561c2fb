package transcript_test

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

// node is one of two engines that share a room.
type node struct {
	*scenario
	name  string
	relay *sfu.Relay
	other *node

	mu         sync.Mutex
	sent       object // the Snapshot and the Report of the last move from this node
	substitute object // a sample that the other node gets in their place; nil: none
}

func twoNodes(t *testing.T) (a, b *node) {
	a, b = &node{scenario: newScenario(t), name: "a"}, &node{scenario: newScenario(t), name: "b"}
	a.other, b.other = b, a
	a.relay, b.relay = a.lab.Engine.NewRelay(), b.lab.Engine.NewRelay()
	var carriers sync.WaitGroup
	t.Cleanup(carriers.Wait)
	for _, n := range []*node{b, a} { // a dials, so b must be ready first
		mail := make(chan []byte, 1<<14)
		n.relay.Start(n.name, func(_ string, message []byte) { mail <- message })
		n.relay.Connect(n.other.name)
		n.relay.Share("room", []string{n.other.name})
		carriers.Go(func() {
			for {
				select {
				case <-t.Context().Done():
					return
				case message := <-mail:
					n.other.relay.Receive(n.name, n.intercept(message))
				}
			}
		})
	}
	wait.For(t, "the relay link", func() bool { return a.relay.Synced("room") && b.relay.Synced("room") })
	return a, b
}

// intercept keeps the states of a move, and returns the message for the other node.
func (n *node) intercept(text []byte) []byte {
	message := decode[object](n.t, text)
	move, _ := message["Move"].(object)
	if move["Snapshot"] == nil && move["Report"] == nil {
		return text
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, name := range []string{"Snapshot", "Report"} {
		live, ok := move[name].(object)
		if !ok {
			continue
		}
		n.sent[name] = live
		if n.substitute != nil {
			move[name] = bindSample(decode[object](n.t, encode(n.t, n.substitute[name])), live)
		}
	}
	return encode(n.t, message)
}

// bindSample makes a sample describe a live connection of the same scenario. It replaces only what is
// random or counted, and adds no field that the sample lacks.
func bindSample(sample, live object) object {
	take := func(to, from object, names ...string) {
		for _, name := range names {
			if _, ok := to[name]; ok {
				to[name] = from[name]
			}
		}
	}
	take(sample, live, "Remote", "Inherited", "FeedbackSSRC", "CNAME", "Sources", "Version", "Number",
		"ResumeID", "Acknowledged", "Events", "Received", "UsedSSRCs", "ControlIndexes", "TransportSequence")
	for _, list := range []string{"Lines", "Slots"} {
		lines, _ := sample[list].([]any)
		liveLines, _ := live[list].([]any)
		for _, line := range lines {
			for _, liveLine := range liveLines {
				if line.(object)["Mid"] == liveLine.(object)["Mid"] {
					take(line.(object), liveLine.(object), "SSRC", "RTX", "Epochs", "Stream", "Sent")
				}
			}
		}
	}
	return sample
}

// move takes a client to the other node, and returns the Snapshot and the Report that this one has sent.
func (n *node) move(c *client, substitute object) object {
	n.t.Helper()
	n.mu.Lock()
	n.sent, n.substitute = object{}, substitute
	n.mu.Unlock()
	check(n.t, n.tryMove(c, n.name))
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.sent
}

func (n *node) tryMove(c *client, id string) error {
	ctx, to := n.t.Context(), n.other
	moved, admitted := make(chan error, 1), make(chan error, 1)
	var arrived *sfu.Peer
	var socket chan []byte
	join := func() (err error) {
		arrived, err = to.room.AddPeer(sfu.PeerOptions{ID: c.id, Arriving: true})
		if err != nil {
			return err
		}
		arrived.SetRules(c.rules)
		socket = make(chan []byte, 1<<12)
		arrived.Attach(func(text []byte) { socket <- slices.Clone(text) })
		return nil
	}
	begin := func(offer string) {
		go func() { admitted <- to.relay.Admit(ctx, "room", c.id, n.name, id, offer, join) }()
	}
	go func() { moved <- n.relay.Move(ctx, "room", c.id, to.name, id, begin, func() error { return nil }) }()

	for done := false; !done; {
		select {
		case text := <-c.socket:
			if c.take(text).Type == "offerData" {
				c.negotiate()
			}
		case err := <-moved:
			if err != nil {
				return err
			}
			done = true
		}
	}
	check(n.t, wait.Receive(n.t, "the other node admits "+c.id, admitted))
	c.peer.Close()
	c.peer = arrived
	c.socket = socket
	n.clients = slices.DeleteFunc(n.clients, func(o *client) bool { return o == c })
	to.clients = append(to.clients, c)
	if c.extensions && !c.resume(c.resumeID, nil) {
		n.t.Fatalf("%s cannot resume on node %s", c.id, to.name)
	}
	return nil
}

// observer is a hidden endpoint that only looks at the room once.
type observer struct{ joined sfu.Joined }

func (*observer) Info() sfu.EndpointInfo {
	return sfu.EndpointInfo{ID: "observer", Identity: sfu.Identity{Hidden: true}}
}

func (o *observer) Notify(n sfu.Notice) {
	if joined, ok := n.(sfu.Joined); ok {
		o.joined = joined
	}
}

func (*observer) Evicted(error) {}

// awaitMeasurements waits until the node has all that a snapshot may say about a client's tracks.
func (s *scenario) awaitMeasurements(c *client) {
	s.t.Helper()
	o := &observer{}
	check(s.t, s.room.AddEndpoint(o))
	o.joined.Member.Leave()
	at := slices.IndexFunc(o.joined.Others, func(e sfu.EndpointState) bool { return e.ID == c.id })
	if at < 0 || len(o.joined.Others[at].Tracks) != len(c.media.sources) {
		s.t.Fatalf("the room lacks tracks of %s: %v", c.id, o.joined.Others)
	}
	for _, track := range o.joined.Others[at].Tracks {
		if track.MutedBy() != "" {
			continue // its packets are dropped before they are measured
		}
		for _, v := range track.Variants() {
			wait.For(s.t, "sender reports and a bitrate of "+track.ID(), func() bool { return v.Clock() != nil && v.Measured() > 0 })
		}
	}
}

// call has ana and bob exchange audio and video, and gives most fields of ana's state a value. Her
// m-lines 0 to 2 send, and the result lists those on which she receives. bob receives her microphone,
// screen and camera on 2, 3 and 4.
func call(s *scenario, ana, bob *client, o sfu.PeerOptions) (mids []string) {
	bob.rules.Identity = sfu.Identity{Subject: "user-2", Attributes: `{"role":"guest"}`}
	s.step("bob publishes", func() {
		s.join(bob)
		bob.publish(microphone("bob-mic"), camera("bob-cam", "l", "m", "h"))
	})
	mids = []string{"3", "4"}
	s.step("ana publishes", func() {
		s.addPeer(ana, o)
		ana.connect()
		ana.await("offerData")
		ana.addSources(microphone("mic"), camera("cam", "l", "m", "h"), screen("screen"))
		if ana.kind.connect["fjordPool"] != nil {
			mids = []string{"3", "5"}
			show(ana, "bob", "bob-cam")
		}
	}, flows(bob, "2", "3", "4"))
	s.step("ana changes her state", func() {
		ana.say("disableTrackEncoding", object{"trackId": "cam", "encoding": "h"})
		ana.sayCustom("setTargetTrackVariant", object{"trackId": "bob-cam", "variant": "l"})
		bob.say("disableTrackEncoding", object{"trackId": "bob-cam", "encoding": "h"})
		if ana.extensions {
			ana.sayCustom("setTargetTrackVariant", object{"trackId": "bob-cam", "variant": "l", "height": 180})
			ana.sayCustom("trackVariantBitrates", object{"trackId": "cam", "variantBitrates": object{"l": 50_000}, "variantHeights": object{"l": 180, "m": 360, "h": 720}})
			ana.say("muteTrack", object{"trackId": "screen", "muted": true})
			ana.say("setSelection", object{"audio": true, "video": true, "endpoints": object{"cy": false}, "tracks": object{"other": false}})
			ana.say("playbackStats", object{"audioMs": 1000, "concealedMs": 10, "videoMs": 1000, "frozenMs": 10, "roundTripMs": 20, "userAgent": "test"})
		}
	}, flows(ana, mids...))
	s.awaitMeasurements(ana)
	return mids
}

// A move sends a snapshot and a report. The target gets the committed samples in their place, and must
// continue the call from them. The move back shows that it has restored all of their fields.
func TestMoveFormats(t *testing.T) {
	for name, k := range map[string]kind{"plain": fishjamSDK, "resumable": fjordClient, "pool": poolClient} {
		t.Run(name, func(t *testing.T) {
			sfupeer.Simulate(t, func(t *testing.T) {
				file := "move-" + name + ".json"
				var committed object
				if !*update {
					text, err := os.ReadFile(filepath.Join("testdata", file))
					check(t, err)
					committed = decode[object](t, text)
				}
				a, b := twoNodes(t)
				ana, bob := a.newClient("ana", k), a.newClient("bob", fjordClient)
				mids := call(a.scenario, ana, bob, sfu.PeerOptions{Standbys: []string{b.relay.TurnServers()}})
				continues := func(at *node) {
					at.step("the call continues", func() {}, flows(ana, mids...), flows(bob, "2", "4"))
					at.awaitMeasurements(ana)
				}

				first := a.move(ana, committed)
				want := sample(t, file, first)
				compareShapes(t, "the first move", want, first)
				continues(b)
				compareShapes(t, "the move back", want, b.move(ana, nil))
				continues(a)
			})
		})
	}
}

// Only a client without extensions has checkpoints: the others resume or join again.
func TestCheckpointFormat(t *testing.T) {
	t.Parallel()
	a, standby := newScenario(t), newScenario(t)
	var newest atomic.Pointer[[]byte]
	newest.Store(new([]byte))
	ana, bob := a.newClient("ana", fishjamSDK), a.newClient("bob", fjordClient)
	call(a, ana, bob, sfu.PeerOptions{
		Standbys:    []string{standby.lab.Engine.NewRelay().TurnServers()},
		Checkpoints: func(text []byte) { newest.Store(&text) },
	})
	// A checkpoint is made only after a change, and this one follows the measurements.
	ana.say("updateEndpointMetadata", object{"metadata": object{"name": "Ana"}})
	var text []byte
	wait.For(t, "a checkpoint with ana's new name", func() bool {
		text = *newest.Load()
		return bytes.Contains(text, []byte(`"Ana"`))
	})
	current := decode[object](t, text)
	want := sample(t, "checkpoint.json", current)
	compareShapes(t, "the checkpoint", want, current)

	recoverFrom(standby, encode(t, want))
}

// recoverFrom continues ana's session of call from a checkpoint. Pion cannot take new keys in an ICE
// restart, so a new connection with the same m-lines responds.
func recoverFrom(s *scenario, checkpoint json.RawMessage) {
	ana, bob := s.newClient("ana", fishjamSDK), s.newClient("bob", fjordClient)
	s.step("bob publishes", func() {
		bob.rules.Identity = sfu.Identity{Subject: "user-2", Attributes: `{"role":"guest"}`}
		s.join(bob)
		bob.publish(microphone("bob-mic"), camera("bob-cam", "l", "m", "h"))
	})
	s.step("ana's session continues from the checkpoint", func() {
		ana.media = newConnection(s.t)
		ana.addSources(microphone("mic"), camera("cam", "l", "m", "h"), screen("screen"))
		s.addPeer(ana, sfu.PeerOptions{Checkpoint: checkpoint, Checkpoints: func([]byte) {}})
	}, flows(ana, "3", "4"), flows(bob, "2", "3", "4"))
	// There is no file for this transcript, because the order of the restored tracks is not defined.
	for _, part := range []string{
		`<- custom/sdpAnswer {"midToTrackId":{"0":"mic","1":"cam","2":"screen","3":"bob-mic","4":"bob-cam"}`,
		`<- endpointAdded {"id":"ana","metadata":{"name":"Ana"}`,
		`"activeEncodings":["l","m","h"],"disabledEncodings":["h"]`,
	} {
		if !strings.Contains(s.text.String(), part) {
			s.t.Errorf("the recovery lacks %s:\n%s", part, &s.text)
		}
	}
}
