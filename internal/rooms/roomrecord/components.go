package roomrecord

import (
	"reflect"
	"slices"

	"github.com/fjord-media/fjord/internal/room"
)

// Components are those that run on one node.
type Components struct {
	Life   Stamp
	Node   Node
	List   []Component
	Edited Stamp `json:",omitzero"` // the last request that added or deleted one
	// Continues is false in a stored record that began under release 0.3.0 or earlier, whose components saved nothing.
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

// SetComponents records the components that run on this node. edited says that a request has added or
// deleted one.
func (e *Edit) SetComponents(list []Component, from Node, edited bool) {
	known := e.Running()
	record := Components{Life: e.Life.At, Node: e.Clock.Node, List: list, From: from, Continues: true, Edited: known.Edited}
	if !edited && (len(list)+len(known.List) == 0 && known.From == from || reflect.DeepEqual(known, record)) {
		return
	}
	if edited {
		record.Edited = e.Stamp()
	}
	e.Commit(Update{Header: e.Header, Components: write(e, record)})
}
