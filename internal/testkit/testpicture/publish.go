package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/coder/websocket"
	"github.com/pion/webrtc/v4"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/base/run"
	pb "github.com/fjord-media/fjord/proto"
)

// writeLimit bounds each message to the server, and the handshake.
const writeLimit = 10 * time.Second

// reasonWait is how long the websocket has to say why media ended.
const reasonWait = 2 * time.Second

// errRemoved says that somebody took the picture's peer or its room away.
var errRemoved = errors.New("removed by the server")

// publisher is a peer that only sends.
type publisher struct {
	socket *websocket.Conn
	media  *webrtc.PeerConnection
	loop   *loop
}

// publish sends the picture and the sound as the peer of a token until ctx is
// done or the connection ends, and returns why. It calls started when media flow.
func publish(ctx context.Context, url, token string, started func()) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	dial, done := context.WithTimeout(ctx, writeLimit)
	defer done()
	socket, _, err := websocket.Dial(dial, url, nil)
	if err != nil {
		return err
	}
	defer func() { _ = socket.CloseNow() }()
	socket.SetReadLimit(1 << 20)

	p := &publisher{socket: socket}
	if p.loop, err = newLoop(); err != nil {
		return err
	}
	if p.media, err = newConnection(p.loop); err != nil {
		return err
	}
	tasks := run.NewGroup(ctx, "testpicture", nil)
	defer func() {
		cancel(nil)
		_ = p.media.GracefulClose()
		_ = tasks.Wait(context.Background()) // nothing holds them up any more
	}()
	p.media.OnConnectionStateChange(func(s webrtc.PeerConnectionState) {
		if s == webrtc.PeerConnectionStateFailed || s == webrtc.PeerConnectionStateClosed {
			time.AfterFunc(reasonWait, func() { cancel(errors.New("no way for media to the server")) })
		}
	})
	for _, sender := range p.media.GetSenders() {
		tasks.Go("repeat lost packets", func(context.Context) error { return handleReports(sender) })
	}
	tasks.Go("play", func(ctx context.Context) error {
		p.loop.play(ctx, func() bool { return p.media.ConnectionState() == webrtc.PeerConnectionStateConnected }, started)
		return nil
	})

	err = p.write(ctx, &pb.PeerMessage{Content: &pb.PeerMessage_AuthRequest_{AuthRequest: &pb.PeerMessage_AuthRequest{Token: token}}})
	for err == nil {
		err = p.read(ctx)
	}
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	return err
}

// newConnection prepares Pion to send and to look for the server on all networks
// of this machine, loopback too.
func newConnection(l *loop) (*webrtc.PeerConnection, error) {
	setting := webrtc.SettingEngine{}
	setting.SetIncludeLoopbackCandidate(true)
	media, err := webrtc.NewAPI(webrtc.WithSettingEngine(setting)).NewPeerConnection(webrtc.Configuration{BundlePolicy: webrtc.BundlePolicyMaxBundle})
	if err != nil {
		return nil, err
	}
	for _, t := range l.tracks() {
		if _, err := media.AddTransceiverFromTrack(t, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionSendonly}); err != nil {
			return nil, errors.Join(err, media.Close())
		}
	}
	return media, nil
}

// handleReports has Pion do what receivers ask for: it does so as their messages
// are read.
func handleReports(sender *webrtc.RTPSender) error {
	for b := make([]byte, 1500); ; {
		if _, _, err := sender.Read(b); err != nil {
			return nil // closed
		}
	}
}

func (p *publisher) write(ctx context.Context, m *pb.PeerMessage) error {
	b, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, writeLimit)
	defer cancel()
	return p.socket.Write(ctx, websocket.MessageBinary, b)
}

// say sends a media event.
func (p *publisher) say(ctx context.Context, kind string, data any) error {
	text, err := json.Marshal(map[string]any{"type": kind, "data": data})
	if err != nil {
		return err
	}
	return p.write(ctx, &pb.PeerMessage{Content: &pb.PeerMessage_MediaEvent_{MediaEvent: &pb.PeerMessage_MediaEvent{Data: string(text)}}})
}

// read waits for a message and answers it.
func (p *publisher) read(ctx context.Context) error {
	_, b, err := p.socket.Read(ctx)
	var closed websocket.CloseError
	if errors.As(err, &closed) && (strings.HasPrefix(closed.Reason, "Peer removed") || closed.Reason == "Room stopped") {
		return fmt.Errorf("%w (%s)", errRemoved, closed.Reason)
	}
	if err != nil {
		return err
	}
	var m pb.PeerMessage
	if err := proto.Unmarshal(b, &m); err != nil {
		return err
	}
	if m.GetAuthenticated() != nil {
		return p.say(ctx, "connect", map[string]any{"metadata": map[string]any{"name": "Test pattern"}})
	}
	if m.GetMediaEvent() == nil {
		return nil
	}
	var e struct {
		Type string `json:"type"`
		Data struct {
			Type string          `json:"type"`
			Data json.RawMessage `json:"data"`
		} `json:"data"`
	}
	if err := json.Unmarshal([]byte(m.GetMediaEvent().GetData()), &e); err != nil {
		return err
	}
	if e.Type == "connected" {
		return p.say(ctx, "custom", map[string]any{"type": "renegotiateTracks"})
	}
	switch e.Data.Type {
	case "offerData": // also when others publish; what they send is not asked for
		return p.offer(ctx)
	case "sdpAnswer":
		return p.answer(e.Data.Data)
	case "candidate":
		var candidate webrtc.ICECandidateInit
		if err := json.Unmarshal(e.Data.Data, &candidate); err != nil {
			return err
		}
		return p.media.AddICECandidate(candidate)
	}
	return nil
}

// offer offers the picture and the sound. Nothing interrupts them in later
// rounds: ICE goes on as it is.
func (p *publisher) offer(ctx context.Context) error {
	offer, err := p.media.CreateOffer(nil)
	if err != nil {
		return err
	}
	if err := p.media.SetLocalDescription(offer); err != nil {
		return err
	}
	mids, metadata := map[string]string{}, map[string]any{}
	for _, t := range p.media.GetTransceivers() {
		id := t.Sender().Track().ID()
		mids[t.Mid()] = id
		metadata[id] = map[string]any{"type": map[webrtc.RTPCodecType]string{
			webrtc.RTPCodecTypeVideo: "test picture", webrtc.RTPCodecTypeAudio: "microphone",
		}[t.Kind()]}
	}
	return p.say(ctx, "custom", map[string]any{"type": "sdpOffer", "data": map[string]any{
		"sdpOffer": offer, "midToTrackId": mids, "trackIdToTrackMetadata": metadata,
	}})
}

func (p *publisher) answer(data []byte) error {
	var answer webrtc.SessionDescription
	if err := json.Unmarshal(data, &answer); err != nil {
		return err
	}
	return p.media.SetRemoteDescription(answer)
}

// socketURL is where a peer connects to: the REST interface names it without a
// scheme.
func socketURL(api, address string) string {
	if strings.HasPrefix(api, "https:") {
		return "wss://" + address
	}
	return "ws://" + address
}
