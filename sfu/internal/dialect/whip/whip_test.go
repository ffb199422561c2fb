package whip

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/wire/whipframe"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
	"github.com/fjord-media/fjord/sfu/internal/testpeer"
)

// handler plays the HTTP handler.
type handler struct {
	*testpeer.Peer
	t       *testing.T
	dialect dialect.Dialect
	events  []whipframe.Event
	ids     uint64
}

// newHandler is that of a client that takes the tracks of "ana".
func newHandler(t *testing.T) *handler {
	h := &handler{Peer: testpeer.New(t), t: t}
	h.Given.Takes = func(owner string) bool { return owner == "ana" }
	h.Given.Lost = func() {}
	d, err := New(h.Peer)
	if err != nil {
		t.Fatal(err)
	}
	h.dialect = d
	d.Attach(func(frame []byte) {
		e, err := whipframe.Decode[whipframe.Event](frame)
		if err != nil {
			t.Fatal(err)
		}
		h.events = append(h.events, e)
	})
	return h
}

// send leaves the mailbox as it is.
func (h *handler) send(r whipframe.Request) {
	h.t.Helper()
	h.ids++
	h.events = nil
	r.ID = h.ids
	handle, err := h.dialect.Receive(whipframe.Encode(r))
	if err != nil {
		h.t.Fatal(err)
	}
	handle()
}

// response requires that it is the only frame since the request.
func (h *handler) response() whipframe.Response {
	h.t.Helper()
	h.Run()
	if len(h.events) != 1 || h.events[0].Response == nil || h.events[0].Response.ID != h.ids {
		h.t.Fatalf("got %+v, want one response to request %d", h.events, h.ids)
	}
	return *h.events[0].Response
}

func (h *handler) exchange(r whipframe.Request) whipframe.Response {
	h.t.Helper()
	h.send(r)
	return h.response()
}

func encoder(ufrag, video string) whipframe.Request {
	return whipframe.Request{
		SDP: testpeer.Offer(ufrag, "sendonly opus", "sendonly "+video), Tracks: map[string]string{"0": "mic", "1": "cam"},
		Metadata: json.RawMessage(`{"client":"WHIP"}`),
	}
}

func TestEncoder(t *testing.T) {
	h := newHandler(t)
	request := encoder("first", "VP8")
	r := h.exchange(request)
	if r.Error != "" || r.Successor || strings.Count(r.SDP, "a=recvonly") != 2 || !maps.Equal(r.Tracks, request.Tracks) {
		t.Errorf("got %+v", r)
	}
	if len(r.Servers) != 1 || r.Servers[0].Username == "" || r.Servers[0].Port != int(h.Node.Socket.Candidate().Port()) {
		t.Errorf("TURN servers: %+v", r.Servers)
	}
	if metadata, _ := h.Session.Join.Metadata.(json.RawMessage); string(metadata) != `{"client":"WHIP"}` || len(h.Session.Published) != 2 {
		t.Errorf("the room has the metadata %s and the tracks %v", metadata, h.Session.Published)
	}
	if h.Client().Negotiating() || h.Client().Mover() != nil || h.dialect.Resumable() {
		t.Error("the session negotiates, moves or resumes")
	}
}

func TestOneRefusedTrackPublishesNone(t *testing.T) {
	h := newHandler(t)
	r := h.exchange(encoder("first", "theora"))
	if !maps.Equal(r.Tracks, map[string]string{"0": "mic"}) || len(h.Session.Published) != 0 {
		t.Errorf("accepted %v, published %v", r.Tracks, h.Session.Published)
	}
}

func TestPlayer(t *testing.T) {
	h := newHandler(t)
	h.Others = append(h.Others, h.NewTrack("bob", "voice", "opus"), h.NewTrack("ana", "mic", "opus"), h.NewTrack("ana", "cam", "VP8"))
	r := h.exchange(whipframe.Request{SDP: testpeer.Offer("first", "recvonly VP8", "recvonly opus")})
	if !maps.Equal(r.Tracks, map[string]string{"0": "cam", "1": "mic"}) || strings.Count(r.SDP, "a=sendonly") != 2 {
		t.Errorf("got %+v", r)
	}
	applied := func() bool { return slices.Contains(h.Session.Applied, subscription.Change(subscription.Applied{})) }
	if applied() {
		t.Error("the streams start before DTLS is done")
	}
	h.Client().Connection(connection.Ready{})
	if !applied() {
		t.Error("the streams do not start when DTLS is done")
	}
	h.Client().Subscription(subscription.NegotiationNeeded{})
	h.Client().Room(&dialect.EndpointAdded{})
	h.response() // there is no further frame
}

func TestSuccessor(t *testing.T) {
	h := newHandler(t)
	first := h.exchange(encoder("first", "VP8"))
	second := h.exchange(encoder("second", "VP8"))
	if !second.Successor || second.Error != "" || second.Servers[0].Username == first.Servers[0].Username {
		t.Errorf("got %+v", second)
	}
	h.events = nil
	h.Client().Room(dialect.Replaced{})
	h.Client().Room(dialect.Joined{})
	if !slices.Equal(h.events, []whipframe.Event{{Replaced: true}}) {
		t.Errorf("got %+v, want only Replaced", h.events)
	}
}

func TestRestart(t *testing.T) {
	h := newHandler(t)
	restart := whipframe.Request{SDP: encoder("second", "VP8").SDP, Restart: true}
	if r := h.exchange(restart); r.Error == "" {
		t.Errorf("without a session: %+v", r)
	}
	before := testpeer.Attribute(h.exchange(encoder("first", "VP8")).SDP, "ice-ufrag")
	session := h.Session
	r := h.exchange(restart)
	if after := testpeer.Attribute(r.SDP, "ice-ufrag"); after == "" || after == before || r.Successor {
		t.Errorf("ice-ufrag was %q, and the response is %+v", before, r)
	}
	if h.Session != session || len(session.Published) != 2 {
		t.Error("the restart has changed the session or its tracks")
	}
	if r := h.exchange(whipframe.Request{SDP: "v=0", Restart: true}); r.Error == "" || session.Err == nil {
		t.Errorf("an invalid restart: %+v, session error %v", r, session.Err)
	}
}

// Without a response, the handler would wait for its timeout.
func TestEachFailureHasAResponse(t *testing.T) {
	t.Run("an invalid offer", func(t *testing.T) {
		h := newHandler(t)
		r := h.exchange(whipframe.Request{SDP: "{}"})
		if r.Error == "" || !errors.Is(h.Session.Err, connection.ErrInvalidOffer) || !slices.Equal(h.Failures, []string{dialect.CauseInvalidOffer}) {
			t.Errorf("got %+v, session error %v, failures %v", r, h.Session.Err, h.Failures)
		}
	})
	t.Run("a refused join", func(t *testing.T) {
		h := newHandler(t)
		h.Refusal = dialect.ErrNotJoined
		if r := h.exchange(encoder("first", "VP8")); r.Error != dialect.ErrNotJoined.Error() {
			t.Errorf("got %+v", r)
		}
	})
	t.Run("a session that ends before it has joined", func(t *testing.T) {
		h := newHandler(t)
		h.send(encoder("first", "VP8"))
		h.Leave()
		if r := h.response(); r.Error == "" {
			t.Errorf("got %+v", r)
		}
	})
}

func TestMisuse(t *testing.T) {
	if _, err := New(testpeer.New(t)); err == nil {
		t.Error("a peer without OneOffer has got the dialect")
	}
	h := newHandler(t)
	if _, err := h.dialect.Receive([]byte("v=0")); err == nil {
		t.Error("a malformed frame was taken")
	}
	h.dialect.Attach(nil)
	h.send(encoder("first", "VP8"))
	if h.Session != nil {
		t.Error("a peer without a handler has joined")
	}
}
