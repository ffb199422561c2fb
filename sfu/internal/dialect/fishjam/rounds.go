package fishjam

import (
	"time"

	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
	"github.com/fjord-media/fjord/sfu/signal"
)

// state says where a negotiation round is.
type state int

const (
	idle           state = iota
	offerRequested       // offerData is sent
	answered             // the answer is sent, the client has yet to connect
	moving               // to another node, which begins the next round
)

const (
	offerLimit = 5 * time.Second // from offerData to the offer
	// connectLimit runs from the answer. Firefox declares ICE failed 5 s after an answer
	// for which it has no candidate, and a restart that is under way just then fails too.
	connectLimit = 6 * time.Second
	// nextOfferLimit is how long an offer waits for the client's offer to a repeated offerData.
	nextOfferLimit = 3 * time.Second
	// lineLimit is added to these for each m-line. A browser that is asked again while it works on a
	// large offer only falls further behind.
	lineLimit    = 50 * time.Millisecond
	roundRetries = 4
	// restartLimit is how long new tracks wait for a path with the newest
	// credentials. Clients may check their new one with older credentials, or find
	// none and go on with the one they had: by then they have at least read the
	// answer.
	restartLimit = time.Second
	// patienceLimit bounds how long the next round waits for that path.
	patienceLimit = 30 * time.Second
)

// rounds negotiates in rounds of offerData, sdpOffer and sdpAnswer. One runs at a time.
type rounds struct {
	call    *call
	state   state
	again   bool // another round is due after this one
	wanted  bool // the client has asked for a round itself
	crossed bool // its first request has crossed the first offerData
	retries int
	timers  int // how many were set or stopped; only the newest counts

	requests int              // offerData of this half round that have no offer yet
	deferred *signal.SDPOffer // the newest offer, while there are such requests; see offered

	generation int   // of the newest answer's ICE credentials
	confirmed  int   // the newest generation whose path is nominated
	since      int64 // when this half of the round began
	answeredAt int64
	took       int64 // from the newest answer with which the client has connected until it had

	move *move // nil: the client is not moving
}

// limit is how long this half of the round may take.
func (r *rounds) limit() time.Duration {
	if r.state == answered {
		return connectLimit
	}
	if r.deferred != nil {
		return nextOfferLimit
	}
	return offerLimit
}

// patience is how long a client that is heard may take to connect with the newest
// credentials before the next round. An ICE restart during another one costs
// Firefox the path that it still has, and with it all sound until the new one is
// found. That takes it longer each time: it delays every request for a TURN
// allocation by 20 ms more than the one before, as long as the connection lasts.
func (r *rounds) patience() int64 {
	return min(int64(restartLimit)+2*r.took, int64(patienceLimit))
}

func (r *rounds) busy() bool { return r.state != idle }

func (r *rounds) now() int64 { return r.call.session.Now() }

func (r *rounds) status() connection.Status { return r.call.session.Connection().Status() }

// needed asks for a round: now, or after the one that runs.
func (r *rounds) needed() {
	if r.state != idle {
		r.again = true
		return
	}
	r.retries = 0
	r.request()
}

// requested does not always begin a round. Fishjam's SDKs publish one track per round, and their first
// request usually crosses the first offerData. If that offer has the track, another round would only
// delay the next track by an ICE restart.
func (r *rounds) requested() {
	r.crossed = !r.call.features.Extended && !r.wanted && r.status().Answers == 0 && r.state == offerRequested
	r.wanted = true
	if !r.crossed {
		r.needed()
	}
}

// request sends offerData, unless the client has nothing to send and nothing to receive: its browser
// could not make an offer.
func (r *rounds) request() {
	c := r.call
	if c.session.Subscriptions().Lines() == (subscription.Lines{}) && !r.wanted || !c.open() {
		return
	}
	if r.state != offerRequested {
		r.requests = 0
		if r.move != nil && r.move.servers != nil {
			r.move.requested = true
		}
	}
	r.requests++
	// A slow client responds to a repeated request with the offer that it has begun for this node. So a
	// move that began meanwhile needs the next round.
	r.state, r.again = offerRequested, r.move != nil && !r.move.requested
	r.arm()
	c.requestOffer(r.servers())
}

// servers are the TURN servers for the next offerData.
func (r *rounds) servers() []connection.Server {
	if r.move != nil && r.move.requested {
		return r.move.servers
	}
	conn := r.call.session.Connection()
	if r.call.features.Extended || r.status().Answers > 0 { // the published SDKs keep their first TURN servers
		return conn.Servers()
	}
	return append(conn.Servers(), conn.AddStandbys(r.call.socket.peer.Options().Standbys)...)
}

// offered answers only the last offer of a client that was asked several times. Fishjam's SDKs make
// an offer for each offerData, and fail on a second answer, because the first has ended the negotiation.
// A client that numbers its offers ignores a surplus answer, so it need not wait.
func (r *rounds) offered(e signal.SDPOffer) error {
	if r.state == idle || r.state == moving {
		r.call.socket.log.Debug("unsolicited offer")
		return nil
	}
	if r.requests > 1 && e.Number == 0 {
		r.requests--
		r.deferred = &e
		r.arm()
		return nil
	}
	return r.answer(e)
}

func (r *rounds) answer(e signal.SDPOffer) error {
	c, conn := r.call, r.call.session.Connection()
	r.requests = 0
	r.deferred = nil
	n, err := dialect.Negotiate(c.socket.peer, c.session, offerOf(e))
	if err != nil {
		return err
	}
	if r.crossed { // an SDK lists the metadata of a track even if it came too late for an m-line
		r.crossed, r.again = false, r.again || n.New != 1 || len(e.Metadata) > 1
	}
	if r.holds(e.Number, n) {
		return nil
	}
	answer, err := conn.Answer(n)
	if err != nil {
		return err
	}
	r.state, r.generation = answered, r.status().Generation
	r.arm()
	r.answeredAt = r.since
	c.tellAnswer(e.Number, n, answer)
	conn.Publish(n)
	c.answered()
	return nil
}

// answered needs no confirmation, because a client that misses an event gets it when it resumes, or joins again.
func (c *call) answered() {
	c.session.Subscriptions().Apply(subscription.Confirmed{})
	c.session.Subscriptions().Apply(subscription.Answered{})
}

func (r *rounds) connection(e connection.Event) {
	switch e := e.(type) {
	case connection.Ready: // the client has applied the first answer, even if it has not nominated a path yet
		r.connected(1)
	case connection.Confirmed:
		r.connected(e.Generation)
	case connection.Silent:
		if r.status().Ready {
			r.call.socket.log.Debug("client is silent, restarting ICE")
			r.needed()
		}
	}
}

// arm begins the time that a half round may take.
func (r *rounds) arm() {
	r.since = r.now()
	r.wait(restartLimit)
}

func (r *rounds) stopTimer() { r.timers++ }

// wait looks at the round again after a while.
func (r *rounds) wait(d time.Duration) {
	r.stopTimer()
	timer := r.timers
	r.call.session.After(d, func() {
		if r.timers == timer {
			r.look()
		}
	})
}

// look sends the new tracks, over whatever path, to a client that has sent a packet since it was
// answered. It ends a round that takes too long.
func (r *rounds) look() {
	status, subscriptions := r.status(), r.call.session.Subscriptions()
	elapsed, lines := r.now()-r.since, subscriptions.Lines()
	heard := r.state == answered && status.Ready && int64(status.Silence) < elapsed
	switch {
	case heard && (r.confirmed >= r.generation || elapsed >= r.patience()):
		r.confirmed = max(r.confirmed, r.generation)
		r.applied()
	case heard:
		subscriptions.Apply(subscription.Applied{})
		r.wait(time.Duration(r.patience() - elapsed))
	case elapsed >= int64(r.limit()+time.Duration(lines.Audio+lines.Video)*lineLimit):
		r.late()
	default:
		r.wait(restartLimit)
	}
}

// late answers a deferred offer, whose client may have missed a request. Otherwise it begins the
// round again, a few times.
func (r *rounds) late() {
	if r.deferred != nil {
		err := r.answer(*r.deferred)
		if err != nil {
			r.call.session.Fail(err)
		}
		return
	}
	if r.retries >= roundRetries {
		r.call.socket.log.Info("client does not finish a negotiation", "retries", r.retries)
		r.call.socket.peer.CountFailure(dialect.CauseTimeout, "")
		r.stopTimer()
		r.state = idle // the next change begins a new one, and makes the next checkpoint
		return
	}
	r.retries++
	r.request()
}

// connected notes that the client has a path with the credentials of an answer.
func (r *rounds) connected(generation int) {
	if generation == r.generation {
		r.took = r.now() - r.answeredAt
	}
	r.confirmed = max(r.confirmed, generation)
	r.applied()
}

// applied sends the new tracks once the client has connected with the newest credentials, or
// continues without, and ends the round that waits for that.
func (r *rounds) applied() {
	if r.generation == 0 || !r.status().Ready || r.confirmed < r.generation {
		return
	}
	r.call.session.Subscriptions().Apply(subscription.Applied{})
	if r.state != answered {
		return
	}
	r.stopTimer()
	r.state = idle
	r.call.session.Changing()
	if r.again {
		r.again = false
		r.needed()
	}
}
