package replica

import (
	"slices"

	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/room"
)

// withoutHostTools lists the nodes that would not enforce them.
func (r *Replica) withoutHostTools() (nodes []Node) {
	for n, m := range r.world.Heard() {
		if !m.HostTools {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// CannotMute lists the nodes that must get no media of a room, because they would ignore admit.MarkMuted.
func (r *Replica) CannotMute(id room.ID) []Node {
	if s, older := r.rooms[id], r.withoutHostTools(); s != nil && len(older) > 0 {
		for _, p := range s.Peers() {
			if p.Visible() && p.Marked(admit.MarkMuted) {
				return older
			}
		}
	}
	return nil
}

// guardMeeting deals with older nodes that have joined after a room was restricted. They pass every
// request to the owner, so they admit peers only while they own the room or cannot reach its owner.
func (r *Replica) guardMeeting(s *state) {
	if !s.Visible() || !s.Meeting().Restricted() {
		return
	}
	older := r.withoutHostTools()
	if len(older) == 0 {
		return
	}
	// An owner with components would take the room back.
	if slices.Contains(older, s.Home.Value) && r.conditions == (Conditions{}) && len(s.Running().List) == 0 {
		h := s.Header
		h.Home = write(r, r.self)
		r.commit(h)
	}
	for _, p := range slices.Clone(s.Peers()) {
		added := slices.Contains(older, p.Added.Node) && s.Meeting().RestrictedAt(p.Added.Time)
		connected := p.Connected() && p.Marked(admit.MarkWaiting) && slices.Contains(older, p.Presence.Seat)
		if p.Visible() && (added || connected) {
			_ = r.RemovePeer(s.ID, p.ID, "the host has not admitted you") // it exists
		}
	}
}
