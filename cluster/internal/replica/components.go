package replica

import (
	"slices"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// SetComponents records the components that run on this node, if it is the owner.
func (r *Replica) SetComponents(id room.ID, list []Component, from Node, edited bool) {
	s, err := r.find(id)
	allowed := err == nil && s.Home.Value == r.self
	if err != nil && len(list) == 0 { // they have ended with a purge, and must not continue if a peer takes it back
		s = r.rooms[id]
		allowed = s != nil && s.Running().Node == r.self
	}
	if allowed {
		r.change(s, func(e *roomrecord.Edit) { e.SetComponents(list, from, edited) })
	}
}

// resumes reports whether a node can continue all components under their ids.
func (m Member) resumes(c Components) bool {
	return !slices.ContainsFunc(c.List, func(o Component) bool { return !slices.Contains(m.Resumes, o.Config.Type) })
}

// Successor is the node that HandOver would choose, or "". It prefers one that resumes the components.
func (r *Replica) Successor(id room.ID) (n Node, resumes bool) {
	if s := r.rooms[id]; s != nil {
		return r.successor(s)
	}
	return "", false
}

func (r *Replica) successor(s *state) (n Node, resumes bool) {
	names, ranking := r.standbys(s, false)
	for _, ranked := range ranking {
		if n := names[ranked.Index]; r.world.Heard()[n].resumes(s.Running()) {
			return n, true
		}
	}
	if len(names) == 0 {
		return "", false
	}
	return names[ranking[0].Index], false
}

// componentNodes are the reachable nodes on which components run.
func (r *Replica) componentNodes(s *state) []Node {
	c := s.Running()
	return slices.DeleteFunc([]Node{c.Node, c.From}, func(n Node) bool {
		_, heard := r.world.Heard()[n]
		return len(c.List) == 0 || !heard && n != r.self
	})
}
