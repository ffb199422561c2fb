package sfu

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/sfu/bwe"
	"github.com/fjord-media/fjord/sfu/signal"
	"github.com/fjord-media/fjord/sfu/tally"
	"github.com/fjord-media/fjord/sfu/transport"
	"github.com/fjord-media/fjord/sfu/turn"
)

// session is a connected peer: an Endpoint whose other side is a browser. All
// its methods but those of Endpoint and transport.Handler run on the peer's
// mailbox.
type session struct {
	peer     *Peer
	log      *slog.Logger
	metadata any
	member   *Member
	extended bool // the client understands Fjord's extensions; set before it joins
	adaptive bool // and follows LayersWanted and AudioRedundancy
	resumes  bool // and continues on another websocket
	closed   bool

	selective atomic.Bool // the client has sent a selection

	negotiation negotiation
	slots       []*slot
	pool        *pool // nil: each track has a slot of its own; set before it joins
	cost        offerCost
	waiting     []*Track                // do not fit into the client's offer, or it may not subscribe
	leftOut     bool                    // and that is in the log
	watching    bool                    // see watchSpeakers
	published   map[string]*upTrack     // by track id, with those that the rules hold back
	weights     map[string]int          // bytes of metadata by track id
	unpublished *answering              // the offer of a successor, until it takes over
	refused     []string                // tracks that have no codec for the room, by the newest offer
	targets     map[*Track]target       // they may be set before the track is sent
	absent      map[string]EndpointInfo // endpoints that the client has, but the room does not
	former      []TrackInfo             // of the peer's previous session; see publicID
	began       time.Time
	transport   *transport.Session // nil before the first offerData
	credentials turn.Credentials
	number      uint64 // identifies the session in SDP
	dtlsClient  bool   // it answers with setup:active
	ready       bool   // DTLS is done
	confirmed   int    // newest generation whose path is nominated

	hasStandbys bool // the client knows the TURN servers of other nodes
	departure   *departure
	arrival     atomic.Pointer[arrival]
	switched    atomic.Bool // see noteSwitch
	arrived     bool        // it continues a session of another node
	delivered   []uint64    // ids of the messages that that node has delivered
	recovering  bool        // it continues from a checkpoint, and DTLS is not done yet

	checkpointing checkpointing

	up    *uplink
	down  *downlink
	tally *tally.Shard
	last  atomic.Int64 // when silence was last answered with an ICE restart
	lost  atomic.Bool  // OneOffer.Lost was called
}

func newSession(p *Peer, metadata any) *session {
	s := &session{
		peer: p, log: p.log, metadata: metadata,
		published: map[string]*upTrack{}, weights: map[string]int{}, targets: map[*Track]target{}, number: uint64(randomUint32()),
		tally: p.room.engine.tally.Shard(), cost: usualCost(),
	}
	s.up = newUplink(s)
	s.up.pool = p.room.engine.socket.Pool()
	s.down = newDownlink(s)
	s.down.bandwidth.estimator = bwe.New(firstEstimate)
	return s
}

func randomUint32() uint32 {
	var b [4]byte
	_, _ = rand.Read(b[:]) // never fails
	return binary.BigEndian.Uint32(b[:])
}

func randomName(n int) string {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails
	return hex.EncodeToString(b)
}

// Info implements Endpoint.
func (s *session) Info() EndpointInfo {
	return EndpointInfo{ID: s.peer.id, Type: TypeWebRTC, Metadata: s.metadata, Identity: s.peer.rules.Identity}
}

// Notify implements Endpoint.
func (s *session) Notify(n Notice) {
	s.notePublications(n)
	if _, message := n.(Message); !message && s.pool != nil && s.pool.intercept(n) {
		return
	}
	if added, ok := n.(EndpointAdded); ok { // it is told to many, and not urgent
		text := s.peer.room.encodeAdded(added.Endpoint)
		s.peer.box.postLater(func() {
			if !s.closed && !s.returns(added.Endpoint) {
				s.outdateCheckpoint()
				s.peer.tellEncoded(text)
			}
		})
		return
	}
	s.post(func() { s.notice(n) })
}

// Evicted implements Endpoint.
func (s *session) Evicted(error) {
	s.pool.evicted()
	s.post(s.close)
}

// post runs a function on the mailbox while the session lasts.
func (s *session) post(fn func()) {
	s.peer.box.post(func() {
		if !s.closed {
			fn()
		}
	})
}

// tell sends a media event to the client.
func (s *session) tell(m signal.Message) { s.peer.tell(m) }

// close ends the media. The room is left by the caller.
func (s *session) close() {
	if s.closed {
		return
	}
	s.closed = true
	s.outdateCheckpoint()
	s.negotiation.stop()
	for _, l := range s.slots {
		l.unlink()
	}
	if s.transport != nil {
		if s.peer.options.OneOffer != nil { // it has no other way to learn of the end
			s.transport.CloseNotify()
		}
		s.transport.Close()
	}
	if s.credentials.Username != "" {
		s.peer.room.engine.socket.Turn().RemoveUser(s.credentials.Username)
	}
}

// fail crashes the peer.
func (s *session) fail(err error) {
	s.post(func() {
		if s.peer.session == s {
			s.peer.crash(err)
		} else {
			s.log.Warn("media connection failed", "error", err)
			s.lose()
		}
	})
}

// open makes the transport when it is first needed.
func (s *session) open() error {
	if s.transport != nil {
		return nil
	}
	t, err := s.peer.room.engine.socket.NewSession(s.peer.id, s)
	if err != nil {
		return err
	}
	s.transport = t
	s.peer.meter.beginSession()
	s.addTurnUser()
	s.up.transport.Store(t)
	s.down.transport.Store(t)
	return nil
}

func (s *session) addTurnUser() {
	if s.credentials.Username == "" {
		s.credentials = s.peer.room.engine.socket.Turn().AddUser(s.peer.id+"-"+randomName(4), time.Now())
	}
}

// Ready implements transport.Handler. A client with which DTLS is done has
// applied the first answer: it need not nominate its path first.
func (s *session) Ready() {
	s.post(func() {
		if s.ready = true; s == s.peer.successor {
			s.peer.succeed()
		}
		if s.recovering {
			s.recovered()
		}
		s.connected(1)
	})
}

// Confirmed implements transport.Handler.
func (s *session) Confirmed(generation int) {
	if len(s.up.config.Load().mids) == 0 { // a publisher may nominate a path long before it sends on it
		s.noteSwitch()
	}
	s.post(func() { s.connected(generation) })
}

// Failed implements transport.Handler.
func (s *session) Failed(err error) {
	if errors.Is(err, transport.ErrClosed) {
		s.log.Debug("media connection closed", "error", err) // its socket says what comes next
		if s.peer.options.OneOffer != nil {                  // it has no socket
			s.lose()
		}
		return
	}
	s.fail(err)
}
