package roomrecord

import (
	"cmp"
	"maps"
	"slices"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
)

// maxDeletedAttributes bounds the tombstones among a room's attributes. The oldest are dropped.
const maxDeletedAttributes = 256

// Attribute is one of room.Room.Attributes.
type Attribute struct {
	Life  Stamp // it ends with this life
	At    Stamp
	Value string `json:",omitzero"` // empty: deleted
}

// compare puts the life first, so that the end of a life never removes a write that has replaced one
// of a later life.
func (a Attribute) compare(o Attribute) int {
	return cmp.Or(a.Life.Compare(o.Life), a.At.Compare(o.At))
}

// attributes are those of a room. Neither map is changed in place.
type attributes struct {
	records map[string]Attribute
	values  map[string]string
	encoded []byte // nil after a change
}

// merge follows the merge of the header, and returns what was new.
func (a *attributes) merge(h *Header, in map[string]Attribute) (fresh map[string]Attribute) {
	merged := attributes{records: map[string]Attribute{}}
	for _, records := range []map[string]Attribute{a.records, in} {
		for name, v := range records {
			if !h.Over(v.Life) && v.compare(merged.records[name]) > 0 {
				merged.records[name] = v
			}
		}
	}
	var deleted []string
	values := map[string]string{}
	for name, v := range merged.records {
		if values[name] = v.Value; v.Value == "" {
			deleted = append(deleted, name)
		}
	}
	slices.SortFunc(deleted, func(x, y string) int { return cmp.Or(merged.records[x].compare(merged.records[y]), cmp.Compare(x, y)) })
	for _, name := range deleted[:max(0, len(deleted)-maxDeletedAttributes)] {
		delete(merged.records, name)
	}
	fresh = maps.Clone(in)
	maps.DeleteFunc(fresh, func(name string, v Attribute) bool { return h.Over(v.Life) || merged.records[name] == a.records[name] })
	if *a = (attributes{}); len(merged.records) > 0 {
		a.records, a.values = merged.records, roomattr.Apply(nil, values)
	}
	return fresh
}

// stored is nil if there are none.
func (a *attributes) stored() []byte {
	if a.encoded == nil && len(a.records) > 0 {
		a.encoded = encode(a.records)
	}
	return a.encoded
}

// withAttributes is an update that writes changes in the header's life.
func (e *Edit) withAttributes(h Header, changes map[string]string) Update {
	u := Update{Header: h}
	if len(changes) > 0 {
		u.Attributes = map[string]Attribute{}
		at := e.Stamp()
		for name, value := range changes {
			u.Attributes[name] = Attribute{Life: h.Life.At, At: at, Value: value}
		}
	}
	return u
}

// setAttributes changes some attributes of a room.
func (e *Edit) setAttributes(a room.SetAttributes) error {
	if err := a.Check(e.attributes.values); err != nil && !e.Part {
		return err
	}
	e.Commit(e.withAttributes(e.Header, a.Changes))
	return nil
}

// Auxiliary reports whether a peer neither keeps the room alive nor takes a place.
func (s *Record) Auxiliary(p *Peer) bool {
	return roomattr.IsAuxiliary(s.attributes.values, p.Identity.Value)
}

// Dismisses reports whether a purge ends a peer's connection. That of any other peer takes the purge back.
func (s *Record) Dismisses(p *Peer) bool { return s.Purged.Value && s.Auxiliary(p) }

// noteOccupation also counts a peer that has come and gone since the last visit.
func (e *Edit) noteOccupation(p *Peer) {
	if changes := roomattr.OnConnect(e.attributes.values, p.Identity.Value); changes != nil && !e.Part && e.Visible() && p.Presence.Generation != (Stamp{}) {
		e.Commit(e.withAttributes(e.Header, changes))
	}
}

// mergeAttributes returns what was new.
func (s *Record) mergeAttributes(in map[string]Attribute) map[string]Attribute {
	auxiliary := s.attributes.values[roomattr.Auxiliary]
	fresh := s.attributes.merge(&s.Header, in)
	if auxiliary != s.attributes.values[roomattr.Auxiliary] {
		for _, p := range s.peers {
			s.reindex(p)
		}
	}
	return fresh
}
