package roomrecord

import (
	"reflect"
	"slices"

	"github.com/fjord-media/fjord/internal/component"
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

// withSecretsOf takes the options of each component that another copy has whole. A node without the key
// of its disk has only the ciphertext, which must not replace the secret on other nodes.
func (c Components) withSecretsOf(o Components) Components {
	lacksSecret := func(one Component) bool { return component.Options(one.Config.Options).LacksSecret() }
	for i, own := range c.List {
		j := slices.IndexFunc(o.List, func(other Component) bool { return other.ID == own.ID })
		if j >= 0 && lacksSecret(own) && !lacksSecret(o.List[j]) {
			c.List = slices.Clone(c.List)
			c.List[i].Config = o.List[j].Config
		}
	}
	return c
}

// mergeComponents reports whether they were newer.
func mergeComponents(own *Register[Components], in Register[Components]) bool {
	older := own.Value
	isNewer := own.merge(in)
	if !isNewer {
		older = in.Value
	}

	own.Value = own.Value.withSecretsOf(older)
	return isNewer
}

// SetComponents records the components that run on this node. edited says that a request has added or
// deleted one.
func (e *Edit) SetComponents(list []Component, from Node, edited bool) {
	known := e.Running()
	record := Components{Life: e.Life.At, Node: e.Clock.Node, List: list, From: from, Continues: true, Edited: known.Edited}.withSecretsOf(known)
	if !edited && (len(list)+len(known.List) == 0 && known.From == from || reflect.DeepEqual(known, record)) {
		return
	}
	if edited {
		record.Edited = e.Stamp()
	}
	e.Commit(Update{Header: e.Header, Components: write(e, record)})
}
