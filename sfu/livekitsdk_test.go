package sfu_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/pion/webrtc/v4"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/cli/mediaclient"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu"
)

// screen counts the video packets that a Pion connection gets, by the codec of their payload type.
type screen struct {
	packets map[string]*atomic.Int64
	garbled atomic.Int64 // the payload is of another codec
	layer   atomic.Int64 // of the newest packet
	tracks  atomic.Int64
}

func newScreen(pc *webrtc.PeerConnection) *screen {
	s := &screen{packets: map[string]*atomic.Int64{"VP8": {}, "VP9": {}, "H264": {}, "H265": {}, "AV1": {}}}
	pc.OnTrack(func(track *webrtc.TrackRemote, _ *webrtc.RTPReceiver) {
		s.tracks.Add(1)
		for p, _, err := track.ReadRTP(); err == nil; p, _, err = track.ReadRTP() {
			codec := strings.TrimPrefix(track.Codec().MimeType, "video/")
			if _, ok := mediaclient.MadeAt(codec, p.Payload); ok {
				s.layer.Store(int64(mediaclient.LayerOf(codec, p.Payload)))
				s.packets[codec].Add(1)
			} else if len(p.Payload) > 0 {
				s.garbled.Add(1)
			}
		}
	})
	return s
}

func (s *screen) plays(t *testing.T, codec string) {
	t.Helper()
	had := s.packets[codec].Load()
	wait.For(t, "packets of "+codec, func() bool { return s.packets[codec].Load() > had+30 })
	if n := s.garbled.Load(); n > 0 {
		t.Fatalf("%d packets have the payload type of another codec", n)
	}
}

// liveKitSDK takes the steps of LiveKit's Go SDK with Pion, and those of the websocket's handler in a move.
type liveKitSDK struct {
	*screen
	t       *testing.T
	id      string
	at      *relayed
	tasks   *run.Group
	mailbox chan func()

	refused, moves atomic.Int64
	enabled        atomic.Value // the layers of the backup in the last update, such as "qh"

	// of the mailbox
	peer            *sfu.Peer
	hello           lk.Hello
	sent            [][]byte // on this websocket
	pc, second      *webrtc.PeerConnection
	offering, again bool
	backup          *sfupeer.Source
	sid             string // of the newest main track
	addedBackup     bool
}

// joinLiveKit connects a client that has VP8 and further codecs.
func joinLiveKit(t *testing.T, at *relayed, id string, oneConnection bool, codecs ...string) *liveKitSDK {
	c := &liveKitSDK{t: t, id: id, at: at, mailbox: make(chan func(), 1000), tasks: run.NewGroup(context.Background(), id, nil), pc: sfupeer.NewConnection(t, codecs...)}
	t.Cleanup(c.tasks.Stop)
	if c.second = c.pc; !oneConnection {
		c.second = sfupeer.NewConnection(t, codecs...)
	}
	c.screen = newScreen(c.second)
	c.enabled.Store("")
	c.hello = lk.Hello{Profile: lk.Profile{SID: lk.NewParticipantSID(id)}, Permission: &lkpb.ParticipantPermission{CanPublish: true, CanSubscribe: true}, OneConnection: oneConnection}
	c.tasks.Go("mailbox", func(ctx context.Context) error {
		for {
			select {
			case fn := <-c.mailbox:
				fn()
			case <-ctx.Done():
				return nil
			}
		}
	})
	c.do(func() {
		var err error
		c.peer, err = at.room.AddPeer(sfu.PeerOptions{ID: id, Dialect: lk.Dialect, Simulcast: true})
		c.check(err)
		c.connect(false, false)
	})
	wait.For(t, id+" connects", func() bool { return c.pc.ConnectionState() == webrtc.PeerConnectionStateConnected })
	return c
}

func (c *liveKitSDK) check(err error) {
	if err != nil && c.t.Context().Err() == nil {
		c.t.Errorf("%s: %v", c.id, err)
	}
}

func (c *liveKitSDK) do(fn func()) {
	done := make(chan struct{})
	c.mailbox <- func() { fn(); close(done) }
	<-done
}

func (c *liveKitSDK) connect(resume, continues bool) {
	c.peer.Reattach(func(frame []byte) { c.mailbox <- func() { c.handle(frame) } })
	c.hello.Request, _ = proto.Marshal(&lkpb.JoinRequest{
		Reconnect: resume, ClientInfo: &lkpb.ClientInfo{Sdk: lkpb.ClientInfo_GO}, ConnectionSettings: &lkpb.ConnectionSettings{AutoSubscribe: true},
	})
	if c.hello.Continues = continues; !continues {
		c.sent = nil
	}
	for _, frame := range slices.Concat([][]byte{lk.EncodeHello(c.hello)}, c.sent) {
		c.check(c.peer.Receive(frame))
	}
}

// say takes the text format of a request.
func (c *liveKitSDK) say(format string, args ...any) {
	var r lkpb.SignalRequest
	c.check(prototext.Unmarshal(fmt.Appendf(nil, format, args...), &r))
	request, _ := proto.Marshal(&r)
	c.sent = append(c.sent, lk.EncodeRequest(uint64(len(c.sent)+1), request))
	_ = c.peer.Receive(c.sent[len(c.sent)-1]) // during a move, connect repeats it
}

func (c *liveKitSDK) offer(restart bool) {
	if c.again = c.offering; c.offering {
		return
	}
	offer, err := c.pc.CreateOffer(&webrtc.OfferOptions{ICERestart: restart})
	c.check(cmp.Or(err, c.pc.SetLocalDescription(offer)))
	c.offering = true
	c.say("offer {sdp: %q}", offer.SDP)
}

func (c *liveKitSDK) handle(frame []byte) {
	out, _ := lk.DecodeOutbound(frame)
	var r lkpb.SignalResponse
	c.check(proto.Unmarshal(out.Response, &r))
	switch m := r.Message.(type) {
	case *lkpb.SignalResponse_Join:
		_, err := c.pc.CreateDataChannel("_reliable", nil)
		c.check(err)
		c.offer(false)
	case *lkpb.SignalResponse_Answer:
		c.check(c.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: m.Answer.Sdp}))
		if c.offering = false; c.again {
			c.offer(false)
		}
	case *lkpb.SignalResponse_Offer:
		c.check(c.second.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeOffer, SDP: m.Offer.Sdp}))
		answer, err := c.second.CreateAnswer(nil)
		c.check(cmp.Or(err, c.second.SetLocalDescription(answer)))
		c.say("answer {sdp: %q id: %d}", answer.SDP, m.Offer.Id)
	case *lkpb.SignalResponse_MediaSectionsRequirement:
		for range m.MediaSectionsRequirement.NumVideos {
			_, err := c.pc.AddTransceiverFromKind(webrtc.RTPCodecTypeVideo, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionRecvonly})
			c.check(err)
		}
		c.offer(false)
	case *lkpb.SignalResponse_TrackPublished:
		c.sid = m.TrackPublished.Track.Sid
	case *lkpb.SignalResponse_SubscribedQualityUpdate:
		for _, codec := range m.SubscribedQualityUpdate.SubscribedCodecs[1:] {
			c.followUpdate(codec)
		}
	case *lkpb.SignalResponse_SubscriptionResponse:
		c.refused.Add(1)
	case *lkpb.SignalResponse_Leave:
		if m.Leave.Action != lkpb.LeaveRequest_RESUME {
			c.check(fmt.Errorf("the session ends: %v", m.Leave))
			return
		}
		c.connect(true, false)
	case *lkpb.SignalResponse_Reconnect:
		c.offer(true)
	}
}

// followUpdate adds the backup when it is first enabled, and then stops and restarts its layers.
func (c *liveKitSDK) followUpdate(codec *lkpb.SubscribedCodec) {
	enabled := ""
	for i, q := range codec.Qualities {
		if c.backup.Disable(i, !q.Enabled); q.Enabled {
			enabled += "qhf"[i : i+1]
		}
	}
	if enabled != "" && !c.addedBackup {
		c.addedBackup = true
		c.check(c.backup.Attach(c.pc, c.tasks))
		c.say("add_track {cid: %q sid: %q simulcast_codecs {codec: %q cid: %[1]q}}", c.backup.ID, c.sid, codec.Codec)
		c.offer(false)
	}
	c.enabled.Store(enabled)
}

// publish takes nil for no backup.
func (c *liveKitSDK) publish(main, backup *sfupeer.Source) {
	c.do(func() {
		codecs := fmt.Sprintf("simulcast_codecs {codec: %q}", "video/"+main.Codec)
		if c.backup = backup; backup != nil {
			codecs += fmt.Sprintf(" simulcast_codecs {codec: %q}", "video/"+backup.Codec)
		}
		c.check(main.Attach(c.pc, c.tasks))
		c.say("add_track {cid: %q type: VIDEO source: CAMERA %s}", main.ID, codecs)
		c.offer(false)
	})
}

func (c *liveKitSDK) leave() { c.do(c.peer.Close) }

func (c *liveKitSDK) move(to *relayed, from, target string) {
	c.t.Helper()
	var arrived *sfu.Peer
	id, admitted := fmt.Sprint(c.id, c.moves.Add(1)), make(chan error, 1)
	err := c.at.relay.Move(c.t.Context(), "room", c.id, target, id, func(offer string) {
		go func() {
			admitted <- to.relay.Admit(c.t.Context(), "room", c.id, from, id, offer, func() (err error) {
				if arrived, err = to.room.AddPeer(sfu.PeerOptions{ID: c.id, Simulcast: true, Arriving: true}); err == nil {
					arrived.Attach(func([]byte) {})
				}
				return err
			})
		}()
	}, func() error { return nil })
	if err = cmp.Or(err, <-admitted); err != nil {
		c.t.Fatalf("the move of %s to %s: %v", c.id, target, err)
	}
	c.do(func() {
		c.peer.Close()
		c.peer, c.at = arrived, to
		c.connect(true, true)
	})
}
