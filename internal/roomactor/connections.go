package roomactor

import (
	"crypto/rand"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

// maxClientName bounds Connection.ClientName, in bytes.
const maxClientName = 100

// connections are the sessions of a node that have joined and not been reported yet.
type connections struct {
	mu   sync.Mutex
	open map[*stay]*session
}

// stay is the part of a session that its report needs.
type stay struct {
	id, webhook string
	roomName    string
	details     room.ClientDetails // of its first websocket
	life        int64
	joinedAt    time.Time
	media       MediaPeer
	liveness    liveness
	reported    sync.Once
}

// Connections reports on those that last, in no order.
func (l *Local) Connections() []room.PeerReport {
	l.connections.mu.Lock()
	sessions := slices.Collect(maps.Values(l.connections.open))
	l.connections.mu.Unlock()
	reports := make([]room.PeerReport, len(sessions))
	for i, s := range sessions {
		reports[i] = s.describe()
		reports[i].SilentSince = s.stay.silentSince()
	}
	return reports
}

// begin is called with the member's lock held, so that it precedes the session's report.
func (s *session) begin(media MediaPeer) {
	e := s.member.room
	s.stay = &stay{id: rand.Text(), life: e.life, joinedAt: reportTime(time.Now()), media: media}
	s.stay.roomName, s.stay.details = e.name(), s.client.Details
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
	m.mu.Unlock()
	who.Attributes = s.stay.details.With(room.Attributes(who.Attributes))
	c := room.Connection{ID: s.stay.id, Peer: m.id, RoomName: s.stay.roomName, Participant: who, JoinedAt: s.stay.joinedAt}
	if media, ok := s.stay.media.(interface{ Quality() room.Quality }); ok {
		c.Quality = media.Quality()
	}
	if c.Quality.UserAgent == nil && s.stay.details.UserAgent != "" {
		c.Quality.UserAgent = &s.stay.details.UserAgent
	}
	return room.PeerReport{ID: m.room.id, Life: s.stay.life, Connection: c, Webhook: s.stay.webhook}
}

// report ends the connection; the first reason counts. It stays in Connections until the report is
// delivered, so that a reader who asks there first never misses it.
func (s *session) report(reason room.Disconnect) {
	s.stay.reported.Do(func() {
		l, r := s.member.room.local, s.describe()
		reason, leftAt := s.reason(reason), s.stay.silentSince()
		if leftAt.IsZero() || reason == room.Left { // the leave itself came from the client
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

// noteMetadata keeps the name that a client gives itself.
func (m *member) noteMetadata(metadata any) {
	var fields struct{ Name string }
	text, _ := json.Marshal(metadata) // it came as JSON
	_ = json.Unmarshal(text, &fields) // other shapes have no name
	m.mu.Lock()
	defer m.mu.Unlock()
	m.clientName = strings.Clone(strings.ToValidUTF8(fields.Name[:min(len(fields.Name), maxClientName)], ""))
}
