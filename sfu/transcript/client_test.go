package transcript_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/cli/mediaclient"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

type object = map[string]any

// kind is what a client announces, and so how it negotiates.
type kind struct {
	extensions bool   // with resume and an adaptive uplink, as Fjord's client announces them
	oneOffer   bool   // WHIP or WHEP
	connect    object // further fields of the connect event
}

var (
	fishjamSDK  = kind{}
	fjordClient = kind{extensions: true}
	poolClient  = kind{extensions: true, connect: object{"fjordPool": object{"audio": 2, "video": 2}}}
	httpClient  = kind{oneOffer: true}
)

// event is a media event without its "custom" envelope.
type event struct {
	Type   string
	Data   json.RawMessage
	custom bool
}

func parseEvent(t *testing.T, text []byte) event {
	t.Helper()
	e := decode[event](t, text)
	if e.Type == "custom" {
		e = decode[event](t, e.Data)
		e.custom = true
	}
	return e
}

type offerData struct {
	TracksTypes           struct{ Audio, Video int }
	IntegratedTurnServers json.RawMessage
}

// client speaks the peer protocol only when the test's goroutine calls it. Unlike mediaclient.Client
// it never reacts by itself, so the order of its events does not depend on scheduling.
type client struct {
	kind
	t     *testing.T
	id    string
	peer  *sfu.Peer
	rules sfu.Rules
	media *connection
	log   *clientLog

	socket   chan []byte // nil: it has no websocket
	sent     [][]byte    // since connect
	received int         // since connected
	resumeID string
	asked    *offerData // not responded to yet
}

// connection is a client's RTCPeerConnection.
type connection struct {
	pc      *webrtc.PeerConnection
	tasks   *run.Group
	sources []*mediaclient.Source
	offers  int
	servers string // the TURN servers of the last round
	answer  string

	mu      sync.Mutex
	packets map[string]int // by SSRC
}

func newConnection(t *testing.T) *connection {
	t.Helper()
	api, err := mediaclient.NewAPI(sfupeer.OnLoopback(mediaclient.Options{Setting: func(s *webrtc.SettingEngine) {
		s.SetNetworkTypes([]webrtc.NetworkType{webrtc.NetworkTypeUDP4})
		s.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
		// Pion acknowledges probes only on a track that is read. Otherwise a video that begins suspended
		// could stay so, because the bandwidth estimate would not rise.
		s.SetFireOnTrackBeforeFirstRTP(true)
		// The server restarts ICE when a client is silent, which would add a round.
		s.SetICETimeouts(wait.Timeout, wait.Timeout, 200*time.Millisecond)
	}}))
	check(t, err)
	pc, err := api.NewPeerConnection(webrtc.Configuration{BundlePolicy: webrtc.BundlePolicyMaxBundle})
	check(t, err)
	m := &connection{pc: pc, tasks: run.NewGroup(context.Background(), "sources", nil), packets: map[string]int{}}
	pc.OnTrack(m.read)
	t.Cleanup(func() {
		m.close()
		ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
		defer cancel()
		check(t, m.tasks.Wait(ctx))
	})
	return m
}

func (m *connection) close() {
	m.tasks.Stop()
	_ = m.pc.GracefulClose()
}

func (m *connection) read(track *webrtc.TrackRemote, _ *webrtc.RTPReceiver) {
	for {
		p, _, err := track.ReadRTP()
		if err != nil {
			return
		}
		if len(p.Payload) > 0 {
			m.mu.Lock()
			m.packets[strconv.Itoa(int(p.SSRC))]++
			m.mu.Unlock()
		}
	}
}

var ssrcAttribute = regexp.MustCompile(`a=ssrc:(\d+)`)

// packetsOn counts the packets of the SSRC that the last answer has for an m-line.
func (m *connection) packetsOn(mid string) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	for section := range strings.SplitSeq(m.answer, "\r\nm=") {
		ssrc := ssrcAttribute.FindStringSubmatch(section)
		if ssrc != nil && strings.Contains(section, "a=mid:"+mid+"\r\n") {
			return m.packets[ssrc[1]]
		}
	}
	return 0
}

// transceiverOf is nil for a track that the client does not send.
func (m *connection) transceiverOf(track string) *webrtc.RTPTransceiver {
	for _, tr := range m.pc.GetTransceivers() {
		if s := tr.Sender(); s != nil && s.Track() != nil && s.Track().ID() == track {
			return tr
		}
	}
	return nil
}

// connected is false from an ICE restart until the server has confirmed the new path.
func (m *connection) connected() bool {
	// The state comes first, because Pion reads the pair without a lock while ICE starts.
	if m.pc.ConnectionState() != webrtc.PeerConnectionStateConnected {
		return false
	}
	pair, err := m.pc.SCTP().Transport().ICETransport().GetSelectedCandidatePair()
	return err == nil && pair != nil
}

// openSocket returns the function by which the server sends on a new websocket.
func (c *client) openSocket() func([]byte) {
	socket := make(chan []byte, 1<<12)
	c.socket = socket
	return func(text []byte) { socket <- slices.Clone(text) }
}

func (c *client) connectData() object {
	data := object{"metadata": object{"name": c.id}}
	if c.extensions {
		data["fjordExtensions"] = true
		data["fjordResume"] = true
		data["fjordAdaptiveUplink"] = true
	}
	maps.Copy(data, c.kind.connect)
	return data
}

// connect begins a session with a new media connection.
func (c *client) connect() {
	c.media = newConnection(c.t)
	c.say("connect", c.connectData())
	c.sent = nil
	c.received = 0
}

func (c *client) say(name string, data any) {
	c.t.Helper()
	text := encode(c.t, object{"type": name, "data": data})
	c.log.record("->", parseEvent(c.t, text))
	c.transmit(text)
}

func (c *client) sayCustom(name string, data any) {
	c.t.Helper()
	c.say("custom", object{"type": name, "data": data})
}

// transmit loses the event if the client has no websocket. resume retransmits it.
func (c *client) transmit(text []byte) {
	c.t.Helper()
	c.sent = append(c.sent, text)
	if c.socket != nil {
		check(c.t, c.peer.Receive(text))
	}
}

func (c *client) next(what string) event {
	c.t.Helper()
	return c.take(wait.Receive(c.t, c.id+" receives "+what, c.socket))
}

// take handles an event of the server. It leaves pongs to the caller.
func (c *client) take(text []byte) event {
	e := parseEvent(c.t, text)
	c.received++
	switch e.Type {
	case "pong":
		return e
	case "connected":
		c.resumeID = decode[struct{ ResumeID string }](c.t, e.Data).ResumeID
	case "offerData":
		c.asked = new(decode[offerData](c.t, e.Data))
	}
	if c.dependsOnTiming(e.Type) {
		c.log.transient = append(c.log.transient, e)
	} else {
		c.log.record("<-", e)
	}
	return e
}

// dependsOnTiming reports whether the media decide when and how often the client gets an event. An
// extension that reaches a client without extensions is recorded, and so fails the test.
func (c *client) dependsOnTiming(name string) bool {
	switch name {
	case "vadNotification", "bandwidthEstimation", "encodingSwitched":
		return true
	case "trackSuspended", "layersWanted", "audioRedundancy":
		return c.extensions
	}
	return false
}

// await reads up to the next event of a type.
func (c *client) await(name string) event {
	c.t.Helper()
	deadline := time.Now().Add(wait.Timeout)
	for time.Now().Before(deadline) {
		if e := c.next(name); e.Type == name {
			return e
		}
	}
	c.t.Fatalf("%s receives no %s", c.id, name)
	return event{}
}

// flush reads all that the server has to say so far. A peer handles its events in order, so a pong
// follows the effects of everything before the ping. Neither is recorded.
func (c *client) flush() {
	c.t.Helper()
	switch {
	case c.socket == nil:
	case c.oneOffer:
		c.flushHTTP()
	default:
		c.transmit(encode(c.t, object{"type": "ping", "data": object{"received": c.received}}))
		c.await("pong")
	}
}

func (c *client) dropSocket() {
	c.socket = nil
	c.peer.Reattach(nil)
}

// resume continues the session on a new websocket, and reports whether the server agrees. The
// transcript has differences in place of the counts, which include unrecorded events.
func (c *client) resume(id string, fallback object) bool {
	c.t.Helper()
	c.peer.Reattach(c.openSocket())
	ping := object{"resume": id, "received": c.received}
	if fallback != nil {
		ping["connect"] = fallback
	}
	check(c.t, c.peer.Receive(encode(c.t, object{"type": "ping", "data": ping})))
	ping["received"] = "all"
	c.log.record("->", event{Type: "ping", Data: encode(c.t, ping)})

	e := parseEvent(c.t, wait.Receive(c.t, c.id+" receives a pong", c.socket))
	pong := decode[struct {
		Resumed  bool
		Received int
	}](c.t, e.Data)
	if !pong.Resumed {
		c.log.record("<-", e)
		return false
	}
	shown := decode[object](c.t, e.Data)
	shown["received"] = fmt.Sprintf("all but %d", len(c.sent)-pong.Received)
	c.log.record("<-", event{Type: e.Type, Data: encode(c.t, shown)})
	for _, text := range c.sent[pong.Received:] {
		c.log.record("->", parseEvent(c.t, text))
		check(c.t, c.peer.Receive(text))
	}
	return true
}

// addSources gives each source an m-line in the next offer.
func (c *client) addSources(sources ...*mediaclient.Source) {
	for _, s := range sources {
		check(c.t, s.Attach(c.media.pc, c.media.tasks))
		c.media.sources = append(c.media.sources, s)
	}
}

func (c *client) publish(sources ...*mediaclient.Source) {
	c.addSources(sources...)
	c.sayCustom("renegotiateTracks", nil)
}

func (c *client) unpublish(track string) {
	m := c.media
	at := slices.IndexFunc(m.sources, func(s *mediaclient.Source) bool { return s.ID == track })
	m.sources[at].Stop()
	m.sources = slices.Delete(m.sources, at, at+1)
	check(c.t, m.pc.RemoveTrack(m.transceiverOf(track).Sender()))
	c.sayCustom("renegotiateTracks", nil)
}

func (c *client) setRules(change func(*sfu.Rules)) {
	change(&c.rules)
	c.peer.SetRules(c.rules)
}

// negotiate responds to the pending offerData, and returns when the media connection is up.
func (c *client) negotiate() {
	c.t.Helper()
	c.sendOffer()
	c.applyAnswer()
	wait.For(c.t, c.id+" connects", c.media.connected)
}

func (c *client) sendOffer() {
	c.t.Helper()
	m, asked := c.media, c.asked
	c.asked = nil
	c.addReceivers(webrtc.RTPCodecTypeAudio, asked.TracksTypes.Audio)
	c.addReceivers(webrtc.RTPCodecTypeVideo, asked.TracksTypes.Video)
	// Fishjam's SDKs restart ICE in every round, and Fjord's client only for other TURN servers.
	restart := m.offers > 0 && (!c.extensions || m.servers != string(asked.IntegratedTurnServers))
	m.servers = string(asked.IntegratedTurnServers)
	m.offers++
	offer := c.createOffer(restart)

	mids, metadata, bitrates, devices := object{}, object{}, object{}, object{}
	for _, s := range m.sources {
		mids[m.transceiverOf(s.ID).Mid()] = s.ID
		metadata[s.ID] = s.Metadata
		devices[s.ID] = s.Device
		bitrates[s.ID] = 50_000
		if s.RIDs != nil {
			bitrates[s.ID] = object{"l": 50_000, "m": 100_000, "h": 150_000}
		}
	}
	// The server recognizes libwebrtc by this origin, and makes checkpoints only for that.
	sdp := strings.Replace(offer.SDP, "IN IP4 0.0.0.0", "IN IP4 127.0.0.1", 1)
	event := object{
		"sdpOffer": object{"type": "offer", "sdp": sdp}, "midToTrackId": mids,
		"trackIdToTrackMetadata": metadata, "trackIdToTrackBitrates": bitrates,
	}
	if c.extensions {
		event["trackIdToSource"] = devices
		event["offerNumber"] = m.offers
	}
	c.sayCustom("sdpOffer", event)
}

func (c *client) createOffer(restart bool) webrtc.SessionDescription {
	c.t.Helper()
	m := c.media
	offer, err := m.pc.CreateOffer(&webrtc.OfferOptions{ICERestart: restart})
	check(c.t, err)
	check(c.t, m.pc.SetLocalDescription(offer))
	// An ICE restart gathers from CreateOffer on, and GatheringCompletePromise can then miss the end.
	wait.For(c.t, c.id+" gathers candidates", func() bool { return m.pc.ICEGatheringState() == webrtc.ICEGatheringStateComplete })
	return offer
}

func (c *client) addReceivers(media webrtc.RTPCodecType, count int) {
	for _, tr := range c.media.pc.GetTransceivers() {
		if tr.Kind() == media && tr.Direction() == webrtc.RTPTransceiverDirectionRecvonly {
			count--
		}
	}
	for range count {
		_, err := c.media.pc.AddTransceiverFromKind(media, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionRecvonly})
		check(c.t, err)
	}
}

func (c *client) applyAnswer() {
	c.t.Helper()
	m := c.media
	m.answer = decode[struct{ SDP string }](c.t, c.await("sdpAnswer").Data).SDP
	check(c.t, m.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: m.answer}))
	c.await("candidate") // the answer has the same one
	if c.extensions {
		c.say("answerApplied", object{})
	}
}

func microphone(id string) *mediaclient.Source {
	return &mediaclient.Source{ID: id, Kind: "audio", Codec: "opus", Device: "microphone", Metadata: object{"type": "microphone"}, Level: 127, Size: 40}
}

// camera sends so little that the bandwidth estimate never limits it.
func camera(id string, rids ...string) *mediaclient.Source {
	return &mediaclient.Source{ID: id, Kind: "video", Codec: "VP8", Device: "camera", Metadata: object{"type": "camera"}, RIDs: rids, Packets: 1, Size: 100}
}

func screen(id string) *mediaclient.Source {
	s := camera(id)
	s.Device = "screen"
	s.Metadata = object{"type": "screensharing"}
	return s
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// decode keeps numbers as they are written, and takes empty text for null.
func decode[T any](t *testing.T, text []byte) (v T) {
	t.Helper()
	d := json.NewDecoder(strings.NewReader(cmp.Or(string(text), "null")))
	d.UseNumber()
	if err := d.Decode(&v); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	return v
}

func encode(t *testing.T, v any) []byte {
	t.Helper()
	text, err := json.Marshal(v)
	check(t, err)
	return text
}
