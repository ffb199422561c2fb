package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/room"
)

// Encoders publish with one offer over HTTP (WHIP, RFC 9725), and players watch with one
// (WHEP). Each is a peer of the room, whose media events are made here.

const (
	offerLimit = 10 * time.Second // for all of a request
	maxOffer   = 256 << 10        // bytes
	sdpType    = "application/sdp"
)

// offerRequest is an authenticated WHIP or WHEP request.
type offerRequest struct {
	watch  bool // WHEP
	claims token.Claims
}

// offerPath says whether a path is of WHIP or WHEP, and what follows.
func offerPath(path string) (watch bool, rest []string, ok bool) {
	parts := strings.Split(strings.Trim(path, "/"), "/")
	if len(parts) < 2 || len(parts) > 3 || parts[0] != "whip" && parts[0] != "whep" {
		return false, nil, false
	}
	return parts[0] == "whep", parts[1:], true
}

// serveOffer answers all requests of both protocols. The token comes first.
func (a *api) serveOffer(w http.ResponseWriter, r *http.Request, watch bool, path []string) {
	scheme, text, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	claims, err := a.Sockets.Tokens.Verify(strings.TrimSpace(text), time.Now())
	switch {
	case !strings.EqualFold(scheme, "Bearer"):
		writeError(w, http.StatusUnauthorized, "Missing token")
		return
	case errors.Is(err, token.ErrExpired):
		writeError(w, http.StatusUnauthorized, "Expired token")
		return
	case err != nil || claims.Room != path[0] || len(path) == 2 && claims.Peer != path[1]:
		writeError(w, http.StatusUnauthorized, "Invalid token")
		return
	}
	w.Header().Set("Access-Control-Expose-Headers", "Location, Link")
	ctx, cancel := context.WithTimeout(r.Context(), offerLimit)
	defer cancel()
	request := offerRequest{watch, claims}
	switch {
	case r.Method == http.MethodPost && len(path) == 1:
		a.takeOffer(ctx, w, r, request)
	case r.Method == http.MethodDelete && len(path) == 2:
		if !a.Offers.End(claims) && (a.EndOfferElsewhere == nil || !a.EndOfferElsewhere(ctx, claims)) {
			writeError(w, http.StatusNotFound, "Peer "+claims.Peer+" is not connected")
			return
		}
		w.WriteHeader(http.StatusOK)
	case r.Method == http.MethodPatch && len(path) == 2:
		w.WriteHeader(http.StatusNoContent) // the server needs no candidates
	default:
		w.WriteHeader(http.StatusMethodNotAllowed)
	}
}

// takeOffer connects the peer.
func (a *api) takeOffer(ctx context.Context, w http.ResponseWriter, r *http.Request, request offerRequest) {
	if kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); kind != sdpType {
		writeError(w, http.StatusUnsupportedMediaType, "Send the offer as "+sdpType)
		return
	}
	text, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxOffer))
	if tooLarge := (*http.MaxBytesError)(nil); errors.As(err, &tooLarge) {
		writeError(w, http.StatusRequestEntityTooLarge, fmt.Sprintf("The offer is too large: at most %d KiB are allowed", maxOffer>>10))
		return
	} else if err != nil {
		writeError(w, http.StatusBadRequest, "Invalid offer: its body is incomplete")
		return
	}
	offer, fault := readOffer(string(text), request)
	if fault != nil && a.isDisconnected(ctx, request.claims) { // so the room reports no connection
		refuseOffer(w, fault)
		return
	}
	o := &offerer{events: make(chan serverEvent, 64), over: make(chan struct{}), origin: r.URL.Query().Get("origin")}
	o.forget = func() { a.Offers.forget(request.claims, o) }
	if request.watch && o.origin == "" {
		o.origin = a.oldestSource(ctx, room.ID(request.claims.Room))
	}
	id := room.ID(request.claims.Room)
	if o.session, err = a.Sockets.Join(ctx, id, request.claims.Peer, o); err != nil {
		a.offerFailed(ctx, w, r, id, err)
		return
	}
	if fault != nil { // after the join, whose 404, 409 or redirect comes first
		o.end(fault)
		refuseOffer(w, fault)
		return
	}
	a.Offers.add(request.claims, o)
	answer, err := o.negotiate(ctx, offer, request)
	if err != nil {
		o.end(err)
		writeError(w, http.StatusNotAcceptable, err.Error())
		return
	}
	for _, link := range o.links {
		w.Header().Add("Link", link)
	}
	w.Header().Set("Content-Type", sdpType)
	// Relative, to work below any path of a proxy.
	w.Header().Set("Location", url.PathEscape(request.claims.Room)+"/"+url.PathEscape(request.claims.Peer))
	w.WriteHeader(http.StatusCreated)
	_, _ = io.WriteString(w, answer)
}

// checkedOffer is the data of the media event sdpOffer.
type checkedOffer struct {
	sdp    string
	tracks map[string]string // ids by mid
}

// readOffer checks an offer, and gives its tracks their ids.
func readOffer(text string, request offerRequest) (checkedOffer, error) {
	own := "a=sendonly"
	if request.watch {
		own = "a=recvonly"
	}
	offer := checkedOffer{sdp: strings.ReplaceAll(text, "a=sendrecv", own), tracks: map[string]string{}}
	// The room must parse the bytes that are checked here, and JSON replaces invalid UTF-8.
	offer.sdp = strings.ToValidUTF8(offer.sdp, "?")
	if encoded, _ := json.Marshal(offer.sdp); len(encoded) > 3*maxOffer { // a media event has 1 MiB at most
		return offer, errors.New("it is not SDP")
	}
	mids, err := room.CheckOffer(offer.sdp, !request.watch)
	for _, mid := range mids {
		offer.tracks[mid] = request.claims.Peer + ":" + mid
	}
	return offer, err
}

func refuseOffer(w http.ResponseWriter, fault error) {
	writeError(w, http.StatusBadRequest, fmt.Sprintf("Invalid offer: %.300v", fault))
}

// isDisconnected reports whether a peer exists and is not connected.
func (a *api) isDisconnected(ctx context.Context, c token.Claims) bool {
	r, err := a.Rooms.Get(ctx, room.ID(c.Room))
	return err == nil && slices.ContainsFunc(r.Peers, func(p room.Peer) bool { return p.ID == c.Peer && p.Status == room.Disconnected })
}

// oldestSource is who has published for longest.
func (a *api) oldestSource(ctx context.Context, id room.ID) string {
	r, err := a.Rooms.Get(ctx, id)
	if err != nil {
		return ""
	}
	for _, c := range r.Components {
		if len(c.Tracks) > 0 {
			return c.ID
		}
	}
	for _, p := range r.Peers {
		if len(p.Tracks) > 0 {
			return p.ID
		}
	}
	return ""
}

func (a *api) offerFailed(ctx context.Context, w http.ResponseWriter, r *http.Request, id room.ID, err error) {
	switch {
	case errors.Is(err, room.ErrPeerConnected):
		writeError(w, http.StatusConflict, "peer already connected")
		return
	case errors.Is(err, room.ErrPeerNotFound):
		writeError(w, http.StatusNotFound, "Peer does not exist")
		return
	case errors.Is(err, room.ErrNotFound) && a.RoomElsewhere != nil:
		if address, elsewhere, err := a.RoomElsewhere(ctx, id); err == nil && elsewhere {
			w.Header().Set("Location", elsewhereURL(r, address))
			w.WriteHeader(http.StatusTemporaryRedirect)
			return
		}
	}
	if errors.Is(err, room.ErrNotFound) {
		writeError(w, http.StatusNotFound, fmt.Sprintf("Room %s does not exist", id))
		return
	}
	writeError(w, http.StatusServiceUnavailable, "The peer cannot join")
}

// offerer is the client as its room sees it: a room.PeerSink and a room.OneOffer.
type offerer struct {
	session room.PeerSession
	origin  string // whom a player watches
	forget  func()
	events  chan serverEvent // that the negotiation waits for
	links   []string
	once    sync.Once
	over    chan struct{}
}

// serverEvent is a media event of the server.
type serverEvent struct {
	Type string          `json:"type"`
	Data json.RawMessage `json:"data"`
}

// Send implements room.PeerSink. After the answer, nobody listens.
func (o *offerer) Send(mediaEvent []byte) {
	var e serverEvent
	if json.Unmarshal(mediaEvent, &e) == nil && e.Type == "custom" {
		e = decodeEvent(e.Data)
	}
	switch e.Type {
	case "connected", "offerData", "sdpAnswer":
		e.Data = append(json.RawMessage(nil), e.Data...)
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

// Takes implements room.OneOffer.
func (o *offerer) Takes(owner string) bool { return owner == o.origin }

// Lost implements room.OneOffer.
func (o *offerer) Lost() { o.end(errors.New("the media connection has ended")) }

func (o *offerer) end(reason error) {
	o.stop()
	o.session.Gone(reason)
}

// Errors of negotiations.
var (
	errOfferRefused = errors.New("The room takes none of the codecs of this offer")
	errNobodyThere  = errors.New("Nobody publishes what this player asks for") // words:ok: a REST error
	errNoAnswer     = errors.New("The room does not answer")
)

// negotiate says what a client of the peer socket would, and returns the answer.
func (o *offerer) negotiate(ctx context.Context, offer checkedOffer, request offerRequest) (string, error) {
	wanted, client, failed := "a=recvonly", "WHIP", errOfferRefused
	if request.watch {
		wanted, client, failed = "a=sendonly", "WHEP", errNobodyThere
	}
	o.say("connect", map[string]any{"metadata": map[string]any{"client": client}})
	if _, err := o.await(ctx, "connected"); err != nil {
		return "", err
	}
	o.say("custom", map[string]any{"type": "renegotiateTracks"})
	asked, err := o.await(ctx, "offerData")
	if err != nil {
		return "", err
	}
	o.links = iceServers(asked)
	o.say("custom", map[string]any{"type": "sdpOffer", "data": map[string]any{
		"sdpOffer": map[string]any{"type": "offer", "sdp": offer.sdp}, "midToTrackId": offer.tracks, "trackIdToTrackMetadata": map[string]any{},
	}})
	text, err := o.await(ctx, "sdpAnswer")
	if err != nil {
		return "", err
	}
	var answer struct{ SDP string }
	if err := json.Unmarshal(text, &answer); err != nil || !strings.Contains(answer.SDP, wanted) {
		return "", failed
	}
	return answer.SDP, nil
}

func (o *offerer) say(kind string, data any) {
	text, err := json.Marshal(map[string]any{"type": kind, "data": data})
	if err == nil {
		o.session.Receive(text)
	}
}

// await passes over other events.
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
