// Package signalclient has clients that load a server's signaling, and send almost no media. The LiveKit
// client works with livekit-server too. They run on real and on simulated time.
package signalclient

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/coder/websocket"
	"github.com/pion/ice/v4"
	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// Server is where clients join.
type Server struct {
	Address     string // host and port
	HTTP        *http.Client
	Key, Secret string // for LiveKit's tokens
	Settings    webrtc.SettingEngine
}

// Participant describes a join. It subscribes to no track unless it calls Subscribe.
type Participant struct {
	Room, Name, Metadata string
	Publishes            bool // a microphone with one packet a second
	Speaks               bool // that microphone sends a packet every 20 ms
	Observer             Observer
}

// Observer gets single events, which a View only sums up. Each function may be nil.
// Update and Packet run with the view locked, so they must not call Read, Await or Mute.
type Observer struct {
	// Update gets each state of a participant that replaces one in the view, or is the first.
	Update func(before, after *lkpb.ParticipantInfo)
	// Packet gets each data packet with a user's payload.
	Packet func(*Client, *View, *lkpb.DataPacket)
	// Audio gets the packets of subscribed microphones. Without it, the client negotiates no subscription.
	Audio func(*rtp.Packet)
}

// View is what a client has received.
type View struct {
	Participants map[string]*lkpb.ParticipantInfo // by identity, with the client's own
	Updates      map[string]int                   // the same
	Responses    int                              // to requests with an id
	Pongs        int
	Answers      int
	Packets      int
	LastPacket   []byte
	Track        string // the sid of its microphone
	joined, open bool
}

// Client is a LiveKit client with one connection.
type Client struct {
	Participant
	Reliable, Lossy *webrtc.DataChannel

	ws    *websocket.Conn
	pc    *webrtc.PeerConnection
	life  context.Context
	end   context.CancelCauseFunc
	tasks sync.WaitGroup

	mu      sync.Mutex
	view    View
	changed chan struct{} // nil: no Await is waiting
}

// Token has a participant's grants, and those of the room's administrator.
func (s Server) Token(p Participant) string {
	return testkit.SignJWT(s.Secret, `{"alg":"HS256","typ":"JWT"}`, fmt.Sprintf(
		`{"iss":%q,"sub":%q,"exp":4000000000,"metadata":%q,"video":{"roomJoin":true,"roomAdmin":true,"canUpdateOwnMetadata":true,"room":%q}}`,
		s.Key, p.Name, p.Metadata, p.Room))
}

func encode(m proto.Message) []byte {
	b, _ := proto.Marshal(m) // all texts of this package are UTF-8
	return b
}

func (s Server) dial(ctx context.Context, path string) (*websocket.Conn, error) {
	ws, response, err := websocket.Dial(ctx, "ws://"+s.Address+path, &websocket.DialOptions{HTTPClient: s.HTTP})
	if response != nil && response.Body != nil {
		_ = response.Body.Close()
	}
	if err == nil {
		ws.SetReadLimit(-1)
	}
	return ws, err
}

func (s Server) dialLiveKit(ctx context.Context, p Participant) (*websocket.Conn, error) {
	request := encode(&lkpb.WrappedJoinRequest{JoinRequest: encode(&lkpb.JoinRequest{
		ClientInfo: &lkpb.ClientInfo{Protocol: 16}, ConnectionSettings: &lkpb.ConnectionSettings{},
	})})
	return s.dial(ctx, "/rtc/v1?join_request="+base64.URLEncoding.EncodeToString(request)+"&access_token="+s.Token(p))
}

// Visit waits for the join response, and leaves without any media.
func (s Server) Visit(ctx context.Context, p Participant) error {
	ws, err := s.dialLiveKit(ctx, p)
	if err != nil {
		return err
	}
	defer func() { _ = ws.CloseNow() }()

	if _, _, err := ws.Read(ctx); err != nil {
		return err
	}
	leave := &lkpb.SignalRequest{Message: &lkpb.SignalRequest_Leave{Leave: &lkpb.LeaveRequest{}}}
	return ws.Write(ctx, websocket.MessageBinary, encode(leave))
}

func (s Server) newConnection() (*webrtc.PeerConnection, error) {
	s.Settings.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	s.Settings.SetNetworkTypes([]webrtc.NetworkType{webrtc.NetworkTypeUDP4})
	s.Settings.SetICETimeouts(time.Minute, time.Minute, 2500*time.Millisecond) // the last is Chromium's period
	return webrtc.NewAPI(webrtc.WithSettingEngine(s.Settings)).NewPeerConnection(webrtc.Configuration{})
}

// Join returns when the data channels are open. Leave must follow a success.
func (s Server) Join(ctx context.Context, p Participant) (c *Client, err error) {
	c = &Client{Participant: p, view: View{Participants: map[string]*lkpb.ParticipantInfo{}, Updates: map[string]int{}}}
	if c.pc, err = s.newConnection(); err != nil {
		return nil, err
	}
	if c.ws, err = s.dialLiveKit(ctx, p); err != nil {
		return nil, errors.Join(err, c.pc.Close())
	}
	c.life, c.end = context.WithCancelCause(context.WithoutCancel(ctx))
	c.tasks.Go(func() { c.end(c.read()) })
	c.every(5*time.Second, c.Ping)
	if err = c.connect(ctx); err != nil {
		c.Leave()
		return nil, fmt.Errorf("%s joins: %w", p.Name, err)
	}
	return c, nil
}

func (c *Client) connect(ctx context.Context) (err error) {
	if c.Reliable, err = c.open("_reliable", nil); err != nil {
		return err
	}
	if c.Lossy, err = c.open("_lossy", &webrtc.DataChannelInit{Ordered: new(false), MaxRetransmits: new(uint16(0))}); err != nil {
		return err
	}
	if c.Observer.Audio != nil {
		c.pc.OnTrack(c.readAudio)
	}
	c.Lossy.OnOpen(func() { c.note(func(v *View) { v.open = true }) })
	if err = c.Await(ctx, func(v *View) bool { return v.joined }); err == nil && c.Publishes {
		err = c.addMicrophone(ctx)
	}
	if err != nil {
		return err
	}
	if err = c.negotiate(0); err != nil {
		return err
	}
	return c.Await(ctx, func(v *View) bool { return v.open })
}

// negotiate sends a new offer, with further sections for receiving audio.
func (c *Client) negotiate(audioSections uint32) error {
	for range audioSections {
		_, err := c.pc.AddTransceiverFromKind(webrtc.RTPCodecTypeAudio, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionRecvonly})
		if err != nil {
			return err
		}
	}
	offer, err := c.pc.CreateOffer(nil)
	return cmp.Or(err, c.pc.SetLocalDescription(offer), c.Offer())
}

func (c *Client) readAudio(track *webrtc.TrackRemote, _ *webrtc.RTPReceiver) {
	for {
		packet, _, err := track.ReadRTP()
		if err != nil {
			return
		}
		c.Observer.Audio(packet)
	}
}

func (c *Client) open(label string, init *webrtc.DataChannelInit) (*webrtc.DataChannel, error) {
	d, err := c.pc.CreateDataChannel(label, init)
	if err != nil {
		return nil, err
	}
	d.OnMessage(func(m webrtc.DataChannelMessage) {
		var p lkpb.DataPacket
		if proto.Unmarshal(m.Data, &p) == nil && p.GetUser() != nil {
			c.note(func(v *View) {
				v.Packets, v.LastPacket = v.Packets+1, p.GetUser().GetPayload()
				if c.Observer.Packet != nil {
					c.Observer.Packet(c, v, &p)
				}
			})
		}
	})
	return d, nil
}

func (c *Client) addMicrophone(ctx context.Context) error {
	track, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus}, "microphone", c.Name)
	if err != nil {
		return err
	}
	if _, err = c.pc.AddTransceiverFromTrack(track, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionSendonly}); err != nil {
		return err
	}
	period := time.Second
	if c.Speaks {
		period = 20 * time.Millisecond
	}
	silence := rtp.Packet{Version: 2, Payload: []byte{0xf8, 0xff, 0xfe}}
	c.every(period, func() error { // livekit-server publishes a track at its first packet
		silence.SequenceNumber++
		silence.Timestamp += uint32(48 * period.Milliseconds())
		return track.WriteRTP(&silence)
	})
	return cmp.Or(c.AddTrack(track.ID()), c.Await(ctx, func(v *View) bool { return v.Track != "" }))
}

func (c *Client) every(period time.Duration, fn func() error) {
	c.tasks.Go(func() {
		for run.Sleep(c.life, period) && fn() == nil {
		}
	})
}

func (c *Client) read() error {
	var candidates []webrtc.ICECandidateInit
	var required *lkpb.MediaSectionsRequirement // waits for the answer to an earlier offer
	for {
		_, data, err := c.ws.Read(c.life)
		r := &lkpb.SignalResponse{}
		if err = cmp.Or(err, proto.Unmarshal(data, r)); err != nil {
			return err
		}
		switch {
		case r.GetLeave() != nil:
			return fmt.Errorf("the server has ended the session: %v", r)
		case r.GetAnswer() != nil && c.pc.SignalingState() == webrtc.SignalingStateHaveLocalOffer:
			err = c.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: r.GetAnswer().GetSdp()})
		case r.GetMediaSectionsRequirement() != nil && c.Observer.Audio != nil:
			required = &lkpb.MediaSectionsRequirement{NumAudios: required.GetNumAudios() + r.GetMediaSectionsRequirement().GetNumAudios()}
		case r.GetTrickle() != nil:
			candidates = append(candidates, webrtc.ICECandidateInit{})
			err = json.Unmarshal([]byte(r.GetTrickle().GetCandidateInit()), &candidates[len(candidates)-1])
		}
		for ; err == nil && len(candidates) > 0 && c.pc.RemoteDescription() != nil; candidates = candidates[1:] {
			err = c.pc.AddICECandidate(candidates[0])
		}
		if err == nil && required != nil && c.pc.RemoteDescription() != nil && c.pc.SignalingState() == webrtc.SignalingStateStable {
			err, required = c.negotiate(required.GetNumAudios()), nil
		}
		if err != nil {
			return err
		}
		c.note(func(v *View) { v.take(r, c.Observer) })
	}
}

func (v *View) take(r *lkpb.SignalResponse, o Observer) {
	participants := r.GetUpdate().GetParticipants()
	switch m := r.GetMessage().(type) {
	case *lkpb.SignalResponse_Join:
		v.joined, participants = true, m.Join.GetOtherParticipants()
	case *lkpb.SignalResponse_TrackPublished:
		v.Track = cmp.Or(v.Track, m.TrackPublished.GetTrack().GetSid())
	case *lkpb.SignalResponse_RequestResponse:
		v.Responses++
	case *lkpb.SignalResponse_Pong:
		v.Pongs++
	case *lkpb.SignalResponse_Answer:
		v.Answers++
	}
	for _, p := range participants {
		v.Updates[p.GetIdentity()]++
		if known := v.Participants[p.GetIdentity()]; p.GetState() == lkpb.ParticipantInfo_DISCONNECTED {
			delete(v.Participants, p.GetIdentity())
		} else if known.GetSid() != p.GetSid() || known.GetVersion() <= p.GetVersion() { // as the SDKs do
			v.Participants[p.GetIdentity()] = p
			if o.Update != nil {
				o.Update(known, p)
			}
		}
	}
}

func (c *Client) note(change func(*View)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if change(&c.view); c.changed != nil {
		close(c.changed)
		c.changed = nil
	}
}

// Read returns a value of a client's view.
func Read[T any](c *Client, value func(*View) T) T {
	c.mu.Lock()
	defer c.mu.Unlock()
	return value(&c.view)
}

// Await returns when the view meets a condition, or with an error when the context or the session ends.
func (c *Client) Await(ctx context.Context, met func(*View) bool) error {
	for {
		changed := Read(c, func(v *View) chan struct{} {
			if met(v) {
				return nil
			}
			if c.changed == nil {
				c.changed = make(chan struct{})
			}
			return c.changed
		})
		if changed == nil {
			return nil
		}
		select {
		case <-changed:
		case <-c.life.Done():
			return context.Cause(c.life)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Leave ends the session at once, even if the server does not read.
func (c *Client) Leave() {
	ctx, cancel := context.WithTimeout(c.life, 100*time.Millisecond)
	defer cancel()
	leave := &lkpb.SignalRequest{Message: &lkpb.SignalRequest_Leave{Leave: &lkpb.LeaveRequest{}}}
	_ = c.ws.Write(ctx, websocket.MessageBinary, encode(leave)) // the session may have ended
	c.end(context.Canceled)
	_, _ = c.ws.CloseNow(), c.pc.Close()
	c.tasks.Wait()
}
