package livekit

import (
	"fmt"
	"time"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
	"github.com/fjord-media/fjord/sfu/transport"
)

const (
	// negotiationLimit is how long a client with a websocket may take for an answer or a requested offer.
	negotiationLimit = 20 * time.Second
	// restartWait is how long the ICE restart of a resume is awaited. A client without media may make none.
	restartWait = 5 * time.Second
	// pathWait is how long new streams wait for the path of a resume's ICE restart. Otherwise their first
	// keyframe could be lost, and the Go SDK with one connection cannot request another.
	pathWait = 3 * time.Second
	// applyDelay is the time that a client gets to apply an answer, because it does not confirm that. It
	// would discard the first keyframe of a new track.
	applyDelay = 60 * time.Millisecond
	// requestPause separates an answer from the next request for an offer. The Rust SDK never offers again
	// if a request comes just as its negotiation task ends.
	requestPause = 150 * time.Millisecond
	// candidateLimit is how long an early offer waits for a client that sends no candidate.
	candidateLimit = 500 * time.Millisecond
)

// negotiation answers the client's offers. For a change of the subscriptions, it offers on the second
// connection, or asks a client with one connection for an offer.
type negotiation struct {
	call   *call
	rounds int // only the timers of the newest count
	// restarting holds back requests for offers after a resume. The Rust SDK stops reading its websocket
	// if one crosses its ICE restart.
	restarting bool
	// answerSent says that this websocket has carried an answer, which the client's next offer confirms.
	answerSent  bool
	pathDue     int64 // see pathWait
	awaitsPath  bool
	pausedUntil int64                    // see requestPause
	early       *lkpb.SessionDescription // an offer that the client has yet to apply itself

	Outstanding bool // the server has offered, or asked for an offer
	Again       bool
	OfferID     uint32
	// With one connection: the receiving m-lines of the newest offer, and those with the requested ones.
	Offered, Expected subscription.Lines
}

func (n *negotiation) offerer() *connection.Offerer { return n.call.session.Connection().Offerer() }

func (n *negotiation) begin() {
	if n.offerer() != nil {
		n.offer(false)
	} else {
		n.await() // the client makes its first offer unasked
	}
}

// resume replaces an outstanding offer, which may be lost. The client restarts ICE with an offer of its own.
func (n *negotiation) resume() {
	n.pathDue = n.call.session.Now() + int64(pathWait)
	n.call.session.After(pathWait, n.pathFound)
	if n.answerSent = false; n.offerer() != nil {
		n.offer(true)
		n.Again = true // with the candidates
	} else {
		n.Expected, n.Outstanding = n.Offered, false
		n.Again, n.restarting = true, true
		n.rounds++
		round := n.rounds
		n.call.session.After(restartWait, func() {
			if n.rounds == round {
				n.restarting = false
				n.proceed()
			}
		})
	}
}

func (n *negotiation) needed() {
	n.Again = true
	n.call.session.Post(n.proceed) // after the changes that are waiting too
}

func (n *negotiation) proceed() {
	if !n.Again || n.Outstanding || n.restarting || !n.call.joined || n.call.move.resumed || n.call.session.Now() < n.pausedUntil {
		return
	}
	if n.offerer() != nil {
		n.offer(false)
		return
	}
	needed := n.call.session.Subscriptions().Lines()
	audio, video := max(0, needed.Audio-n.Expected.Audio), max(0, needed.Video-n.Expected.Video)
	n.Expected = subscription.Lines{Audio: n.Expected.Audio + audio, Video: n.Expected.Video + video}
	n.await()
	more := &lkpb.MediaSectionsRequirement{NumAudios: uint32(audio), NumVideos: uint32(video)}
	n.call.tell(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_MediaSectionsRequirement{MediaSectionsRequirement: more}})
}

func (n *negotiation) await() {
	n.Outstanding, n.Again = true, false
	n.rounds++
	round, s := n.rounds, n.call.socket
	n.call.session.After(negotiationLimit, func() {
		if n.rounds == round && n.Outstanding && s.send != nil {
			s.peer.CountFailure(dialect.CauseTimeout, "")
			s.reconnect(fmt.Errorf("it has not finished a negotiation within %v", negotiationLimit))
		}
	})
}

func (n *negotiation) offer(restart bool) {
	subscriptions := n.call.session.Subscriptions()
	offer, err := n.offerer().Offer(subscriptions, restart)
	if err != nil {
		n.call.socket.reconnect(err)
		return
	}
	n.tellOffer(offer)
	subscriptions.Apply(subscription.Answered{})
}

func (n *negotiation) tellOffer(offer connection.Answer) {
	n.OfferID++
	n.await()
	n.call.tell(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_Offer{Offer: &lkpb.SessionDescription{Type: "offer", Sdp: offer.SDP, Id: n.OfferID, MidToTrackId: offer.Sent}}})
}

// answered also takes an answer without an id, which older SDKs send.
func (n *negotiation) answered(d *lkpb.SessionDescription) {
	if n.offerer() == nil || !n.Outstanding || d.Id != 0 && d.Id != n.OfferID {
		return
	}
	if err := n.offerer().Accept(d.Sdp, n.call.session.Subscriptions()); err != nil {
		n.refuse(err)
		return
	}
	n.Outstanding = false
	n.call.session.Subscriptions().Apply(subscription.Confirmed{})
	n.startStreams()
	n.call.transports.negotiated()
	n.call.move.advance()
	n.proceed()
}

// startStreams does nothing before DTLS is done, and is called again then.
func (n *negotiation) startStreams() {
	n.awaitsPath = n.call.session.Now() < n.pathDue && n.call.session.Connection().RestartsDownlink()
	if !n.awaitsPath && (n.offerer() == nil || !n.Outstanding) {
		n.call.session.Subscriptions().Apply(subscription.Applied{})
		n.call.reception.announceStreams()
	}
}

func (n *negotiation) pathFound() {
	if n.awaitsPath {
		n.startStreams()
	}
}

func (n *negotiation) refuse(err error) {
	n.call.socket.peer.CountFailure(dialect.CauseInvalidOffer, "")
	n.call.socket.end(lkpb.DisconnectReason_MEDIA_FAILURE, lkpb.LeaveRequest_DISCONNECT, err)
}

// attached takes the offer of a join request. The Go SDK reads responses before it has applied its first
// offer, and discards an answer that comes then. Its first candidate shows that it is ready.
func (n *negotiation) attached(d *lkpb.SessionDescription) {
	if !n.call.features.Pion || n.call.session.Connection().Status().Answers > 0 {
		n.offered(d)
		return
	}
	n.early = d
	n.call.session.After(candidateLimit, n.answerEarly)
}

func (n *negotiation) answerEarly() {
	if n.early != nil {
		n.offered(n.early)
	}
}

func (n *negotiation) offered(d *lkpb.SessionDescription) {
	n.early = nil
	c, conn := n.call, n.call.session.Connection()
	o, err := jsep.ParseOffer(d.Sdp)
	if err != nil {
		n.refuse(err)
		return
	}
	if n.offerer() == nil {
		n.count(conn.Profile().Receiving(o))
	}
	before := len(c.publications.Tracks)
	agreed, err := conn.Negotiate(connection.Offer{SDP: d.Sdp, Tracks: c.publications.match(o, false)}, c.session.Subscriptions())
	if err == nil && !c.move.holds(d.Id, agreed) {
		var answer connection.Answer
		if answer, err = conn.Answer(agreed); err == nil {
			n.tellAnswer(d.Id, answer)
			conn.Publish(agreed)
		}
	}
	if err != nil {
		n.refuse(err)
		return
	}
	c.publications.published(len(c.publications.Tracks) != before)
	c.transports.negotiated()
	c.move.advance()
}

// count takes the receiving m-lines of a client with one connection.
func (n *negotiation) count(o jsep.Offer) {
	n.Offered, n.restarting = subscription.Lines{}, false
	for _, l := range o.Lines {
		switch {
		case l.Rejected || l.Direction != jsep.RecvOnly:
		case l.Kind == string(forward.Audio):
			n.Offered.Audio++
		case l.Kind == string(forward.Video):
			n.Offered.Video++
		}
	}
	n.Expected = subscription.Lines{Audio: max(n.Expected.Audio, n.Offered.Audio), Video: max(n.Expected.Video, n.Offered.Video)}
	subscriptions := n.call.session.Subscriptions()
	if n.answerSent {
		subscriptions.Apply(subscription.Confirmed{})
	}
	subscriptions.Apply(subscription.Requested{})
	needed := subscriptions.Lines()
	// An offer that lacks requested m-lines has crossed the request, and another one follows.
	n.Outstanding, n.Again = n.Outstanding && n.Offered != n.Expected, needed.Audio > n.Offered.Audio || needed.Video > n.Offered.Video
}

func (n *negotiation) tellAnswer(id uint32, a connection.Answer) {
	n.call.tell(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_Answer{Answer: &lkpb.SessionDescription{Type: "answer", Sdp: a.SDP, Id: id, MidToTrackId: a.Sent}}})
	if n.offerer() == nil {
		n.answerSent = true
		n.call.session.Subscriptions().Apply(subscription.Answered{})
		n.call.session.After(applyDelay, n.startStreams)
		if n.call.features.Rust {
			n.pausedUntil = n.call.session.Now() + int64(requestPause)
			n.call.session.After(requestPause, n.proceed)
		}
		n.proceed()
	}
}

// redirect sends the candidates of another node in an offer, because Swift can hold back a trickled one.
func (n *negotiation) redirect(local transport.Local) { n.tellOffer(n.offerer().Redirect(local)) }
