package sfu

import (
	"cmp"
	"log/slog"
	"slices"

	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/messagelog"
	"github.com/fjord-media/fjord/sfu/internal/relay"
)

// relayRooms implements relay.Rooms.
type relayRooms struct{ e *Engine }

func (r relayRooms) Find(id string) relay.Room {
	if room := r.e.room(id); room != nil {
		return relayRoom{room}
	}
	return nil
}

func (r relayRooms) Any() bool {
	r.e.mu.Lock()
	defer r.e.mu.Unlock()
	return len(r.e.rooms) > 0
}

// relayRoom implements relay.Room.
type relayRoom struct{ *Room }

func (r relayRoom) Log() *slog.Logger          { return r.log }
func (r relayRoom) SetRelay(to *relay.Relay)   { r.relay.Store(to) }
func (r relayRoom) Receive(e messagelog.Entry) { r.receive(messageOf(e)) }
func (r relayRoom) MissedMessages()            { r.reportEvictions() }

func (r relayRoom) ReceiveCaption(c Caption) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.deliverCaption(c)
}

func (r relayRoom) Has(id string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.member(id) != nil
}

func (r relayRoom) Join(info EndpointInfo) relay.Member {
	m, err := r.join(&shadow{info})
	if err != nil {
		return nil
	}
	return shadowMember{m}
}

// state is called with Room.mu held.
func (m *Member) state() relay.MemberState {
	s := relay.MemberState{Room: relayRoom{m.room}, Member: m, Tracks: slices.Clone(m.tracks), Remote: relay.RemoteEndpoint{
		Gone: m.gone, Retired: m.retired, Withheld: m.withheld,
		ID: m.info.ID, Type: m.info.Type, Identity: m.info.Identity, Metadata: forward.RawJSON(m.info.Metadata),
	}}
	if m.gone {
		s.Remote.Reason = m.reason
	}
	for _, t := range m.tracks {
		s.Remote.Tracks = append(s.Remote.Tracks, forward.Describe(t))
	}
	return s
}

func (r relayRoom) VisibleStates() (list []relay.MemberState) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.members {
		if !m.isShadow() {
			list = append(list, m.state())
		}
	}
	return list
}

// The room has this Endpoint for each remote endpoint.
type shadow struct{ info EndpointInfo }

// Info implements Endpoint.
func (s *shadow) Info() EndpointInfo { return s.info }

// Notify implements Endpoint. The endpoint itself is told on its own node.
func (s *shadow) Notify(Notice) {}

// Evicted implements Endpoint.
func (s *shadow) Evicted(error) {}

func (m *Member) isShadow() bool {
	_, is := m.endpoint.(*shadow)
	return is
}

// shadowMember implements relay.Member.
type shadowMember struct{ *Member }

func (m shadowMember) Withdraw(withheld bool, id string)          { m.unpublish(withheld, id) }
func (m shadowMember) SetAudience(id string, a *forward.Audience) { m.setAudience(id, a) }

func (m shadowMember) SetReason(reason string) {
	m.room.mu.Lock()
	defer m.room.mu.Unlock()
	m.reason = cmp.Or(reason, m.reason)
}
