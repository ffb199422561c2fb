package mixed

// A client that joins, resumes and gives up by the rules of LiveKit's SDKs.

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/pion/webrtc/v4"
	pionmedia "github.com/pion/webrtc/v4/pkg/media"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/call"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const (
	// sdkTimeout is how long livekit-client waits for a websocket, and for a pong.
	sdkTimeout = 15 * time.Second
	// sdkDataPeriod is the time between the packets of a client that talks.
	sdkDataPeriod = 250 * time.Millisecond
)

var errResume = errors.New("the server has asked for a resume")

// sdkOptions describe an sdkClient.
type sdkOptions struct {
	host       *testkit.Host
	addresses  []string // it uses them in turn, and skips those that refuse the connection, as a load balancer does
	token      string
	talks      bool
	publishes  bool                 // a microphone
	encryption lkpb.Encryption_Type // what it announces for that
	// onStep may be nil. It gets "dial", "response", "answer" and "connected", in a join and in each resume.
	onStep func(step string)
	// onResponse may be nil. It gets each message of the server.
	onResponse func(*lkpb.SignalResponse)
	// onPacket may be nil. It gets each data packet.
	onPacket func(*lkpb.DataPacket)
}

// sdkClient has one connection, with a data channel in place of media. It records a problem and ends where an SDK
// would fail to connect or start a new session. That includes a refused resume, after which the Rust SDK joins again.
type sdkClient struct {
	sdkOptions
	t     testing.TB
	http  *http.Client
	pc    *webrtc.PeerConnection
	data  *webrtc.DataChannel
	dials int // of the goroutine that dials
	stop  context.CancelFunc
	tasks sync.WaitGroup

	mu      sync.Mutex
	ws      *websocket.Conn
	sid     string
	resumes int
	problem error
	heard   map[string]time.Time // by identity
}

func startSDKClient(t testing.TB, o sdkOptions) *sdkClient {
	t.Helper()
	c := &sdkClient{sdkOptions: o, t: t, heard: map[string]time.Time{}}
	network, err := call.Options(o.host)
	if err != nil {
		t.Fatal(err)
	}
	var settings webrtc.SettingEngine
	network.Setting(&settings)
	settings.SetICETimeouts(time.Minute, time.Minute, time.Second)
	settings.SetSCTPRTOMax(time.Second)
	c.http = network.HTTP
	c.pc, err = webrtc.NewAPI(webrtc.WithSettingEngine(settings)).NewPeerConnection(webrtc.Configuration{})
	if err != nil {
		t.Fatal(err)
	}
	c.data, err = c.pc.CreateDataChannel("_reliable", nil)
	if err != nil {
		t.Fatal(err)
	}
	c.data.OnMessage(c.hear)
	c.pc.OnICEConnectionStateChange(func(state webrtc.ICEConnectionState) {
		if state == webrtc.ICEConnectionStateConnected {
			c.reach("connected")
		}
	})
	ctx, stop := context.WithCancel(t.Context())
	c.stop = stop
	t.Cleanup(c.leave)
	if o.publishes {
		c.startMicrophone(ctx)
	}
	c.tasks.Go(func() { c.run(ctx) })
	if o.talks {
		c.tasks.Go(func() { c.talk(ctx) })
	}
	return c
}

// sdkMicrophone is the client's id of its track.
const sdkMicrophone = "microphone"

func (c *sdkClient) startMicrophone(ctx context.Context) {
	c.t.Helper()
	track, err := webrtc.NewTrackLocalStaticSample(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus}, sdkMicrophone, sdkMicrophone)
	if err != nil {
		c.t.Fatal(err)
	}
	_, err = c.pc.AddTransceiverFromTrack(track, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionSendonly})
	if err != nil {
		c.t.Fatal(err)
	}

	silence := pionmedia.Sample{Data: []byte{0xf8, 0xff, 0xfe}, Duration: 20 * time.Millisecond}
	c.tasks.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(silence.Duration) {
			_ = track.WriteSample(silence) // the receivers notice a failure
		}
	})
}

// leave ends the session as an application does.
func (c *sdkClient) leave() {
	c.stop()
	_ = c.pc.Close()
	c.tasks.Wait()
}

func (c *sdkClient) reach(step string) {
	if c.onStep != nil {
		c.onStep(step)
	}
}

func (c *sdkClient) run(ctx context.Context) {
	for attempt := 0; ; attempt++ {
		c.reach("dial")
		responded, err := c.converse(ctx)
		if ctx.Err() != nil {
			return
		}
		if responded {
			attempt = 0
		}
		if !errors.Is(err, errResume) || c.pc.RemoteDescription() == nil || attempt > 4 {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.problem = fmt.Errorf("at %s, after %d resumes: %w", time.Now().Format("15:04:05.000"), c.resumes, err)
			return
		}
		time.Sleep(time.Duration(attempt*attempt) * 300 * time.Millisecond)
	}
}

func (c *sdkClient) dial(ctx context.Context) (ws *websocket.Conn, err error) {
	sid, _, _ := c.state()
	request, err := proto.Marshal(&lkpb.JoinRequest{ClientInfo: &lkpb.ClientInfo{Protocol: 16}, Reconnect: sid != "", ParticipantSid: sid})
	if err != nil {
		return nil, err
	}
	wrapped, err := proto.Marshal(&lkpb.WrappedJoinRequest{JoinRequest: request})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, sdkTimeout)
	defer cancel()
	for range c.addresses {
		address := c.addresses[c.dials%len(c.addresses)]
		c.dials++
		var response *http.Response
		ws, response, err = websocket.Dial(ctx, "ws://"+address+"/rtc/v1?join_request="+base64.URLEncoding.EncodeToString(wrapped)+"&access_token="+c.token,
			&websocket.DialOptions{HTTPClient: c.http})
		if err == nil {
			return ws, nil
		}
		if response != nil {
			return nil, fmt.Errorf("%s has responded with %d to sid %q", address, response.StatusCode, sid)
		}
	}
	return nil, fmt.Errorf("no websocket for sid %q: %w", sid, err)
}

// converse lasts as long as one websocket. It reports whether the server has accepted the join or the resume.
func (c *sdkClient) converse(ctx context.Context) (responded bool, err error) {
	ws, err := c.dial(ctx)
	if err != nil {
		return false, err
	}
	open, closed := context.WithCancel(context.WithoutCancel(ctx))
	defer closed()
	defer func() { _ = ws.CloseNow() }()
	ws.SetReadLimit(1 << 20)
	c.mu.Lock()
	c.ws = ws
	c.mu.Unlock()
	say := func(r *lkpb.SignalRequest) {
		message, _ := proto.Marshal(r)                       // its texts are UTF-8
		_ = ws.Write(open, websocket.MessageBinary, message) // the read reports an error
	}
	c.tasks.Go(func() {
		for {
			select {
			case <-time.After(5 * time.Second):
				say(&lkpb.SignalRequest{Message: &lkpb.SignalRequest_Ping{Ping: 1}})
			case <-ctx.Done():
				say(&lkpb.SignalRequest{Message: &lkpb.SignalRequest_Leave{Leave: &lkpb.LeaveRequest{Reason: lkpb.DisconnectReason_CLIENT_INITIATED}}})
				closed()
				return
			case <-open.Done():
				return
			}
		}
	})
	for {
		r, err := readResponse(open, ws)
		if err == nil && c.onResponse != nil {
			c.onResponse(r)
		}
		switch {
		case err != nil:
			return responded, fmt.Errorf("%w: %w", errResume, err)
		case r.GetLeave().GetAction() == lkpb.LeaveRequest_RESUME:
			return responded, errResume
		case r.GetLeave() != nil:
			return responded, fmt.Errorf("the session has ended: %v", r)
		case r.GetJoin() != nil, r.GetReconnect() != nil:
			responded = true
			err = c.offer(r, say)
		case r.GetAnswer() != nil && c.pc.SignalingState() == webrtc.SignalingStateHaveLocalOffer:
			c.reach("answer")
			err = c.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: r.GetAnswer().GetSdp()})
		}
		if err != nil {
			return responded, err
		}
	}
}

func readResponse(ctx context.Context, ws *websocket.Conn) (*lkpb.SignalResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, sdkTimeout)
	defer cancel()
	_, message, err := ws.Read(ctx)
	r := &lkpb.SignalResponse{}
	return r, cmp.Or(err, proto.Unmarshal(message, r))
}

// offer follows the first response on a websocket.
func (c *sdkClient) offer(first *lkpb.SignalResponse, say func(*lkpb.SignalRequest)) error {
	resumes := first.GetReconnect() != nil
	c.mu.Lock()
	if resumes {
		c.resumes++
	} else {
		c.sid = first.GetJoin().GetParticipant().GetSid()
	}
	c.mu.Unlock()
	c.reach("response")
	if c.publishes && !resumes {
		add := &lkpb.AddTrackRequest{Cid: sdkMicrophone, Type: lkpb.TrackType_AUDIO, Source: lkpb.TrackSource_MICROPHONE, Encryption: c.encryption}
		say(&lkpb.SignalRequest{Message: &lkpb.SignalRequest_AddTrack{AddTrack: add}})
	}
	if c.pc.SignalingState() == webrtc.SignalingStateHaveLocalOffer { // livekit-client also ends a lost negotiation with the previous answer
		err := c.pc.SetRemoteDescription(*c.pc.RemoteDescription())
		if err != nil {
			return err
		}
	}
	offer, err := c.pc.CreateOffer(&webrtc.OfferOptions{ICERestart: resumes})
	if err != nil {
		return err
	}
	gathered := webrtc.GatheringCompletePromise(c.pc) // Pion cannot restart ICE before that
	err = c.pc.SetLocalDescription(offer)
	if err != nil {
		return err
	}
	say(&lkpb.SignalRequest{Message: &lkpb.SignalRequest_Offer{Offer: &lkpb.SessionDescription{Type: "offer", Sdp: offer.SDP}}})
	select {
	case <-gathered:
	case <-time.After(time.Second): // the connection has been closed
	}
	return nil
}

func (c *sdkClient) talk(ctx context.Context) {
	packet, _ := proto.Marshal(&lkpb.DataPacket{Value: &lkpb.DataPacket_User{User: &lkpb.UserPacket{Payload: []byte("hello")}}}) // it has no text
	for ; ctx.Err() == nil; time.Sleep(sdkDataPeriod) {
		_ = c.data.Send(packet) // the receivers notice a failure
	}
}

func (c *sdkClient) hear(m webrtc.DataChannelMessage) {
	var p lkpb.DataPacket
	err := proto.Unmarshal(m.Data, &p)
	if err != nil {
		c.t.Error(err)
	}
	if c.onPacket != nil {
		c.onPacket(&p)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.heard[p.GetParticipantIdentity()] = time.Now()
}

// hears reports whether each of some participants has been heard after a time.
func (c *sdkClient) hears(since time.Time, identities ...string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !slices.ContainsFunc(identities, func(identity string) bool { return !c.heard[identity].After(since) })
}

func (c *sdkClient) connected() bool {
	return c.data.ReadyState() == webrtc.DataChannelStateOpen && c.pc.ICEConnectionState() == webrtc.ICEConnectionStateConnected
}

func (c *sdkClient) state() (sid string, resumes int, problem error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sid, c.resumes, c.problem
}

func (c *sdkClient) hasEnded() bool {
	_, _, problem := c.state()
	return problem != nil
}

// dropWebsocket makes the client resume.
func (c *sdkClient) dropWebsocket() {
	c.mu.Lock()
	ws := c.ws
	c.mu.Unlock()
	_ = ws.CloseNow()
}
