package roomactor

import (
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/wire/closereason"
	"github.com/fjord-media/fjord/sfu"
)

// Websocket close codes and the texts that clients know.
const (
	closeNormal  = 1000
	closeError   = 1011
	closeRestart = 1012

	reasonRemoved = closereason.Removed
	reasonStopped = closereason.RoomStopped
	reasonCrashed = "Internal server error"
	reasonRestart = closereason.Restart
	reasonSilent  = closereason.TimedOut
)

// removalText is the close reason of a removed peer's socket.
func removalText(reason string) string {
	reason = strings.ToValidUTF8(reason, "?")
	if reason == "" {
		return reasonRemoved
	}
	if len(reason) > room.MaxRemovalReason {
		reason = strings.ToValidUTF8(reason[:room.MaxRemovalReason], "")
	}
	return reasonRemoved + ": " + reason
}

// member is what room and peer actor share of a peer: its actor, and the
// socket and media that must be let go whichever of the two dies first.
type member struct {
	room      *entry
	id        string
	simulcast bool
	agentRate int       // 0: it is no agent
	metadata  any       // from the backend
	pid       actor.PID // set by the room before anybody else sees the member

	entered atomic.Pointer[time.Time] // see roomrecord.Peer.EnteredAt; never nil

	mu         sync.Mutex
	ended      bool
	joins      int // that have found the member, and have not returned
	session    *session
	media      MediaPeer
	rules      sfu.Rules
	clientName string
	// shown are its latest metadata in the media plane.
	shown any
}

func newMember(room *entry, p *roomrecord.Peer) *member {
	cfg := p.Config()
	m := &member{room: room, id: p.ID, simulcast: cfg.EnableSimulcast, agentRate: cfg.SampleRate, metadata: cfg.Metadata}
	m.entered.Store(new(p.EnteredAt()))
	return m
}

// rulesOf is what a peer's media obey.
func rulesOf(p *roomrecord.Peer, attributes map[string]string) sfu.Rules {
	cfg := p.Config()
	return sfu.Rules{
		Permissions: cfg.Permissions.Effective(), Muted: p.Muted(), Identity: cfg.Identity, Subscriptions: cfg.Subscriptions,
		Grants: cfg.Entry.Grants, HandLowered: cfg.HandLowered, RoomAttributes: attributes,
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

// setRules sets them for the media that is joined, and for all that comes.
func (m *member) setRules(rules sfu.Rules) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !reflect.DeepEqual(rules, m.rules) {
		m.rules = rules
		m.enforceRules()
	}
}

// enforceRules is called with m.mu held, so that the newest rules arrive last.
func (m *member) enforceRules() {
	if m.media != nil {
		m.media.SetRules(m.rules)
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
		s.report(map[bool]room.Disconnect{false: room.RoomEnded, true: room.Crashed}[code == closeError]) // unless the caller has
		s.close(code, reason)
	}
}

// stop ends the peer's connection and its actor.
func (m *member) stop(self *actor.Self, reason room.Disconnect, code int, text string) {
	m.report(reason)
	m.release(code, text)
	_ = self.System().Exit(m.pid, actor.ErrNormal) // no actor: it has ended already
}
