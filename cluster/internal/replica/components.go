package replica

import (
	"reflect"
	"slices"

	"github.com/fjord-media/fjord/room"
)

// Components are those that run on one node.
type Components struct {
	Life   Stamp
	Node   Node
	List   []Component
	Edited Stamp `json:",omitzero"` // the last request that added or deleted one
	// Continues is false up to release 915440e2, whose components save nothing and end with their node.
	Continues bool `json:",omitzero"`
	// From is the node whose runs continue, and so need the room's media, until Node has taken over.
	From Node `json:",omitzero"`
}

// Component is a component with what it takes to continue it.
type Component struct {
	room.StoredComponent
	Properties map[string]any
	Tracks     []Track
}

// Has reports whether a component is listed.
func (c Components) Has(id string) bool {
	return slices.ContainsFunc(c.List, func(o Component) bool { return o.ID == id })
}

// ResumedBy reports whether a node can continue all of them under their ids.
func (c Components) ResumedBy(m Member) bool {
	return !slices.ContainsFunc(c.List, func(o Component) bool { return !slices.Contains(m.Resumes, o.Config.Type) })
}

// SetComponents records the components that run on this node, if it is the owner. edited says that a
// request has added or deleted one.
func (r *Replica) SetComponents(id room.ID, list []Component, from Node, edited bool) {
	d := r.Duties(id)
	record := Components{Life: d.Life, Node: r.self, List: list, From: from, Continues: true, Edited: d.Components.Edited}
	if !d.Home || !edited && (len(list)+len(d.Components.List) == 0 && d.Components.From == from || reflect.DeepEqual(d.Components, record)) {
		return
	}
	if edited {
		record.Edited = r.Stamp()
	}
	r.apply(r.self, Update{Header: r.rooms[id].Header, Components: write(r, record)})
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
		if n := names[ranked.Index]; s.running().ResumedBy(r.world.Heard()[n]) {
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
	c := s.running()
	return slices.DeleteFunc([]Node{c.Node, c.From}, func(n Node) bool {
		_, heard := r.world.Heard()[n]
		return len(c.List) == 0 || !heard && n != r.self
	})
}
