package mediaclient

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/base/run"
)

// Options configures a client.
type Options struct {
	// Relay makes the client use TURN only, as all SDKs do.
	Relay bool
	// TCP makes it use TURN servers over TCP only.
	TCP bool
	// TLS makes it use TURN servers over TLS only, and says how; nil: none.
	TLS *tls.Config
	// KeepPath has the client go on with its path in later rounds, where the SDKs
	// restart ICE.
	KeepPath bool
	// FollowServers has it restart ICE with the new TURN servers when a round names
	// others, as Fjord's browser client does.
	FollowServers bool
	// Extensions has it ask for Fjord's extensions of the protocol.
	Extensions bool
	// Pool, if set, has it receive on a fixed pool of m-lines. It needs Extensions.
	Pool *Pool
	// RosterPages asks for the roster in pages. It needs Pool.
	RosterPages bool
	// Hoard has it make a TURN allocation over UDP and TCP in each round, beside its
	// own, and keep them for a minute, as browsers do.
	Hoard bool
	// Codecs are the video codecs in order of preference: "VP8", "H264", "VP9",
	// "AV1", "H265"; nil: VP8 and H264.
	Codecs []string
	// Variant, if set, is requested for each simulcast track: "l", "m" or "h". Servers send "m" by default.
	Variant string
	// Setting, if set, has the last word on how Pion is set up.
	Setting func(*webrtc.SettingEngine)
	// Answer, if set, changes the server's answers before Pion reads them.
	Answer func(sdp string) string
	// Take, if set, reads each track that is received, instead of the client. It
	// returns when the track ends.
	Take func(track string, t *webrtc.TrackRemote)
	// Connection, if set, is told of the client's connection when it is made.
	Connection func(*webrtc.PeerConnection)
	// Silent has Pion report nothing of what it receives: somebody else does, who
	// shows it only some of the packets.
	Silent bool
	// CongestionFeedback has a Silent client offer transport-cc and REMB, and put transport-wide sequence
	// numbers and send times on its packets, as Chromium does. The caller sends the feedback.
	CongestionFeedback bool
	// Send takes the client's media events to the server.
	Send func(mediaEvent []byte) error
	// Change, if set, alters media events on their way to the server.
	Change func(mediaEvent []byte) []byte
	// HTTP opens the peer socket of Enter; nil: http.DefaultClient.
	HTTP *http.Client
	// Logger gets what goes wrong; nil: nothing.
	Logger *slog.Logger
}

// closeLimit is how long the goroutines of a closed client may take to end.
const closeLimit = 30 * time.Second

// Client is one peer. Its methods may be called from any goroutine.
type Client struct {
	options Options
	api     *webrtc.API
	queue   chan []byte // media events of the server
	tasks   *run.Group
	servers string // the TURN servers of the last round; of the goroutine that handles events
	// onFishjam says that the server of a Session has no extensions, and expects an ICE restart in each round.
	onFishjam atomic.Bool

	mu        sync.Mutex
	closed    bool
	id        string
	pc        *webrtc.PeerConnection
	busy      bool // an offer is out
	events    []Event
	endpoints map[string]bool
	tracks    map[string]string // remote track id → endpoint
	mids      map[string]string // of the newest answer
	local     []*Source
	added     map[*Source]bool
	received  map[string]*Received // by track id
	refused   []error              // see Refused
	slots     map[string]TrackRef  // of the pool, by mid
	changed   chan struct{}        // closed and renewed with each change
}

// Event is a media event of the server, unwrapped.
type Event struct {
	Type string
	Data json.RawMessage
}

// New makes a client that is not connected.
func New(o Options) (*Client, error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	api, err := NewAPI(o)
	if err != nil {
		return nil, err
	}
	c := &Client{
		options: o, api: api, queue: make(chan []byte, 4096), tasks: run.NewGroup(context.Background(), "media client", o.Logger),
		endpoints: map[string]bool{}, tracks: map[string]string{}, mids: map[string]string{}, added: map[*Source]bool{},
		received: map[string]*Received{}, slots: map[string]TrackRef{}, changed: make(chan struct{}),
	}
	c.tasks.Go("events", c.work)
	return c, nil
}

// Deliver takes a media event of the server. It does not block.
func (c *Client) Deliver(mediaEvent []byte) {
	select {
	case c.queue <- slices.Clone(mediaEvent):
	default:
		c.options.Logger.Error("too many media events wait")
	}
}

func (c *Client) work(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case b := <-c.queue:
			if err := c.handleEvent(b); err != nil {
				c.options.Logger.Error("client", "event", string(b[:min(len(b), 200)]), "error", err)
			}
		}
	}
}

// Close ends the client.
func (c *Client) Close() {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return
	}
	c.closed = true
	pc, local := c.pc, c.local
	c.mu.Unlock()
	c.tasks.Stop()
	for _, s := range local {
		s.Stop()
	}
	if pc != nil {
		_ = pc.GracefulClose()
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeLimit)
	defer cancel()
	if err := c.tasks.Wait(ctx); err != nil {
		c.options.Logger.Error("client", "error", err)
	}
}

// Connect says connect.
func (c *Client) Connect(metadata any) error { return c.say("connect", c.connectData(metadata)) }

func (c *Client) connectData(metadata any) map[string]any {
	data := map[string]any{"metadata": metadata}
	if c.options.Extensions {
		data["fjordExtensions"] = true
	}
	if c.options.RosterPages {
		data["fjordRosterPages"] = true
	}
	if c.options.Pool != nil {
		data["fjordPool"] = c.options.Pool
	}
	return data
}

// Say sends a plain media event.
func (c *Client) say(kind string, data any) error {
	b, err := json.Marshal(map[string]any{"type": kind, "data": data})
	if err != nil {
		return err
	}
	if c.options.Change != nil {
		b = c.options.Change(b)
	}
	return c.options.Send(b)
}

// Say sends a media event, wrapped in custom if it is to be.
func (c *Client) Say(kind string, custom bool, data any) error {
	if custom {
		return c.say("custom", map[string]any{"type": kind, "data": data})
	}
	return c.say(kind, data)
}

func (c *Client) handleEvent(b []byte) error {
	if c.skips(b) {
		return nil
	}
	var e Event
	if err := json.Unmarshal(b, &e); err != nil {
		return err
	}
	if e.Type == "custom" {
		if err := json.Unmarshal(e.Data, &e); err != nil {
			return err
		}
	}
	c.mu.Lock()
	if !c.light() {
		c.events = append(c.events, e)
	}
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		c.touch()
		c.mu.Unlock()
	}()
	switch e.Type {
	case "connected":
		if c.options.Pool != nil {
			return c.poolConnected(e.Data)
		}
		return c.connected(e.Data)
	case "roster":
		return c.roster(e.Data)
	case "poolSlots":
		return c.poolSlots(e.Data)
	case "endpointAdded", "endpointRemoved":
		return c.endpoint(e)
	case "tracksAdded":
		return errors.Join(c.remote(e), c.requestVariant(e.Data))
	case "tracksRemoved":
		return c.remote(e)
	case "offerData":
		return c.offer(e.Data)
	case "sdpAnswer":
		return c.answer(e.Data)
	case "candidate":
		return c.candidate(e.Data)
	}
	return nil
}

// touch wakes those that wait for changes; c.mu is held.
func (c *Client) touch() {
	close(c.changed)
	c.changed = make(chan struct{})
}

func (c *Client) connected(data []byte) error {
	var f struct {
		ID     string `json:"id"`
		Others []struct {
			ID     string         `json:"id"`
			Tracks map[string]any `json:"tracks"`
		} `json:"otherEndpoints"`
	}
	if err := json.Unmarshal(data, &f); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.id = f.ID
	for _, o := range f.Others {
		c.endpoints[o.ID] = true
		if o.Tracks == nil {
			return fmt.Errorf("connected: endpoint %s without tracks", o.ID) // SDKs would throw
		}
	}
	return nil
}

func (c *Client) endpoint(e Event) error {
	var f struct {
		ID string `json:"id"`
	}
	if err := json.Unmarshal(e.Data, &f); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.Type == "endpointAdded" {
		c.endpoints[f.ID] = true
		return nil
	}
	delete(c.endpoints, f.ID)
	for id, owner := range c.tracks {
		if owner == f.ID {
			delete(c.tracks, id)
		}
	}
	return nil
}

// remote follows the tracks, and complains where SDKs would throw.
func (c *Client) remote(e Event) error {
	var f struct {
		Endpoint string         `json:"endpointId"`
		Tracks   map[string]any `json:"tracks"`
		IDs      []string       `json:"trackIds"`
	}
	if err := json.Unmarshal(e.Data, &f); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.endpoints[f.Endpoint] {
		return fmt.Errorf("%s of unknown endpoint %s", e.Type, f.Endpoint)
	}
	for id := range f.Tracks {
		c.tracks[id] = f.Endpoint
	}
	for _, id := range f.IDs {
		mapped := false
		for _, t := range c.mids {
			mapped = mapped || t == id
		}
		if !mapped {
			return fmt.Errorf("tracksRemoved of %s, which no mid maps", id)
		}
		delete(c.tracks, id)
	}
	return nil
}

func (c *Client) requestVariant(tracksAdded []byte) error {
	if c.options.Variant == "" {
		return nil
	}
	var f struct {
		Tracks map[string]struct{ SimulcastConfig struct{ Enabled bool } }
	}
	err := json.Unmarshal(tracksAdded, &f)
	for id, track := range f.Tracks {
		if track.SimulcastConfig.Enabled {
			err = errors.Join(err, c.Say("setTargetTrackVariant", true, map[string]any{"trackId": id, "variant": c.options.Variant}))
		}
	}
	return err
}

// NewAPI prepares Pion with what a browser offers, and loopback.
func NewAPI(o Options) (*webrtc.API, error) {
	media := &webrtc.MediaEngine{}
	if err := registerCodecs(media, o.Codecs); err != nil {
		return nil, err
	}
	registry, err := newInterceptors(media, o)
	if err != nil {
		return nil, err
	}
	setting := webrtc.SettingEngine{}
	setting.SetIncludeLoopbackCandidate(true)
	setting.SetNetworkTypes([]webrtc.NetworkType{webrtc.NetworkTypeUDP4, webrtc.NetworkTypeUDP6})
	setting.SetRelayAcceptanceMinWait(0)
	// As in browsers. Pion's default of 64 discards a packet that an earlier hop has retransmitted late.
	setting.SetSRTPReplayProtectionWindow(1024)
	if o.TLS != nil {
		setting.SetICEProxyDialer(tlsDialer{config: o.TLS})
	}
	if o.Setting != nil {
		o.Setting(&setting)
	}
	return webrtc.NewAPI(webrtc.WithMediaEngine(media), webrtc.WithSettingEngine(setting), webrtc.WithInterceptorRegistry(registry)), nil
}

// tlsDialer reaches TURN over TLS with a configuration of its own.
type tlsDialer struct{ config *tls.Config }

func (d tlsDialer) Dial(network, address string) (net.Conn, error) {
	return (&tls.Dialer{Config: d.config}).Dial(network, address)
}
