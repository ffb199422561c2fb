package sfu_test

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"testing"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
)

// This file is a whole signaling protocol, "tiny", with its client. It shows that a dialect needs no
// edit elsewhere, and is the example in the comment of package dialect.

// tinyFrame is a message in either direction.
//
//	client: join, publish (it wants to offer), offer, applied, leave
//	server: joined, added, removed, request (for an offer), answer
type tinyFrame struct {
	Op     string
	SDP    string
	Tracks map[string]string // ids by mid
	IDs    []string
	Lines  subscription.Lines
}

// tinyDialect implements dialect.Dialect.
type tinyDialect struct {
	dialect.NoContinuity
	peer dialect.Peer
	send func([]byte)
}

func newTinyDialect(p dialect.Peer) (dialect.Dialect, error) { return &tinyDialect{peer: p}, nil }

func (d *tinyDialect) Attach(send func([]byte)) { d.send = send }

func (d *tinyDialect) Receive(frame []byte) (func(), error) {
	var f tinyFrame
	err := json.Unmarshal(frame, &f)
	return func() { d.handle(f) }, err
}

func (d *tinyDialect) tell(f tinyFrame) {
	if d.send != nil {
		d.send(forward.RawJSON(f))
	}
}

func (d *tinyDialect) handle(f tinyFrame) {
	c, joined := d.peer.Client().(*tinyCall)
	switch {
	case f.Op == "join":
		_ = d.peer.Join(dialect.Join{ // it fails only for a second join, or in a closed room
			Profile: connection.Profile{KeepsCredentials: true, SilenceLimit: sfupeer.Limit},
			Client:  func(s dialect.Session) dialect.Client { return &tinyCall{dialect: d, session: s} },
		})
	case !joined:
	case f.Op == "publish":
		c.request()
	case f.Op == "offer":
		c.answer(f)
	case f.Op == "applied":
		c.applied = true
		c.finish()
	case f.Op == "leave":
		d.peer.Leave()
	}
}

// tinyCall implements dialect.Client. It runs one round of request, offer, answer and applied at a time.
type tinyCall struct {
	dialect *tinyDialect
	session dialect.Session

	running, applied, again bool
}

func (c *tinyCall) Negotiating() bool    { return c.running }
func (c *tinyCall) Mover() dialect.Mover { return nil }
func (c *tinyCall) Media(forward.Event)  {}

func (c *tinyCall) Room(u dialect.Update) {
	if _, ok := u.(dialect.Joined); ok {
		c.dialect.tell(tinyFrame{Op: "joined"})
	}
}

func (c *tinyCall) Subscription(e subscription.Event) {
	switch e := e.(type) {
	case subscription.NegotiationNeeded:
		c.request()
	case subscription.Added:
		for _, t := range e.Tracks {
			c.dialect.tell(tinyFrame{Op: "added", IDs: []string{t.ID()}})
		}
	case subscription.Removed:
		c.dialect.tell(tinyFrame{Op: "removed", IDs: e.TrackIDs})
	}
}

func (c *tinyCall) Connection(e connection.Event) {
	if _, ok := e.(connection.Ready); ok {
		c.finish()
	}
}

func (c *tinyCall) request() {
	if c.running {
		c.again = true
		return
	}
	err := c.session.Connection().Open()
	if err != nil {
		c.session.Fail(err)
		return
	}
	c.running = true
	c.again = false
	c.session.Subscriptions().Apply(subscription.Requested{})
	c.dialect.tell(tinyFrame{Op: "request", Lines: c.session.Subscriptions().Lines()})
}

func (c *tinyCall) answer(f tinyFrame) {
	conn, offer := c.session.Connection(), connection.Offer{SDP: f.SDP, Tracks: map[string]connection.OfferedTrack{}}
	for mid, id := range f.Tracks {
		offer.Tracks[mid] = connection.OfferedTrack{ID: id}
	}
	var answer connection.Answer
	n, err := dialect.Negotiate(c.dialect.peer, c.session, offer)
	if err == nil {
		answer, err = conn.Answer(n)
	}
	if err != nil {
		c.session.Fail(err)
		return
	}
	c.dialect.tell(tinyFrame{Op: "answer", SDP: answer.SDP, Tracks: n.Tracks})
	conn.Publish(n)
	c.session.Subscriptions().Apply(subscription.Answered{})
}

// finish ends a round when the client has applied the answer and DTLS is done, in either order.
func (c *tinyCall) finish() {
	if !c.applied || !c.session.Connection().Status().Ready {
		return
	}
	c.running = false
	c.applied = false
	c.session.Subscriptions().Apply(subscription.Applied{})
	if c.again {
		c.request()
	}
}

// tinyClient speaks the protocol with Pion. It handles frames only within until.
type tinyClient struct {
	t      *testing.T
	peer   *sfu.Peer
	pc     *webrtc.PeerConnection
	frames chan []byte

	joined  bool
	known   []string // track ids
	lines   subscription.Lines
	mids    map[string]string // by track id
	flowing sync.Map          // the mids on which packets have arrived
}

func joinTiny(t *testing.T, room *sfu.Room, id string) *tinyClient {
	peer, err := room.AddPeer(sfu.PeerOptions{ID: id, Dialect: "tiny"})
	if err != nil {
		t.Fatal(err)
	}
	c := &tinyClient{t: t, peer: peer, pc: sfupeer.NewConnection(t), frames: make(chan []byte, 100), mids: map[string]string{}}
	c.pc.OnTrack(func(_ *webrtc.TrackRemote, r *webrtc.RTPReceiver) { c.flowing.Store(r.RTPTransceiver().Mid(), true) })
	peer.Attach(func(frame []byte) { c.frames <- frame })
	c.say(tinyFrame{Op: "join"})
	c.until(id+" has joined", func() bool { return c.joined })
	return c
}

func (c *tinyClient) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *tinyClient) say(f tinyFrame) { c.check(c.peer.Receive(forward.RawJSON(f))) }

func (c *tinyClient) until(what string, ok func() bool) {
	c.t.Helper()
	wait.For(c.t, what, func() bool {
		for len(c.frames) > 0 {
			var f tinyFrame
			c.check(json.Unmarshal(<-c.frames, &f))
			c.handle(f)
		}
		return ok()
	})
}

func (c *tinyClient) handle(f tinyFrame) {
	switch f.Op {
	case "joined":
		c.joined = true
	case "added":
		c.known = append(c.known, f.IDs...)
	case "removed":
		c.known = slices.DeleteFunc(c.known, func(id string) bool { return slices.Contains(f.IDs, id) })
	case "request":
		c.offer(f.Lines)
	case "answer":
		for mid, id := range f.Tracks {
			c.mids[id] = mid
		}
		c.check(c.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: f.SDP}))
		c.say(tinyFrame{Op: "applied"})
	}
}

func (c *tinyClient) offer(lines subscription.Lines) {
	missing := map[webrtc.RTPCodecType]int{webrtc.RTPCodecTypeAudio: lines.Audio - c.lines.Audio, webrtc.RTPCodecTypeVideo: lines.Video - c.lines.Video}
	c.lines = lines
	for kind, count := range missing {
		for range count {
			_, err := c.pc.AddTransceiverFromKind(kind, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionRecvonly})
			c.check(err)
		}
	}
	offer, err := c.pc.CreateOffer(nil)
	c.check(err)
	c.check(c.pc.SetLocalDescription(offer))
	f := tinyFrame{Op: "offer", SDP: offer.SDP, Tracks: map[string]string{}}
	for _, t := range c.pc.GetTransceivers() {
		if t.Sender() != nil && t.Sender().Track() != nil {
			f.Tracks[t.Mid()] = t.Sender().Track().ID()
		}
	}
	c.say(f)
}

func (c *tinyClient) publish(source *sfupeer.Source) {
	tasks := run.NewGroup(context.Background(), "tiny", nil)
	c.t.Cleanup(tasks.Stop)
	c.check(source.Attach(c.pc, tasks))
	c.say(tinyFrame{Op: "publish"})
}

func (c *tinyClient) receives(id string) bool {
	_, flows := c.flowing.Load(c.mids[id])
	return flows && slices.Contains(c.known, id)
}

func TestAnotherDialectSharesARoom(t *testing.T) {
	t.Parallel()
	lab := sfupeer.NewLab(t)
	lab.Engine.AddDialect("tiny", newTinyDialect)
	room := lab.Room(sfu.RoomOptions{})
	ana, _ := lab.Join(room, "ana", sfupeer.Options{})
	tiny := joinTiny(t, room, "tiny")

	tiny.publish(&sfupeer.Source{ID: "cam", Kind: "video", Codec: "VP8"})
	tiny.until("Fishjam's dialect receives the camera", func() bool { return ana.Received("cam").Packets > 10 })

	tiny.check(ana.Publish(&sfupeer.Source{ID: "mic", Kind: "audio", Codec: "opus"}))
	tiny.until("the new dialect receives the microphone", func() bool { return tiny.receives("mic") })

	late := joinTiny(t, room, "late")
	late.until("a late peer receives both", func() bool { return late.receives("mic") && late.receives("cam") })
	tiny.say(tinyFrame{Op: "leave"})
	late.until("the camera is removed", func() bool { return slices.Equal(late.known, []string{"mic"}) })
}
