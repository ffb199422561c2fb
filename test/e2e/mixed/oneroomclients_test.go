package mixed

// The clients of TestRandomMeetingsInOneRoom. Only those of WHIP and WHEP use Pion.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bluenviron/gortmplib"
	rtmpcodecs "github.com/bluenviron/gortmplib/pkg/codecs"
	"github.com/coder/websocket"
	"github.com/pion/interceptor"
	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	pb "github.com/fjord-media/fjord/proto"
)

type entryWay string

const (
	byWebsocket entryWay = "websocket"
	byLiveKit   entryWay = "LiveKit"
	byPhone     entryWay = "SIP"
	byWHIP      entryWay = "WHIP"
	byWHEP      entryWay = "WHEP"
	byRTMP      entryWay = "RTMP"
)

func (w entryWay) publishes() bool { return w == byWHIP || w == byRTMP }

// probeTag is in each chat message, RTP packet and change of the room's metadata.
var probeTag = regexp.MustCompile(`probe-(\d+)-`)

// meetingClient is one connection.
type meetingClient struct {
	way   entryWay
	who   *attendee
	since time.Time // set for websockets and phones
	// lastProbe is the last one that it may get, or 0 while it may get all.
	lastProbe int
	// oldProbe is the last one before it has entered. LiveKit's clients may get that in the room's metadata, which outlast a meeting.
	oldProbe int
	// noticedIn is how long the server may keep its session after drop.
	noticedIn time.Duration

	hangUp, drop func() // with and without telling the server
	silence      func() // nil: it cannot fall silent
	send         func(tag string)
	caller       *telephone.Caller

	mu       sync.Mutex
	probes   []int // since takeProbes
	closedAt time.Time
	cause    string
	refresh  string // LiveKit's latest token

	isMuted, hearsHushed bool
}

func (c *meetingClient) receive(data []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hearsHushed = c.hearsHushed || (c.way == byWHEP && bytes.Contains(data, []byte(hushedTag)))
	if bytes.Contains(data, []byte(`"type":"connected"`)) || bytes.Contains(data, []byte(`"type":"sourcesMuted"`)) {
		c.isMuted = bytes.Contains(data, []byte(`"mutedSources":["microphone"`))
	}
	for _, match := range probeTag.FindAllSubmatch(data, -1) {
		number, _ := strconv.Atoi(string(match[1])) // it has only digits
		c.probes = append(c.probes, number)
	}
}

func (c *meetingClient) takeProbes() []int {
	c.mu.Lock()
	defer c.mu.Unlock()
	probes := c.probes
	c.probes = nil
	return probes
}

func (c *meetingClient) noteEnd(cause any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closedAt.IsZero() {
		c.closedAt, c.cause = time.Now(), fmt.Sprint(cause)
	}
}

func (c *meetingClient) ended() (cause string, has bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cause, !c.closedAt.IsZero()
}

func (c *meetingClient) latestToken() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.refresh
}

// attempt is the result of one try to enter. The client is nil unless it has entered.
type attempt struct {
	outcome outcomes // zero for a response that is none of them
	detail  string
	client  *meetingClient
}

func (l *meetingsLab) useSocket(c *meetingClient, ws *websocket.Conn, take func([]byte)) {
	ws.SetReadLimit(-1)
	c.drop = func() { _ = ws.CloseNow() }
	l.tasks.Go(func() {
		for {
			_, frame, err := ws.Read(l.t.Context())
			if err != nil {
				c.noteEnd(err)
				return
			}
			take(frame)
		}
	})
}

// fallingConn can stop sending, without telling the other end.
type fallingConn struct {
	net.Conn
	isSilent atomic.Bool
}

func (c *fallingConn) Write(b []byte) (int, error) {
	if c.isSilent.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// clientOf is for one request.
func (c *fallingConn) clientOf(n *spanlab.Node) *http.Client {
	dial := n.Client().Transport.(*http.Transport).DialContext
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}

	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, network, address string) (_ net.Conn, err error) {
		c.Conn, err = dial(ctx, network, address)
		return c, err
	}}
	return &http.Client{Transport: transport, Timeout: n.Client().Timeout}
}

// dialWebsocket claims to have been in the room for days, and so asks for all the chat that the server has.
func (l *meetingsLab) dialWebsocket(n *spanlab.Node, p *attendee) attempt {
	ctx, cancel := context.WithTimeout(l.t.Context(), time.Minute)
	defer cancel()
	conn := &fallingConn{}
	ws, _, err := websocket.Dial(ctx, "ws://"+n.Address+"/socket/peer/websocket", &websocket.DialOptions{HTTPClient: conn.clientOf(n)})
	if err != nil {
		return attempt{detail: err.Error()}
	}

	write := func(m *pb.PeerMessage) {
		frame, _ := proto.Marshal(m)                      // its texts are UTF-8
		_ = ws.Write(ctx, websocket.MessageBinary, frame) // the read reports the close reason
	}
	write(&pb.PeerMessage{Content: &pb.PeerMessage_AuthRequest_{AuthRequest: &pb.PeerMessage_AuthRequest{Token: p.token, ClientId: p.name}}})
	if _, _, err = ws.Read(ctx); err != nil {
		_ = ws.CloseNow()
		return attempt{outcome: outcomeOfClose(err), detail: err.Error()}
	}

	c, resumes := &meetingClient{way: byWebsocket, since: time.Now(), silence: func() { conn.isSilent.Store(true) }}, l.random.IntN(4) == 0
	if resumes {
		c.noticedIn = resumeSlack
	}
	c.hangUp = func() { _ = ws.Close(websocket.StatusNormalClosure, "") }
	l.useSocket(c, ws, c.receive)

	const connect = `{"type":"connect","data":{"metadata":{},"fjordExtensions":true,"fjordResume":%t,"fjordMessages":{"sinceMs":4000000000,"awayMs":4000000000,"last":[]}}}`
	write(&pb.PeerMessage{Content: &pb.PeerMessage_MediaEvent_{MediaEvent: &pb.PeerMessage_MediaEvent{Data: fmt.Sprintf(connect, resumes)}}})
	return attempt{outcome: getsIn, client: c}
}

func outcomeOfClose(err error) outcomes {
	closed, _ := errors.AsType[websocket.CloseError](err)
	refusals := []string{"room is locked", "entry denied", "peer not found", "room not found", "expired token", "invalid token"}
	switch {
	case closed.Reason == "waiting for the host":
		return mustWait
	case slices.Contains(refusals, closed.Reason):
		return isRefused
	}
	return 0
}

func outcomeOfStatus(status int, body string) outcomes {
	refusals := []int{http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusGone, http.StatusLocked}
	switch {
	case status/100 == 2:
		return getsIn
	case strings.Contains(strings.ToLower(body), "waiting"):
		return mustWait
	case slices.Contains(refusals, status), strings.Contains(body, "locked"), strings.Contains(body, "denied"):
		return isRefused
	}
	return 0
}

func (l *meetingsLab) dialLiveKit(n *spanlab.Node, token string) attempt {
	ctx, cancel := context.WithTimeout(l.t.Context(), time.Minute)
	defer cancel()
	patient := &http.Client{Transport: n.Client().Transport} // the server holds the request of a client that must wait
	ws, response, err := websocket.Dial(ctx, "ws://"+n.Address+"/rtc?protocol=16&access_token="+token, &websocket.DialOptions{HTTPClient: patient})
	if err != nil {
		return l.refusalOf(response, err)
	}

	ws.SetReadLimit(-1)
	first, err := readResponse(ctx, ws)
	if first.GetJoin() == nil {
		_ = ws.CloseNow()
		return attempt{detail: fmt.Sprint(first, err)}
	}

	say := func(r *lkpb.SignalRequest) error {
		frame, _ := proto.Marshal(r) // it has no text
		return ws.Write(l.t.Context(), websocket.MessageBinary, frame)
	}
	c := &meetingClient{way: byLiveKit, oldProbe: len(l.probes) - 1, since: time.Now(), noticedIn: resumeSlack, refresh: token}
	c.hangUp = func() {
		_ = say(&lkpb.SignalRequest{Message: &lkpb.SignalRequest_Leave{Leave: &lkpb.LeaveRequest{}}}) // it may be closed
		_ = ws.Close(websocket.StatusNormalClosure, "")
	}
	l.useSocket(c, ws, c.takeSignal)

	l.tasks.Go(func() {
		for say(&lkpb.SignalRequest{Message: &lkpb.SignalRequest_Ping{Ping: 1}}) == nil {
			select {
			case <-time.After(5 * time.Second):
			case <-l.t.Context().Done():
			}
		}
	})
	return attempt{outcome: getsIn, client: c}
}

func (c *meetingClient) takeSignal(frame []byte) {
	c.receive(frame)

	r := &lkpb.SignalResponse{}
	if proto.Unmarshal(frame, r) != nil {
		return
	}
	if r.GetLeave() != nil {
		c.noteEnd(r)
	}
	if r.GetRefreshToken() != "" {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.refresh = r.GetRefreshToken()
	}
}

func (l *meetingsLab) refusalOf(response *http.Response, err error) attempt {
	if response == nil {
		return attempt{detail: err.Error()}
	}

	body := l.bodyOf(response)
	return attempt{outcome: outcomeOfStatus(response.StatusCode, body), detail: fmt.Sprint(response.StatusCode, " ", body)}
}

// dialPhone holds the call, so that no audio flows. A caller who waits is answered too, so the room must tell the two apart.
func (l *meetingsLab) dialPhone(n *spanlab.Node, p *attendee) attempt {
	conn, err := l.Clients.Dial(l.t.Context(), "udp", n.Host.Addr()+":5060")
	if err != nil {
		l.t.Fatal(err)
	}

	caller := telephone.NewCallerOn(l.t, conn, "sip:"+strings.TrimPrefix(p.name, "sip_")+"@"+l.Clients.Addr(), mainRoom)
	switch status := caller.Request("INVITE", strings.Replace(l.heldOffer(), "recvonly", "inactive", 1)).Status(); status {
	case http.StatusOK:
	case 486:
		return attempt{outcome: isRefused, detail: "busy"}
	default:
		return attempt{detail: fmt.Sprint("SIP status ", status)}
	}

	c := &meetingClient{way: byPhone, since: time.Now(), caller: caller, hangUp: func() { caller.Send("BYE", "") }}
	c.drop = c.hangUp // the provider ends the call
	time.Sleep(settleTime)
	if l.connectedPeer(p) == "" {
		c.hangUp()
		return attempt{outcome: mustWait}
	}
	return attempt{outcome: getsIn, client: c}
}

// streamRTMP sends keyframes until it hangs up. The server does not decode them.
func (l *meetingsLab) streamRTMP(n *spanlab.Node, p *attendee) attempt {
	to := &url.URL{Scheme: "rtmp", Host: n.Host.Addr() + ":1935", Path: "/live/" + p.key}
	encoder := &gortmplib.Client{URL: to, Publish: true, DialContext: l.Clients.Dial}
	if err := encoder.Initialize(l.t.Context()); err != nil {
		return attempt{detail: err.Error()}
	}
	l.t.Cleanup(encoder.Close)

	sps := []byte("\x67\x42\xc0\x28\xd9\x00\x78\x02\x27\xe5\x84\x00\x00\x03\x00\x04\x00\x00\x03\x00\xf0\x3c\x60\xc9\x20")
	track := &gortmplib.Track{Codec: &rtmpcodecs.H264{SPS: sps, PPS: []byte("\x68\xce\x38\x80")}}
	w := &gortmplib.Writer{Conn: encoder, Tracks: []*gortmplib.Track{track}}
	l.must(w.Initialize())

	c := &meetingClient{way: byRTMP, noticedIn: clockSlack, hangUp: encoder.Close, drop: encoder.Close}
	l.tasks.Go(func() {
		for at := time.Duration(0); l.t.Context().Err() == nil; at += settleTime {
			if err := w.WriteH264(track, at, at, [][]byte{[]byte("\x65\x88\x84\x00")}); err != nil {
				c.noteEnd(err)
				return
			}
			time.Sleep(settleTime)
		}
	})

	time.Sleep(6 * settleTime) // the server looks for further tracks
	if l.connectedPeer(p) == "" {
		encoder.Close()
		return attempt{detail: "the stream has no peer"}
	}
	return attempt{outcome: getsIn, client: c}
}

// offer makes a session of WHIP or WHEP with one audio track.
func (l *meetingsLab) offer(n *spanlab.Node, token string, way entryWay) attempt {
	var settings webrtc.SettingEngine
	l.ClientOptions().Setting(&settings)
	codecs := &webrtc.MediaEngine{}
	opus := webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus, ClockRate: 48000, Channels: 2}
	l.must(codecs.RegisterCodec(webrtc.RTPCodecParameters{RTPCodecCapability: opus, PayloadType: 111}, webrtc.RTPCodecTypeAudio))
	api := webrtc.NewAPI(webrtc.WithSettingEngine(settings), webrtc.WithMediaEngine(codecs), webrtc.WithInterceptorRegistry(&interceptor.Registry{}))
	pc, err := api.NewPeerConnection(webrtc.Configuration{})
	l.must(err)
	l.t.Cleanup(func() { _ = pc.Close() })

	c := &meetingClient{way: way, noticedIn: resumeSlack, drop: func() { _ = pc.Close() }}
	if way == byWHIP {
		c.send = l.addMicrophone(pc, opus)
	} else {
		l.addLoudspeaker(pc, c)
	}

	description, err := pc.CreateOffer(nil)
	l.must(err)
	gathered := webrtc.GatheringCompletePromise(pc)
	l.must(pc.SetLocalDescription(description))
	<-gathered

	keepToken := func(r *http.Request, _ []*http.Request) error { // Go drops it in a redirect to another host
		r.Header.Set("Authorization", "Bearer "+token)
		return nil
	}
	endpoint := sfupeer.WHIP{Token: token, HTTP: &http.Client{Transport: n.Client().Transport, CheckRedirect: keepToken}}
	response, body, err := endpoint.Do(http.MethodPost, n.API+"/"+strings.ToLower(string(way))+"/"+mainRoom, "application/sdp", pc.LocalDescription().SDP)
	l.must(err)
	if response.StatusCode != http.StatusCreated {
		c.drop()
		return attempt{outcome: outcomeOfStatus(response.StatusCode, body), detail: fmt.Sprint(response.StatusCode, " ", body)}
	}

	l.must(pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: body}))
	testkit.Within(l.t, spanlab.Limit, "the media connect", func() bool { return pc.ConnectionState() == webrtc.PeerConnectionStateConnected })
	c.hangUp = func() {
		_, _, _ = endpoint.Do(http.MethodDelete, "http://"+response.Request.URL.Host+response.Header.Get("Location"), "", "") // the session may have ended
		c.drop()
	}
	return attempt{outcome: getsIn, client: c}
}

// addMicrophone returns a function that sends a tag as a few Opus frames, which the server does not decode.
func (l *meetingsLab) addMicrophone(pc *webrtc.PeerConnection, opus webrtc.RTPCodecCapability) func(string) {
	track, err := webrtc.NewTrackLocalStaticRTP(opus, "microphone", "stream")
	l.must(err)
	_, err = pc.AddTransceiverFromTrack(track, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionSendonly})
	l.must(err)

	began, sequence := time.Now(), uint16(0)
	return func(tag string) {
		for range 3 {
			sequence++
			header := rtp.Header{Version: 2, SequenceNumber: sequence, Timestamp: uint32(time.Since(began).Milliseconds() * 48)}
			_ = track.WriteRTP(&rtp.Packet{Header: header, Payload: append([]byte{0xf8}, tag...)}) // the players notice a failure
			time.Sleep(20 * time.Millisecond)
		}
	}
}

func (l *meetingsLab) addLoudspeaker(pc *webrtc.PeerConnection, c *meetingClient) {
	_, err := pc.AddTransceiverFromKind(webrtc.RTPCodecTypeAudio, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionRecvonly})
	l.must(err)

	pc.OnTrack(func(track *webrtc.TrackRemote, _ *webrtc.RTPReceiver) {
		for {
			packet, _, err := track.ReadRTP()
			if err != nil {
				return
			}
			c.receive(packet.Payload)
		}
	})
}
