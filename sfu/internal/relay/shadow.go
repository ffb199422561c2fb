package relay

import (
	"encoding/json"
	"slices"

	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// shadow is an endpoint of another node in a room of this one. It is guarded by Relay.mu.
type shadow struct {
	link   *roomLink
	state  RemoteEndpoint
	member Member // nil, or gone, while another endpoint has its id
	tracks map[uint32]*forward.Import
}

func (s *shadow) info() dialect.EndpointInfo {
	return dialect.EndpointInfo{ID: s.state.ID, Type: s.state.Type, Metadata: s.metadata(s.state.Metadata), Identity: s.state.Identity}
}

func (s *shadow) metadata(raw json.RawMessage) any {
	return s.link.node.relay.engine.Media.Metadata(raw)
}

func (s *shadow) enter() {
	s.leave()
	s.member = s.link.room.Join(s.info()) // else it waits, see sharedRoom.fill
	s.follow()
}

// retire is for an endpoint that may return. last is its entry in sharedRoom.lastMetadata.
func (s *shadow) retire(last json.RawMessage) {
	if s.member == nil {
		return
	}
	if last != nil && !forward.SameJSON(last, s.state.Metadata) {
		s.member.UpdateMetadata(s.metadata(last))
	}
	s.member.Retire()
}

func (s *shadow) leave() {
	if s.member != nil {
		s.member.Leave()
	}
	for label := range s.tracks {
		s.forget(label)
	}
}

func (s *shadow) forget(label uint32) {
	n := s.link.node
	if s.tracks[label].Demands() {
		n.send(relayMessage{Wish: &forward.Demand{Label: label}})
	}
	n.imports.set(label, nil)
	delete(s.tracks, label)
}

// follow brings the member in line with what its node has said last.
func (s *shadow) follow() {
	m := s.member
	if m == nil {
		return
	}
	m.UpdateMetadata(s.metadata(s.state.Metadata))
	m.UpdateIdentity(s.state.Identity)
	for label, t := range s.tracks {
		if !slices.ContainsFunc(s.state.Tracks, func(r forward.Description) bool {
			return r.Label == label || r.Backup != nil && r.Backup.Label == label
		}) {
			m.Withdraw(s.state.Withheld, t.Track().ID())
			s.forget(label)
		}
	}
	s.publish()
	for _, r := range s.state.Tracks {
		m.UpdateTrackMetadata(r.ID, s.metadata(r.Metadata))
		m.SetAudience(r.ID, r.Audience)
		m.MuteTrack(r.ID, r.MutedBy)
		for _, rid := range r.RIDs {
			m.ToggleEncoding(r.ID, rid, slices.Contains(r.Disabled, rid))
		}
	}
}

// publish publishes the new tracks together, so that clients negotiate once.
func (s *shadow) publish() {
	var added []*forward.Import // in the order of forward.WithBackups
	var configs []forward.TrackConfig
	for _, r := range s.state.Tracks {
		if s.tracks[r.Label] != nil {
			continue
		}
		t, c := s.newImport(r)
		if added = append(added, t); r.Backup != nil {
			t, backup := s.newImport(*r.Backup)
			added, c = append(added, t), forward.WithBackup(c, backup)
		}
		configs = append(configs, c)
	}
	tracks, _ := s.member.Publish(configs...) // none if it has lost its place
	for i, track := range forward.WithBackups(tracks...) {
		t := added[i]
		t.Attach(track)
		s.tracks[t.Label()] = t
		s.link.node.imports.set(t.Label(), t)
	}
}

func (s *shadow) newImport(d forward.Description) (t *forward.Import, c forward.TrackConfig) {
	return s.link.node.relay.engine.Media.NewImport(d, func(request forward.Request) { s.link.node.request(t, request) })
}

// request has the relay's goroutine update the demand for a track at once. Any goroutine may call it.
func (n *relayNode) request(t *forward.Import, r forward.Request) {
	n.relay.Later(func() {
		if n.imports.tracks[t.Label()] == t {
			n.updateDemand(t, n.relay.engine.Socket.Now(), r)
		}
	})
}

func (n *relayNode) updateDemand(t *forward.Import, now int64, r forward.Request) {
	if demand := t.Demand(now, r); demand != nil {
		n.send(relayMessage{Wish: demand})
	}
}

// takeFacts translates times by one offset for the whole trunk, which keeps audio and video in sync.
func (n *relayNode) takeFacts(sent int64, list []forward.Facts) {
	offset, _ := n.clock.Observe(sent, n.trunk.Now()) // a node keeps its clock, so the offset holds for late facts too
	for _, facts := range list {
		if t := n.imports.tracks[facts.Label]; t != nil {
			t.TakeFacts(facts, offset, n.trunk.Now())
		}
	}
}
