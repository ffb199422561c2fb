package httpapi

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/fjord-media/fjord/room"
)

// The metadata {"client": …} of such peers.
const (
	clientWHIP = "WHIP"
	clientWHEP = "WHEP"
)

// offerer is a WHIP or WHEP client as its room sees it: a room.PeerSink and a room.OneOffer.
type offerer struct {
	peer   room.PeerSession
	forget func()
	events chan serverEvent // that a negotiation waits for
	once   sync.Once
	over   chan struct{}

	negotiating sync.Mutex // one request at a time

	mu sync.Mutex
	// successor replaces current when it connects. opening is in a negotiation, and becomes one of them.
	current, successor, opening *offerSession
}

// offerSession is the resource that one POST creates.
type offerSession struct {
	id    string
	links []string
	// guarded by offerer.negotiating
	offer checkedOffer
	etag  string
	ended bool
}

func newOfferer() *offerer {
	return &offerer{events: make(chan serverEvent, 64), over: make(chan struct{})}
}

func newETag() string { return `"` + rand.Text() + `"` }

// serverEvent is a media event of the server.
type serverEvent struct {
	Type string          `json:"type"`
	Data json.RawMessage `json:"data"`
}

// Send implements room.PeerSink.
func (o *offerer) Send(mediaEvent []byte) {
	e := decodeEvent(mediaEvent)
	if e.Type == "custom" {
		e = decodeEvent(e.Data)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	switch e.Type {
	case room.EventReplaced:
		o.current, o.successor = o.successor, nil
	case room.EventSuccessor:
		o.successor = o.opening
		fallthrough
	case "connected", "offerData", "sdpAnswer":
		select {
		case o.events <- e:
		default:
		}
	}
}

func decodeEvent(text []byte) (e serverEvent) {
	_ = json.Unmarshal(text, &e) // of the server itself
	return e
}

// Close implements room.PeerSink. The client notices that its media has ended.
func (o *offerer) Close(int, string) { o.stop() }

func (o *offerer) stop() {
	o.once.Do(func() {
		close(o.over)
		o.forget()
	})
}

// Client implements room.ClientSink.
func (o *offerer) Client() room.Client { return room.Client{OneOffer: o} }

// Takes implements room.OneOffer.
func (o *offerer) Takes(owner string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.opening != nil && owner == o.opening.offer.origin
}

// Lost implements room.OneOffer.
func (o *offerer) Lost() { o.end(errors.New("the media connection has ended")) }

func (o *offerer) end(reason error) {
	o.stop()
	o.peer.Gone(reason)
}

// find returns a session, and whether it is the current one. "" is the newest. o.negotiating is held.
func (o *offerer) find(id string) (session *offerSession, current bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, s := range []*offerSession{o.successor, o.current} {
		if s != nil && !s.ended && (id == "" || id == s.id) {
			return s, s == o.current
		}
	}
	return nil, false
}

// endSession reports whether there is such a session. "" is all of them.
func (o *offerer) endSession(id string) bool {
	o.negotiating.Lock()
	defer o.negotiating.Unlock()
	s, _ := o.find(id)
	if s == nil {
		return false
	}
	s.ended = true // its media end when the other session connects, or after ten silent seconds
	if other, _ := o.find(""); other == nil || id == "" {
		o.end(nil)
	}
	return true
}

// endIfUnused disconnects a peer that has joined but has no session.
func (o *offerer) endIfUnused(reason error) {
	o.negotiating.Lock()
	defer o.negotiating.Unlock()
	s, _ := o.find("")
	if s == nil {
		o.end(reason)
	}
}

// Errors of negotiations.
var (
	errNobodyThere = errors.New("Nobody publishes what this player asks for") // words:ok: a REST error
	errNoAnswer    = errors.New("The room does not answer")
)

// negotiate says what a client of the peer socket would, and returns the answer.
func (o *offerer) negotiate(ctx context.Context, offer checkedOffer, watch bool) (session *offerSession, answer string, err error) {
	o.negotiating.Lock()
	defer o.negotiating.Unlock()
	session = &offerSession{id: rand.Text(), offer: offer, etag: newETag()}
	accepted := room.EventSuccessor
	o.mu.Lock()
	if o.opening = session; o.current == nil {
		o.current, accepted = session, "connected"
	}
	o.mu.Unlock()
	defer func() {
		if session.ended = err != nil; session.ended {
			if other, _ := o.find(""); other == nil {
				o.end(err)
			}
		}
	}()
	o.say("connect", map[string]any{"metadata": map[string]any{"client": map[bool]string{false: clientWHIP, true: clientWHEP}[watch]}})
	if _, err := o.await(ctx, accepted); err != nil {
		return session, "", err
	}
	o.say("custom", map[string]any{"type": "renegotiateTracks"})
	asked, err := o.await(ctx, "offerData")
	if err != nil {
		return session, "", err
	}
	session.links = iceServers(asked)
	reply, err := o.exchange(ctx, offer)
	if err != nil {
		return session, "", err
	}
	return session, reply.SDP, reply.check(offer, watch)
}

type sdpAnswer struct {
	SDP    string
	Tracks map[string]string `json:"midToTrackId"`
}

func (o *offerer) exchange(ctx context.Context, offer checkedOffer) (answer sdpAnswer, err error) {
	o.say("custom", map[string]any{"type": "sdpOffer", "data": map[string]any{
		"sdpOffer": map[string]any{"type": "offer", "sdp": offer.sdp}, "midToTrackId": offer.tracks, "trackIdToTrackMetadata": map[string]any{},
	}})
	text, err := o.await(ctx, "sdpAnswer")
	if err == nil && json.Unmarshal(text, &answer) != nil {
		err = errNoAnswer
	}
	return answer, err
}

// check refuses an offer of which any track was refused (RFC 9725 §4.4.3), and a player that gets none.
func (a sdpAnswer) check(offer checkedOffer, watch bool) error {
	switch {
	case watch && len(a.Tracks) == 0:
		return errNobodyThere
	case watch && !strings.Contains(a.SDP, "a=sendonly"):
		return errors.New("The player offers none of the source's codecs")
	}
	for _, section := range strings.Split(offer.sdp, "\nm=")[1:] {
		if mid := attribute(section, "mid"); offer.tracks[mid] != "" && a.Tracks[mid] == "" {
			return fmt.Errorf("The room does not take %s", describeSection(section))
		}
	}
	return nil
}

// attributes are the values of "a=name:" in SDP.
func attributes(sdp, name string) (values []string) {
	for line := range strings.Lines(sdp) {
		if value, ok := strings.CutPrefix(strings.TrimSpace(line), "a="+name+":"); ok {
			values = append(values, value)
		}
	}
	return values
}

func attribute(sdp, name string) string { return cmp.Or(attributes(sdp, name)...) }

// describeSection is "video in H265", for example.
func describeSection(section string) string {
	kind, _, _ := strings.Cut(section, " ")
	var codecs []string
	for _, format := range attributes(section, "rtpmap") {
		_, encoding, _ := strings.Cut(format, " ")
		if name, _, _ := strings.Cut(encoding, "/"); !strings.EqualFold(name, "rtx") {
			codecs = append(codecs, name)
		}
	}
	text := kind + " in " + cmp.Or(strings.Join(codecs, " or "), "a codec without a=rtpmap")
	if attribute(section, "rid") != "" {
		text += " with simulcast, which needs VP8 or H264 and a peer with enableSimulcast"
	}
	return text
}

func (o *offerer) say(kind string, data any) {
	text, err := json.Marshal(map[string]any{"type": kind, "data": data})
	if err == nil {
		o.peer.Receive(text)
	}
}

// await skips other events.
func (o *offerer) await(ctx context.Context, kind string) (json.RawMessage, error) {
	for {
		select {
		case e := <-o.events:
			if e.Type == kind {
				return e.Data, nil
			}
		case <-o.over:
			return nil, errNoAnswer
		case <-ctx.Done():
			return nil, errNoAnswer
		}
	}
}

// iceServers names the server's TURN as both protocols do (RFC 9725 §4.6).
func iceServers(offerData []byte) (links []string) {
	var asked struct {
		Turns []struct {
			Addr      string `json:"serverAddr"`
			Port      int    `json:"serverPort"`
			Transport string `json:"transport"`
			Password  string `json:"password"`
			Username  string `json:"username"`
		} `json:"integratedTurnServers"`
	}
	_ = json.Unmarshal(offerData, &asked) // of the server itself
	for _, t := range asked.Turns {
		scheme, transport := "turn", cmp.Or(t.Transport, "udp")
		if transport == "tls" {
			scheme, transport = "turns", "tcp"
		}
		links = append(links, fmt.Sprintf(`<%s:%s:%d?transport=%s>; rel="ice-server"; username=%q; credential=%q; credential-type="password"`,
			scheme, t.Addr, t.Port, transport, t.Username, t.Password))
	}
	return links
}
