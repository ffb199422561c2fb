package sfu

import (
	"time"

	"github.com/fjord-media/fjord/internal/run"
	"github.com/fjord-media/fjord/sfu/signal"
	"github.com/fjord-media/fjord/sfu/transport"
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
	// lineLimit is added to both for each m-line. A browser that is asked again while it works on a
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

// negotiation is the state of a session's rounds of offerData, sdpOffer and
// sdpAnswer. One runs at a time.
type negotiation struct {
	state      state
	again      bool // another round is due after this one
	wanted     bool // the client has asked for a round itself
	crossed    bool // its first request has crossed the first offerData
	generation int  // of the newest answer
	version    int  // of the newest answer's description
	retries    int
	since      int64 // when this half of the round began, by the transport's clock
	answeredAt int64 // when the newest answer was sent, by the same clock
	took       int64 // from the newest answer with which the client has connected until it had
	round      int   // number of timers set
	timer      *time.Timer
	remote     transport.Remote // of the newest offer
	local      transport.Local  // of its answer
}

func (n *negotiation) stop() {
	n.round++
	if n.timer != nil {
		n.timer.Stop()
		n.timer = nil
	}
}

// limit is how long this half of the round may take.
func (n *negotiation) limit() time.Duration {
	if n.state == answered {
		return connectLimit
	}
	return offerLimit
}

// patience is how long a client that is heard may take to connect with the newest
// credentials before the next round. An ICE restart during another one costs
// Firefox the path that it still has, and with it all sound until the new one is
// found. That takes it longer each time: it delays every request for a TURN
// allocation by 20 ms more than the one before, as long as the connection lasts.
func (n *negotiation) patience() int64 {
	return min(int64(restartLimit)+2*n.took, int64(patienceLimit))
}

// trigger asks for a round: now, or after the one that runs.
func (s *session) trigger() {
	if s.negotiation.state != idle {
		s.negotiation.again = true
		return
	}
	s.negotiation.retries = 0
	s.request()
}

// roundRequested takes the client's renegotiateTracks. Fishjam's SDKs publish one track per round, and
// their first request usually crosses the first offerData. If that offer has the track, another round
// would only delay the next track by an ICE restart.
func (s *session) roundRequested() {
	n := &s.negotiation
	n.crossed = !s.extended && !n.wanted && n.version == 0 && n.state == offerRequested
	if n.wanted = true; !n.crossed {
		s.trigger()
	}
}

// request sends offerData. Nothing is sent to a client that has nothing to
// send and nothing to receive: its browser could not make an offer.
func (s *session) request() {
	if s.peer.options.OneOffer != nil && s.negotiation.version > 0 {
		s.negotiation.state = idle
		return
	}
	types := signal.TrackTypes{}
	for _, l := range s.slots {
		if l.kind == Audio {
			types.Audio++
		} else {
			types.Video++
		}
	}
	if types == (signal.TrackTypes{}) && !s.negotiation.wanted {
		return
	}
	if err := s.open(); err != nil {
		s.log.Warn("no media connection", "error", err)
		return
	}
	for _, l := range s.slots {
		l.counted = true
	}
	s.negotiation.state, s.negotiation.again = offerRequested, false
	s.arm()
	s.tell(signal.OfferData{Types: types, Turns: s.offeredTurns()})
}

// arm begins the time a half round may take.
func (s *session) arm() {
	s.negotiation.since = s.transport.Now()
	s.wait(restartLimit)
}

// wait looks at the round again after a while.
func (s *session) wait(d time.Duration) {
	n := &s.negotiation
	n.stop()
	round := n.round
	n.timer = run.Timer(d, s.fail, func() {
		s.post(func() {
			if n.round == round {
				s.look()
			}
		})
	})
}

// look gives a client that is heard since it was answered the new tracks, over
// whatever path, and ends a round that takes too long.
func (s *session) look() {
	n := &s.negotiation
	elapsed := s.transport.Now() - n.since
	heard := n.state == answered && s.ready && s.transport.Silence() < elapsed
	switch {
	case heard && (s.confirmed >= n.generation || elapsed >= n.patience()):
		s.confirmed = max(s.confirmed, n.generation)
		s.settle()
	case heard:
		s.linkAll()
		s.wait(time.Duration(n.patience() - elapsed))
	case elapsed >= int64(n.limit()+time.Duration(len(s.slots))*lineLimit):
		s.late()
	default:
		s.wait(restartLimit)
	}
}

// late begins the round again, a few times.
func (s *session) late() {
	n := &s.negotiation
	if n.retries >= roundRetries {
		s.log.Info("client does not finish a negotiation", "retries", n.retries)
		s.peer.room.engine.failures.negotiations.add(causeTimeout)
		n.stop()
		n.state = idle // the next change begins a new one, and makes the next checkpoint
		return
	}
	n.retries++
	s.request()
}

// settle sends the new tracks once the client has connected with the newest
// credentials, or lives without, and ends the round that waits for it.
func (s *session) settle() {
	n := &s.negotiation
	if n.generation == 0 || !s.ready || s.confirmed < n.generation {
		return
	}
	s.linkAll()
	if n.state != answered {
		return
	}
	n.stop()
	n.state = idle
	s.outdateCheckpoint()
	if n.again {
		n.again = false
		s.trigger()
	}
}

// connected notes that the client has a path with the credentials of an answer.
func (s *session) connected(generation int) {
	n := &s.negotiation
	if generation == n.generation {
		n.took = s.transport.Now() - n.answeredAt
	}
	s.confirmed = max(s.confirmed, generation)
	s.settle()
}

// linkAll begins to forward the tracks that the client has got in its newest answer.
func (s *session) linkAll() {
	s.pool.start()
	for _, l := range s.slots {
		s.link(l)
	}
}

// link begins to forward a slot's track.
func (s *session) link(l *slot) {
	if l.track == nil || l.leaving || l.stale || !l.sending || l.down != nil || l.track.ended() {
		return
	}
	d := newDownTrack(s, l)
	if d == nil {
		return
	}
	now, seamless := s.transport.Now(), false
	if old := l.takeInheritance(now); old != nil {
		if l.switched {
			old.lineage = 0 // a track that returns to a slot must not catch up on what it has missed
		}
		seamless = d.inherit(*old, now)
		l.ended = d // it holds the numbers now, even if the track is over already
	}
	s.pool.switchSource(l, d, now)
	if wanted, ok := s.targets[l.track]; ok {
		d.setTarget(wanted)
	} else if s.peer.options.OneOffer != nil && l.track.Simulcast() { // a WHEP player cannot ask for a layer
		d.setTarget(target{rid: "h"})
	}
	if !l.track.Subscribe(d) {
		return
	}
	l.down = d
	s.down.add(d)
	d.begin(now)
	if seamless || s.pool != nil {
		l.track.demand()
	}
	if seamless {
		d.catchUp()
	}
	// The client of a pool may still have the status of the track's predecessor.
	if speech, known := l.track.Speech(); known || s.pool != nil && l.kind == Audio {
		s.tell(signal.VADNotification{TrackID: l.track.ID(), Status: status(speech)})
	}
}

func status(speech bool) string {
	if speech {
		return "speech"
	}
	return "silence"
}
