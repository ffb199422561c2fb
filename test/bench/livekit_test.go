//go:build bench && linux

package bench

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"sync"
	"time"

	"github.com/coder/websocket"
	"github.com/pion/webrtc/v4"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/cli/loadtest"
	"github.com/fjord-media/fjord/internal/cli/mediaclient"
)

// liveKit is a LiveKit server: protobuf over a websocket, and two connections for media.
// The client offers the one that it publishes on, the server the one that it sends on.
type liveKit struct {
	process
	at    string
	tasks *run.Group
}

// Fields of SignalRequest and SignalResponse (livekit_rtc.proto).
const (
	sayOffer, sayAnswer, sayTrickle, sayAddTrack, sayLeave                       = 1, 2, 3, 4, 8
	hearJoin, hearAnswer, hearOffer, hearTrickle, hearPublished protowire.Number = 1, 2, 3, 4, 6
)

// Join implements loadtest.Server.
func (l *liveKit) Join(ctx context.Context, p loadtest.Person) (leave func(), err error) {
	api, err := mediaclient.NewAPI(p.Client)
	if err != nil {
		return nil, err
	}
	subscribe := "0"
	if p.Watches {
		subscribe = "1"
	}
	query := url.Values{"access_token": {l.token(p)}, "protocol": {"12"}, "sdk": {"go"}, "version": {"2.0.0"}, "auto_subscribe": {subscribe}}
	ws, _, err := websocket.Dial(ctx, "ws://"+l.at+"/rtc?"+query.Encode(), nil)
	if err != nil {
		return nil, err
	}
	ws.SetReadLimit(8 << 20)
	c := &liveKitClient{api: api, person: p, ws: ws, heard: make(chan protowire.Number, 64), over: make(chan struct{})}
	go c.read()
	if err := c.await(ctx, hearJoin); err != nil {
		c.leave()
		return nil, err
	}
	if len(p.Sources) > 0 {
		if err := c.publish(ctx, l.tasks); err != nil {
			c.leave()
			return nil, err
		}
	}
	return c.leave, nil
}

func (l *liveKit) token(p loadtest.Person) string {
	now := time.Now()
	claims, _ := json.Marshal(map[string]any{
		"iss": liveKitKey, "sub": p.Name, "nbf": now.Add(-time.Minute).Unix(), "exp": now.Add(time.Hour).Unix(),
		"video": map[string]any{"roomJoin": true, "room": p.Room, "canPublish": true, "canSubscribe": true},
	})
	encode := base64.RawURLEncoding.EncodeToString
	text := encode([]byte(`{"alg":"HS256","typ":"JWT"}`)) + "." + encode(claims)
	mac := hmac.New(sha256.New, []byte(liveKitSecret))
	mac.Write([]byte(text))
	return text + "." + encode(mac.Sum(nil))
}

type liveKitClient struct {
	api    *webrtc.API
	person loadtest.Person
	ws     *websocket.Conn
	heard  chan protowire.Number // what publishing waits for
	over   chan struct{}

	mu       sync.Mutex
	up, down *webrtc.PeerConnection
	early    [2][]webrtc.ICECandidateInit // candidates that came before the description, of up and of down
}

// fields calls fn for each field of a message.
func fields(b []byte, fn func(field protowire.Number, value []byte, number uint64)) {
	for len(b) > 0 {
		field, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return
		}
		b = b[n:]
		var value []byte
		var number uint64
		switch kind {
		case protowire.BytesType:
			value, n = protowire.ConsumeBytes(b)
		case protowire.VarintType:
			number, n = protowire.ConsumeVarint(b)
		default:
			n = protowire.ConsumeFieldValue(field, kind, b)
		}
		if n < 0 {
			return
		}
		fn(field, value, number)
		b = b[n:]
	}
}

func text(b []byte, field protowire.Number, value string) []byte {
	return protowire.AppendString(protowire.AppendTag(b, field, protowire.BytesType), value)
}

func number(b []byte, field protowire.Number, value uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(b, field, protowire.VarintType), value)
}

func (c *liveKitClient) say(field protowire.Number, message []byte) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	b := protowire.AppendBytes(protowire.AppendTag(nil, field, protowire.BytesType), message)
	_ = c.ws.Write(ctx, websocket.MessageBinary, b) // reading tells what is wrong
}

func (c *liveKitClient) await(ctx context.Context, field protowire.Number) error {
	for {
		select {
		case f := <-c.heard:
			if f == field {
				return nil
			}
		case <-c.over:
			return errors.New("LiveKit has closed the websocket")
		case <-ctx.Done():
			return fmt.Errorf("LiveKit says nothing of field %d: %w", field, ctx.Err())
		}
	}
}

func (c *liveKitClient) publish(ctx context.Context, tasks *run.Group) error {
	up, err := c.connection(0)
	if err != nil {
		return err
	}
	connected := make(chan struct{})
	var once sync.Once
	up.OnConnectionStateChange(func(s webrtc.PeerConnectionState) {
		if s == webrtc.PeerConnectionStateConnected {
			once.Do(func() { close(connected) })
		}
	})
	for _, s := range c.person.Sources {
		if len(s.RIDs) > 0 {
			s.RIDs = []string{"q", "h", "f"} // as LiveKit's SDKs name the layers
		}
		if err := s.Attach(up, tasks); err != nil {
			return err
		}
		request := text(text(nil, 1, s.ID), 2, s.ID)
		if s.Kind == "video" {
			request = number(number(number(number(request, 3, 1), 4, 1280), 5, 720), 8, 1)
			for i := range s.RIDs { // VideoLayer: quality, width, height and bitrate
				bitrate := float64(8*s.Sizes[i]*s.PacketCounts[i]) / s.Interval.Seconds()
				request = text(request, 9, string(number(number(number(number(nil, 1, uint64(i)), 2, 320<<i), 3, 180<<i), 4, uint64(bitrate))))
			}
		} else {
			request = number(number(request, 8, 2), 13, 1) // without redundancy
		}
		c.say(sayAddTrack, request)
		if err := c.await(ctx, hearPublished); err != nil {
			return err
		}
	}
	offer, err := up.CreateOffer(nil)
	if err != nil {
		return err
	}
	if err := up.SetLocalDescription(offer); err != nil {
		return err
	}
	c.say(sayOffer, number(text(text(nil, 1, "offer"), 2, offer.SDP), 3, 1))
	if err := c.await(ctx, hearAnswer); err != nil {
		return err
	}
	select {
	case <-connected:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("no connection for media: %w", ctx.Err())
	}
}

// connection makes the connection for a target: 0 to publish, 1 to watch.
func (c *liveKitClient) connection(target uint64) (*webrtc.PeerConnection, error) {
	pc, err := c.api.NewPeerConnection(webrtc.Configuration{})
	if err != nil {
		return nil, err
	}
	if c.person.Client.Connection != nil {
		c.person.Client.Connection(pc)
	}
	pc.OnICECandidate(func(candidate *webrtc.ICECandidate) {
		if candidate != nil {
			b, _ := json.Marshal(candidate.ToJSON())
			c.say(sayTrickle, number(text(nil, 1, string(b)), 2, target))
		}
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	if target == 0 {
		c.up = pc
		return pc, nil
	}
	c.down = pc
	pc.OnTrack(func(t *webrtc.TrackRemote, _ *webrtc.RTPReceiver) { c.person.Client.Take(t.ID(), t) })
	return pc, nil
}

func (c *liveKitClient) read() {
	defer close(c.over)
	for {
		_, b, err := c.ws.Read(context.Background())
		if err != nil {
			return
		}
		fields(b, func(field protowire.Number, value []byte, _ uint64) {
			if c.obey(field, value) == nil {
				select {
				case c.heard <- field:
				default:
				}
			}
		})
	}
}

func (c *liveKitClient) obey(field protowire.Number, message []byte) error {
	switch field {
	case hearAnswer, hearOffer:
		var sdp string
		var id uint64
		fields(message, func(f protowire.Number, value []byte, n uint64) {
			switch f {
			case 2:
				sdp = string(value)
			case 3:
				id = n
			}
		})
		if field == hearAnswer {
			return c.describe(0, c.up, webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: sdp})
		}
		return c.answer(sdp, id)
	case hearTrickle:
		return c.candidate(message)
	}
	return nil
}

func (c *liveKitClient) answer(sdp string, id uint64) error {
	down := c.down
	if down == nil {
		var err error
		if down, err = c.connection(1); err != nil {
			return err
		}
	}
	if err := c.describe(1, down, webrtc.SessionDescription{Type: webrtc.SDPTypeOffer, SDP: sdp}); err != nil {
		return err
	}
	answer, err := down.CreateAnswer(nil)
	if err != nil {
		return err
	}
	if err := down.SetLocalDescription(answer); err != nil {
		return err
	}
	c.say(sayAnswer, number(text(text(nil, 1, "answer"), 2, answer.SDP), 3, id))
	return nil
}

func (c *liveKitClient) describe(target int, pc *webrtc.PeerConnection, d webrtc.SessionDescription) error {
	if err := pc.SetRemoteDescription(d); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, candidate := range c.early[target] {
		_ = pc.AddICECandidate(candidate) // others may do
	}
	c.early[target] = nil
	return nil
}

func (c *liveKitClient) candidate(message []byte) error {
	var candidate webrtc.ICECandidateInit
	target := 0
	fields(message, func(f protowire.Number, value []byte, n uint64) {
		switch f {
		case 1:
			_ = json.Unmarshal(value, &candidate)
		case 2:
			target = int(n) & 1
		}
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	pc := [2]*webrtc.PeerConnection{c.up, c.down}[target]
	if pc == nil || pc.RemoteDescription() == nil {
		c.early[target] = append(c.early[target], candidate)
		return nil
	}
	return pc.AddICECandidate(candidate)
}

func (c *liveKitClient) leave() {
	for _, s := range c.person.Sources {
		s.Stop()
	}
	c.say(sayLeave, nil)
	c.mu.Lock()
	up, down := c.up, c.down
	c.mu.Unlock()
	for _, pc := range []*webrtc.PeerConnection{up, down} {
		if pc != nil {
			_ = pc.Close()
		}
	}
	_ = c.ws.CloseNow()
}
