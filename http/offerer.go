package httpapi

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/services/projects"
	"github.com/fjord-media/fjord/internal/wire/whipframe"
)

// The metadata {"client": …} of such peers.
const (
	clientWHIP = "WHIP"
	clientWHEP = "WHEP"
)

// offerer is a WHIP or WHEP client as its room sees it: a room.PeerSink and a room.OneOffer.
type offerer struct {
	peer    room.PeerSession
	addr    netip.Addr // see room.Client
	details room.ClientDetails
	ticket  admit.Ticket
	forget  func()
	once    sync.Once
	over    chan struct{}

	negotiating sync.Mutex // one request at a time
	metadata    []byte     // guarded by it; nil: the name of the protocol

	mu sync.Mutex
	// successor replaces current when it connects. opening is in a negotiation, and becomes one of them.
	current, successor, opening *offerSession
	// requests counts the requests to the SFU. Only the newest one gets its response.
	requests uint64
	response chan whipframe.Response
	// unwatch stops the watches of endWithKey, by key.
	unwatch map[string]func()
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
	return &offerer{over: make(chan struct{}), unwatch: map[string]func(){}}
}

func newETag() string { return `"` + rand.Text() + `"` }

// Send implements room.PeerSink.
func (o *offerer) Send(frame []byte) {
	e, _ := whipframe.Decode[whipframe.Event](frame) // of this process
	o.mu.Lock()
	defer o.mu.Unlock()
	if e.Replaced {
		o.current = o.successor
		o.successor = nil
	}
	if e.Response == nil || e.Response.ID != o.requests {
		return
	}
	if e.Response.Successor {
		o.successor = o.opening
	}
	select {
	case o.response <- *e.Response:
	default:
	}
}

// Close implements room.PeerSink. The client notices that its media has ended.
func (o *offerer) Close(int, string) { o.stop() }

func (o *offerer) stop() {
	o.once.Do(func() {
		close(o.over)
		o.forget()
		o.stopWatches()
	})
}

// endWithKey ends the client when the key is revoked that has signed its token.
func (o *offerer) endWithKey(keys *projects.Registry, key string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	select {
	case <-o.over:
	default:
		if o.unwatch[key] == nil {
			o.unwatch[key] = keys.AfterRevocation(key, func() { o.end(room.Removed) })
		}
	}
}

func (o *offerer) stopWatches() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, stop := range o.unwatch {
		stop()
	}
}

// Client implements room.ClientSink.
func (o *offerer) Client() room.Client {
	return room.Client{Dialect: whipframe.Dialect, OneOffer: o, Addr: o.addr, Details: o.details}
}

// Ticket is read by admit.TicketOf.
func (o *offerer) Ticket() admit.Ticket { return o.ticket }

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

// negotiate begins a session, and returns its answer.
func (o *offerer) negotiate(ctx context.Context, offer checkedOffer, watch bool) (session *offerSession, answer string, err error) {
	o.negotiating.Lock()
	defer o.negotiating.Unlock()
	session = &offerSession{id: cmp.Or(offer.session, rand.Text()), offer: offer, etag: newETag()}
	o.mu.Lock()
	o.opening = session
	if o.current == nil {
		o.current = session
	}
	o.mu.Unlock()
	defer func() {
		if session.ended = err != nil; session.ended {
			if other, _ := o.find(""); other == nil {
				o.end(err)
			}
		}
	}()
	client := map[bool]string{false: clientWHIP, true: clientWHEP}[watch]
	metadata := json.RawMessage(cmp.Or(string(o.metadata), `{"client":"`+client+`"}`))
	response, err := o.exchange(ctx, whipframe.Request{SDP: offer.sdp, Tracks: offer.tracks, TrackMetadata: offer.trackMetadata, Metadata: metadata})
	if err != nil {
		return session, "", err
	}
	session.links = iceServers(response.Servers)
	return session, response.SDP, checkAnswer(response, offer, watch)
}

// exchange sends a request to the SFU, and waits for its response. o.negotiating is held.
func (o *offerer) exchange(ctx context.Context, request whipframe.Request) (whipframe.Response, error) {
	responses := make(chan whipframe.Response, 1) // Send must not block
	o.mu.Lock()
	o.requests++
	o.response = responses
	request.ID = o.requests
	o.mu.Unlock()
	o.peer.Receive(whipframe.Encode(request))
	select {
	case response := <-responses:
		if response.Error != "" {
			return response, fmt.Errorf("%w: %.300s", errNoAnswer, response.Error)
		}
		return response, nil
	case <-o.over:
	case <-ctx.Done():
	}
	return whipframe.Response{}, errNoAnswer
}

// checkAnswer refuses an offer of which any track was refused (RFC 9725 §4.4.3), and a player that gets none.
func checkAnswer(a whipframe.Response, offer checkedOffer, watch bool) error {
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

// iceServers names the server's TURN as both protocols do (RFC 9725 §4.6).
func iceServers(servers []whipframe.Server) (links []string) {
	for _, t := range servers {
		scheme, transport := "turn", cmp.Or(t.Transport, "udp")
		if transport == "tls" {
			scheme, transport = "turns", "tcp"
		}
		links = append(links, fmt.Sprintf(`<%s:%s:%d?transport=%s>; rel="ice-server"; username=%q; credential=%q; credential-type="password"`,
			scheme, t.Addr, t.Port, transport, t.Username, t.Password))
	}
	return links
}

// adopt sets the peer's metadata, and reports whether it had none. Later sessions keep them, because they have its sid.
func (o *offerer) adopt(metadata []byte) (first bool) {
	o.negotiating.Lock()
	defer o.negotiating.Unlock()
	if first = o.metadata == nil; first {
		o.metadata = metadata
	}
	return first
}

func (o *offerer) ended() bool {
	select {
	case <-o.over:
		return true
	default:
		return false
	}
}

// restartICE is called with o.negotiating held.
func (o *offerer) restartICE(ctx context.Context, w http.ResponseWriter, session *offerSession, fragment string) {
	offer := session.offer
	for _, name := range []string{"ice-ufrag", "ice-pwd"} {
		offer.sdp = regexp.MustCompile(`a=`+name+`:\S*`).ReplaceAllLiteralString(offer.sdp, "a="+name+":"+attribute(fragment, name))
	}
	answer, err := o.exchange(ctx, whipframe.Request{SDP: offer.sdp, Restart: true})
	if err != nil {
		writeError(w, http.StatusServiceUnavailable, err.Error())
		return
	}
	session.offer.sdp, session.etag = offer.sdp, newETag()
	w.Header().Set("Content-Type", fragmentType)
	w.Header().Set("ETag", session.etag)
	_, _ = io.WriteString(w, iceFragment(answer.SDP))
}

// iceFragment keeps the ICE attributes of an answer's first usable m-line (RFC 8840 §9).
func iceFragment(answer string) string {
	sections := strings.Split(answer, "\nm=")
	i := max(0, slices.IndexFunc(sections, func(section string) bool { return attribute(section, "ice-ufrag") != "" }))
	var kept strings.Builder
	for line := range strings.Lines(sections[0] + "\nm=" + strings.TrimSpace(sections[i]) + "\r\n") {
		if slices.ContainsFunc([]string{"m=", "a=ice-", "a=group:", "a=mid:", "a=candidate:"}, func(p string) bool { return strings.HasPrefix(line, p) }) {
			kept.WriteString(line)
		}
	}
	return kept.String() + "a=end-of-candidates\r\n"
}
