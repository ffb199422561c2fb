package roomactor

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/wire/livekit"
)

// maxClientName bounds Connection.ClientName, in bytes.
const maxClientName = 100

// connections are the sessions of a node that have joined and not been reported yet.
type connections struct {
	mu   sync.Mutex
	open map[*stay]*session
	// ofPeers counts those of each peer that has a project, by room.PeerKey.
	ofPeers project.Index[string, int]
}

// stay is the part of a session that its report needs.
type stay struct {
	id, webhook string
	roomName    string
	details     room.ClientDetails // of its first websocket
	sid         string             // of a LiveKit client
	life        int64
	joinedAt    time.Time
	media       MediaPeer
	liveness    liveness
	reported    sync.Once
}

// Connections reports on those that last, in no order.
func (l *Local) Connections() []room.PeerReport {
	sessions := l.connections.sessions()
	reports := make([]room.PeerReport, len(sessions))
	for i, s := range sessions {
		reports[i] = s.describe()
		reports[i].SilentSince = s.stay.silentSince()
	}
	return reports
}

func (c *connections) sessions() []*session {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.open))
}

// Presences are the times of Connections, which cost much less. That of a silent client ends where its report would.
func (l *Local) Presences() (list []room.Presence) {
	for _, s := range l.connections.sessions() {
		until := cmp.Or(s.stay.silentSince(), reportTime(time.Now()))
		list = append(list, room.Presence{ID: s.stay.id, Room: s.member.room.id, Since: s.stay.joinedAt, Until: until})
	}
	return list
}

// countPeer is called with c.mu held.
func (c *connections) countPeer(m *member, change int) {
	key := room.PeerKey(m.room.id, m.id)
	if n := c.ofPeers.Of(project.Of(key))[key] + change; n > 0 {
		c.ofPeers.Put(key, n)
	} else {
		c.ofPeers.Delete(key)
	}
}

// ConnectedPeers counts those of a project, and adds the ones named by room.PeerKey that are not among them.
func (l *Local) ConnectedPeers(p project.ID, further ...string) int {
	l.connections.mu.Lock()
	defer l.connections.mu.Unlock()
	connected := l.connections.ofPeers.Of(p)
	n := len(connected)
	for _, key := range further {
		if connected[key] == 0 {
			n++
		}
	}
	return n
}

// begin is called with the member's lock held, so that it precedes the session's report.
func (s *session) begin(media MediaPeer) {
	e := s.member.room
	s.stay = &stay{id: rand.Text(), life: e.life, joinedAt: reportTime(time.Now()), media: media}
	s.stay.roomName, s.stay.details = e.name(), s.client.Details
	if s.client.Dialect == livekit.Dialect {
		s.stay.sid = s.client.ID
	}
	s.watch()
	if e.isPart {
		s.stay.life = e.knownLives()[0]
	}
	if r := e.snap.Load(); r != nil {
		s.stay.webhook = r.header.Config.Webhook()
	}
	c := &e.local.connections
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open == nil {
		c.open = map[*stay]*session{}
	}
	c.open[s.stay] = s
	c.countPeer(s.member, 1)
}

func reportTime(t time.Time) time.Time { return t.UTC().Truncate(time.Millisecond) }

func (s *session) describe() room.PeerReport {
	m := s.member
	m.mu.Lock()
	who := room.Participant{Identity: m.rules.Identity.Subject, Attributes: json.RawMessage(m.rules.Identity.Attributes), ClientName: m.clientName}
	who.Hidden = m.rules.Identity.Hidden
	if m.rules.Identity.Agent {
		who.PeerType = room.PeerAgent
	}
	shown := livekit.Endpoint{ID: m.id, Identity: m.rules.Identity, Metadata: m.shown}
	m.mu.Unlock()
	who.Attributes = s.detailsNow(shown).With(room.Attributes(who.Attributes))
	c := room.Connection{ID: s.stay.id, Peer: m.id, RoomName: s.stay.roomName, Participant: who, JoinedAt: s.stay.joinedAt}
	if media, ok := s.stay.media.(interface{ Quality() room.Quality }); ok {
		c.Quality = media.Quality()
	}
	if c.Quality.UserAgent == nil && s.stay.details.UserAgent != "" {
		c.Quality.UserAgent = &s.stay.details.UserAgent
	}
	return room.PeerReport{ID: m.room.id, Life: s.stay.life, Connection: c, Webhook: s.stay.webhook}
}

// detailsNow has the backend's attributes of a LiveKit participant: those of its token, until its profile arrives.
func (s *session) detailsNow(shown livekit.Endpoint) room.ClientDetails {
	profile, _ := shown.Profile()
	attributes, known := profile.BackendAttributes()
	isFormer := s.stay.sid != "" && s.stay.sid != profile.SID
	if !known || isFormer {
		return s.stay.details
	}
	return room.NewClientDetails(s.stay.details.UserAgent, attributes)
}

// report ends the connection; the first reason counts. It stays in Connections until the report is
// delivered, so that a reader who asks there first never misses it.
func (s *session) report(reason room.Disconnect) {
	s.stay.reported.Do(func() {
		l, r := s.member.room.local, s.describe()
		reason, leftAt := s.reason(reason), s.stay.silentSince()
		if leftAt.IsZero() || reason.IsLeave() { // the leave itself came from the client
			leftAt = reportTime(time.Now())
		}
		if media, ok := s.stay.media.(interface{ SetLeaveReason(reason string) }); ok && reason != room.Moved {
			media.SetLeaveReason(string(reason))
		}
		r.Connection.LeftAt, r.Connection.Reason = &leftAt, &reason
		if l.reports != nil {
			l.reports(r)
		}
		l.connections.mu.Lock()
		defer l.connections.mu.Unlock()
		delete(l.connections.open, s.stay)
		l.connections.countPeer(s.member, -1)
	})
}

// report ends the member's connection, if it has one.
func (m *member) report(reason room.Disconnect) {
	m.mu.Lock()
	s := m.session
	m.mu.Unlock()
	if s != nil {
		s.report(reason)
	}
}

// noteMetadata keeps what a report needs, such as the name that a client gives itself.
func (m *member) noteMetadata(metadata any) {
	var fields struct{ Name string }
	text, _ := json.Marshal(metadata) // it came as JSON
	_ = json.Unmarshal(text, &fields) // other shapes have no name
	m.mu.Lock()
	defer m.mu.Unlock()
	m.shown = metadata
	m.clientName = strings.Clone(strings.ToValidUTF8(fields.Name[:min(len(fields.Name), maxClientName)], ""))
}
