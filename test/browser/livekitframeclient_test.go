//go:build e2e

package browser

import (
	"encoding/json"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/pion/webrtc/v4"
	"github.com/pion/webrtc/v4/pkg/media"
	"google.golang.org/protobuf/proto"

	testcall "github.com/fjord-media/fjord/internal/testkit/call"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// frameClient has the websocket and the peer connections of a frameReplay. It handles responses only during await.
type frameClient struct {
	t     *testing.T
	step  string // for failures
	http  *http.Client
	tasks sync.WaitGroup

	ws        *websocket.Conn
	incoming  chan []byte
	responses []*lkpb.SignalResponse // of this websocket

	publisher, subscriber *webrtc.PeerConnection
	reliable              *webrtc.DataChannel
	trickled              map[lkpb.SignalTarget][]webrtc.ICECandidateInit // not yet applied
	owesOffer             bool                                            // the server has asked for one
	ownOffer              bool                                            // the pending offer is not the table's, nor is its answer
}

func newFrameClient(t *testing.T, l *lkLab) *frameClient {
	c := &frameClient{t: t, trickled: map[lkpb.SignalTarget][]webrtc.ICECandidateInit{}}
	t.Cleanup(c.tasks.Wait)
	network, err := testcall.Options(l.Clients)
	c.check(err)
	c.http = network.HTTP

	var settings webrtc.SettingEngine
	network.Setting(&settings)
	for _, into := range []**webrtc.PeerConnection{&c.publisher, &c.subscriber} {
		pc, err := webrtc.NewAPI(webrtc.WithSettingEngine(settings)).NewPeerConnection(webrtc.Configuration{})
		c.check(err)
		t.Cleanup(func() { _ = pc.Close() })
		*into = pc
	}

	c.reliable, err = c.publisher.CreateDataChannel("_reliable", nil)
	c.check(err)
	return c
}

func (c *frameClient) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatalf("%s: %v", c.step, err)
	}
}

func (c *frameClient) open(target, token string) {
	if c.ws != nil {
		c.await(func() bool { return c.stable() && !c.owesOffer })
		_ = c.ws.CloseNow()
	}

	ctx := c.t.Context()
	options := &websocket.DialOptions{HTTPClient: c.http, HTTPHeader: http.Header{"Authorization": {"Bearer " + token}}}
	ws, _, err := websocket.Dial(ctx, "ws://"+spanlab.Balancer+target, options)
	c.check(err)

	incoming := make(chan []byte)
	c.ws, c.incoming = ws, incoming
	c.responses = nil
	c.tasks.Go(func() {
		defer func() { _ = ws.CloseNow() }()
		for {
			_, message, err := ws.Read(ctx)
			if err != nil {
				return
			}
			select {
			case incoming <- message:
			case <-ctx.Done():
			}
		}
	})
}

func (c *frameClient) send(r *lkpb.SignalRequest) {
	// After a leave, the server may close before the table has ended. A needed request shows in its missing response.
	_ = c.ws.Write(c.t.Context(), websocket.MessageBinary, c.encode(r))
}

func (c *frameClient) await(done func() bool) {
	limit := time.After(spanlab.Limit)
	for !done() {
		select {
		case message := <-c.incoming:
			r := &lkpb.SignalResponse{}
			c.check(proto.Unmarshal(message, r))
			c.handle(r)
		case <-time.After(10 * time.Millisecond):
		case <-limit:
			c.t.Fatalf("%s: timed out; the other responses are %.300v", c.step, c.responses)
		}
	}
}

func (c *frameClient) handle(r *lkpb.SignalResponse) {
	if r.GetAnswer() == nil || !c.ownOffer {
		c.responses = append(c.responses, r)
	}

	switch m := r.Message.(type) {
	case *lkpb.SignalResponse_Offer:
		c.answer(m.Offer)
	case *lkpb.SignalResponse_Answer:
		c.ownOffer = false
		c.check(c.publisher.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: m.Answer.Sdp}))
	case *lkpb.SignalResponse_Trickle:
		var candidate webrtc.ICECandidateInit
		c.check(json.Unmarshal([]byte(m.Trickle.CandidateInit), &candidate))
		c.trickled[m.Trickle.Target] = append(c.trickled[m.Trickle.Target], candidate)
	case *lkpb.SignalResponse_MediaSectionsRequirement:
		for range m.MediaSectionsRequirement.NumAudios { // the observer has no video
			_, err := c.publisher.AddTransceiverFromKind(webrtc.RTPCodecTypeAudio, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionRecvonly})
			c.check(err)
		}
		c.owesOffer = true
	}

	c.addCandidates(c.publisher, lkpb.SignalTarget_PUBLISHER)
	c.addCandidates(c.subscriber, lkpb.SignalTarget_SUBSCRIBER)
	if c.owesOffer && c.stable() {
		c.send(&lkpb.SignalRequest{Message: &lkpb.SignalRequest_Offer{Offer: &lkpb.SessionDescription{Type: "offer", Sdp: c.offer(false)}}})
		c.ownOffer = true
	}
}

func (c *frameClient) addCandidates(pc *webrtc.PeerConnection, target lkpb.SignalTarget) {
	if pc.RemoteDescription() == nil || pc.SignalingState() != webrtc.SignalingStateStable {
		return
	}
	for _, candidate := range c.trickled[target] {
		c.check(pc.AddICECandidate(candidate))
	}
	delete(c.trickled, target)
}

func (c *frameClient) stable() bool {
	return c.publisher.SignalingState() == webrtc.SignalingStateStable
}

func (c *frameClient) offer(restart bool) string {
	c.await(c.stable)
	c.owesOffer = false
	offer, err := c.publisher.CreateOffer(&webrtc.OfferOptions{ICERestart: restart})
	c.check(err)
	return c.apply(c.publisher, offer)
}

func (c *frameClient) answer(offer *lkpb.SessionDescription) {
	c.check(c.subscriber.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeOffer, SDP: offer.Sdp}))
	answer, err := c.subscriber.CreateAnswer(nil)
	c.check(err)

	description := &lkpb.SessionDescription{Type: "answer", Sdp: c.apply(c.subscriber, answer), Id: offer.Id}
	c.send(&lkpb.SignalRequest{Message: &lkpb.SignalRequest_Answer{Answer: description}})
}

// apply returns a local description with its candidates.
func (c *frameClient) apply(pc *webrtc.PeerConnection, d webrtc.SessionDescription) string {
	gathered := webrtc.GatheringCompletePromise(pc)
	c.check(pc.SetLocalDescription(d))
	select {
	case <-gathered:
	case <-time.After(spanlab.Limit):
		c.t.Fatalf("%s: no candidates", c.step)
	}
	return pc.LocalDescription().SDP
}

func (c *frameClient) connected() bool {
	publishes := c.publisher.ICEConnectionState() == webrtc.ICEConnectionStateConnected && c.reliable.ReadyState() == webrtc.DataChannelStateOpen
	subscribes := c.subscriber.RemoteDescription() == nil || c.subscriber.ConnectionState() == webrtc.PeerConnectionStateConnected
	return publishes && subscribes
}

// addMicrophone sends silence, because livekit-server publishes a track at its first packet.
func (c *frameClient) addMicrophone() {
	track, err := webrtc.NewTrackLocalStaticSample(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus}, "mic", "mic")
	c.check(err)
	_, err = c.publisher.AddTransceiverFromTrack(track, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionSendonly})
	c.check(err)

	silence := media.Sample{Data: []byte{0xf8, 0xff, 0xfe}, Duration: 20 * time.Millisecond}
	c.tasks.Go(func() {
		for ; c.t.Context().Err() == nil; time.Sleep(silence.Duration) {
			_ = track.WriteSample(silence) // it fails while ICE restarts
		}
	})
}
