package whip

import (
	"errors"
	"fmt"

	"github.com/fjord-media/fjord/internal/wire/whipframe"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
)

var errNoSession = errors.New("the session has ended")

// endpoint is the dialect of one peer.
type endpoint struct {
	dialect.NoContinuity
	peer dialect.Peer
	send func([]byte) // nil: the handler has gone
}

// New implements dialect.Factory.
func New(p dialect.Peer) (dialect.Dialect, error) {
	if p.Options().Lost == nil {
		return nil, fmt.Errorf("peer %s: the dialect %q needs OneOffer", p.Options().ID, whipframe.Dialect)
	}
	return &endpoint{peer: p}, nil
}

func (e *endpoint) Attach(send func([]byte)) { e.send = send }

func (e *endpoint) Receive(frame []byte) (func(), error) {
	request, err := whipframe.Decode[whipframe.Request](frame)
	if err != nil {
		return nil, fmt.Errorf("malformed WHIP request: %w", err)
	}
	handle := e.join
	if request.Restart {
		handle = e.restart
	}
	return func() {
		if e.send == nil {
			return
		}
		err := handle(request)
		if err != nil {
			e.respond(whipframe.Response{ID: request.ID, Error: err.Error()})
		}
	}, nil
}

func (e *endpoint) join(request whipframe.Request) error {
	j := dialect.OfferOnce(e.peer.Options())
	tracks := 0
	j.Policy.Style.MSID = func(*forward.Track) string { // browsers synchronize only the tracks of one stream
		tracks++
		return fmt.Sprint("whep track", tracks)
	}
	if request.Metadata != nil {
		j.Metadata = request.Metadata
	}
	j.Client = func(s dialect.Session) dialect.Client {
		return &resource{endpoint: e, session: s, request: &request}
	}
	return e.peer.Join(j)
}

func (e *endpoint) restart(request whipframe.Request) error {
	r, joined := e.peer.Client().(*resource)
	if !joined || r.Negotiating() {
		return errNoSession
	}
	sdp, err := r.session.Connection().RestartICE(request.SDP)
	if err != nil {
		r.session.Fail(err)
		return err
	}
	e.respond(whipframe.Response{ID: request.ID, SDP: sdp})
	return nil
}

func (e *endpoint) respond(r whipframe.Response) { e.emit(whipframe.Event{Response: &r}) }

func (e *endpoint) emit(event whipframe.Event) {
	if e.send != nil {
		e.send(whipframe.Encode(event))
	}
}

// resource is the signaling of the session that one POST creates.
type resource struct {
	endpoint  *endpoint
	session   dialect.Session
	request   *whipframe.Request // nil once it has its response
	successor bool
}

// Room answers at the first update, because only then does a player have slots for the room's tracks.
func (r *resource) Room(u dialect.Update) {
	switch u.(type) {
	case dialect.Joined:
		r.negotiate()
	case dialect.Successor:
		r.successor = true
		r.negotiate()
	case dialect.Replaced:
		r.endpoint.emit(whipframe.Event{Replaced: true})
	case dialect.Ended:
		r.respond(whipframe.Response{Error: errNoSession.Error()})
	}
}

func (r *resource) negotiate() {
	if !r.Negotiating() { // a successor has answered before it joins the room
		return
	}
	err := r.answer()
	if err != nil {
		r.respond(whipframe.Response{Error: err.Error()})
		r.session.Fail(err)
	}
}

func (r *resource) answer() error {
	conn := r.session.Connection()
	err := conn.Open()
	if err != nil {
		return err
	}
	offer := connection.Offer{SDP: r.request.SDP, Tracks: map[string]connection.OfferedTrack{}}
	for mid, id := range r.request.Tracks {
		track := connection.OfferedTrack{ID: id}
		if metadata := r.request.TrackMetadata[mid]; metadata != nil {
			track.Metadata = metadata
		}
		offer.Tracks[mid] = track
	}
	r.session.Subscriptions().Apply(subscription.Requested{})
	return dialect.AnswerOnce(r.endpoint.peer, r.session, offer, func(n *connection.Negotiation, a connection.Answer) {
		response := whipframe.Response{SDP: a.SDP, Tracks: n.Tracks}
		for _, s := range conn.Servers() {
			response.Servers = append(response.Servers, whipframe.Server(s))
		}
		r.respond(response)
	})
}

// respond does nothing if the request has its response already.
func (r *resource) respond(response whipframe.Response) {
	if r.request == nil {
		return
	}
	response.ID = r.request.ID
	response.Successor = r.successor
	r.request = nil
	r.endpoint.respond(response)
}

func (r *resource) Connection(e connection.Event) {
	if _, ready := e.(connection.Ready); ready {
		r.session.Subscriptions().Apply(subscription.Applied{})
	}
}

func (r *resource) Subscription(subscription.Event) {}
func (r *resource) Media(forward.Event)             {}
func (r *resource) Negotiating() bool               { return r.request != nil }
func (r *resource) Mover() dialect.Mover            { return nil }
