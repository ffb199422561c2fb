package room

import (
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/actor"
	"github.com/fjord-media/fjord/internal/admit"
	roomtype "github.com/fjord-media/fjord/internal/roomtype"
	"github.com/fjord-media/fjord/sfu"
)

// Websocket close codes and the texts that clients know.
const (
	closeNormal  = 1000
	closeError   = 1011
	closeRestart = 1012

	reasonRemoved = "Peer removed"
	reasonStopped = "Room stopped"
	reasonCrashed = "Internal server error"
	reasonRestart = "Server restarts, connect again"
	reasonSilent  = "Connection timed out, connect again"
)

// MaxRemovalReason is how many bytes of a removal's reason fit into a websocket's close
// frame, behind the text that clients know.
const MaxRemovalReason = roomtype.MaxRemovalReason

// removalText is the close reason of a removed peer's socket.
func removalText(reason string) string {
	reason = strings.ToValidUTF8(reason, "?")
	if reason == "" {
		return reasonRemoved
	}
	if len(reason) > MaxRemovalReason {
		reason = strings.ToValidUTF8(reason[:MaxRemovalReason], "")
	}
	return reasonRemoved + ": " + reason
}

// member is what room and peer actor share of a peer: its actor, and the
// socket and media that must be let go whichever of the two dies first.
type member struct {
	room       *entry
	id         string
	simulcast  bool
	agentRate  int // 0: it is no agent
	metadata   any // from the backend
	invited    bool
	signed     bool       // a join token has added it
	tokens     TokenTimes // of the room's actor
	heldUntil  time.Time  // likewise; see admit.Hold
	subscribed []string   // likewise: the keys of Subscribe.Changes, the oldest first
	serial     int64      // likewise: its place in the order of the peers
	awaySince  time.Time  // likewise: when it was added or last disconnected
	keyed      bool       // likewise: it has a stream key
	leftOver   bool       // likewise: it has not connected since a Recreate
	pid        actor.PID  // set by the room before anybody else sees the member

	mu         sync.Mutex
	ended      bool
	session    *session
	media      MediaPeer
	rules      sfu.Rules
	clientName string
	latest     admit.Session
	lostAt     time.Time // see admit.Ticket.Check
}

func newMember(room *entry, id string, cfg PeerConfig) *member {
	return &member{
		room: room, id: id, simulcast: cfg.EnableSimulcast, agentRate: cfg.SampleRate, metadata: cfg.Metadata, invited: cfg.Invited, signed: cfg.Issued != 0,
		rules: sfu.Rules{Permissions: cfg.Permissions.Effective(), Identity: cfg.Identity, Subscriptions: cfg.Subscriptions},
	}
}

// hold notes the joined socket and its media. It reports false, and holds
// nothing, once the member was released.
func (m *member) hold(s *session, media MediaPeer) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ended {
		return false
	}
	m.session, m.media = s, media
	s.begin(media)
	m.enforceRules()
	return true
}

// changeRules changes them for the media that is joined, and for all that comes.
func (m *member) changeRules(change func(*sfu.Rules)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	change(&m.rules)
	m.enforceRules()
}

// enforceRules is called with m.mu held, so that the newest rules arrive last.
func (m *member) enforceRules() {
	if media, ok := m.media.(moderatedPeer); ok {
		media.SetRules(m.rules)
	}
}

// takeSession leaves it to the caller to close the socket. It returns nil if release has closed that.
func (m *member) takeSession() *session {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.session
	m.session = nil
	return s
}

// drop lets socket and media go, and returns the socket's session if there is
// one that release has not closed.
func (m *member) drop() *session {
	m.mu.Lock()
	s, media := m.session, m.media
	m.session, m.media = nil, nil
	m.mu.Unlock()
	if s != nil {
		s.end()
	}
	if media != nil {
		media.Detach()
		media.Close()
	}
	return s
}

// release closes the socket, once and for all. The media goes with the peer's
// actor, or with the room.
func (m *member) release(code int, reason string) {
	m.mu.Lock()
	m.ended = true
	s, media := m.session, m.media
	m.session = nil
	m.mu.Unlock()
	if s != nil {
		stopPlayback(media)
		if s.migrates() {
			retire(media, s)
		}
		s.report(map[bool]Disconnect{false: RoomEnded, true: Crashed}[code == closeError]) // unless the caller has
		s.close(code, reason)
	}
}

// lastSession is what admit.Ticket.Check needs of a peer.
func (m *member) lastSession() (latest admit.Session, lostAt time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.latest, m.lostAt
}

func (m *member) noteSession(latest admit.Session, lostAt time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.latest = latest
	m.lostAt = lostAt
}
