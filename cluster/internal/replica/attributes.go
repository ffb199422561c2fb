package replica

import (
	"cmp"
	"maps"
	"slices"

	"github.com/fjord-media/fjord/internal/roomattr"
	"github.com/fjord-media/fjord/room"
)

// maxDeletedAttributes bounds the tombstones among a room's attributes. The oldest are dropped.
const maxDeletedAttributes = 256

// Attribute is one of room.Room.Attributes. Releases up to 915440e2 ignore it.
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
			if !h.over(v.Life) && v.compare(merged.records[name]) > 0 {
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
	maps.DeleteFunc(fresh, func(name string, v Attribute) bool { return h.over(v.Life) || merged.records[name] == a.records[name] })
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
func (r *Replica) withAttributes(h Header, changes map[string]string) Update {
	u := Update{Header: h}
	if len(changes) > 0 {
		u.Attributes = map[string]Attribute{}
		at := r.Stamp()
		for name, value := range changes {
			u.Attributes[name] = Attribute{Life: h.Life.At, At: at, Value: value}
		}
	}
	return u
}

// SetAttributes changes some attributes of a room.
func (r *Replica) SetAttributes(id room.ID, a room.SetAttributes) error {
	s, err := r.find(id)
	if err == nil {
		err = a.Check(s.attributes.values)
	}
	if err == nil {
		r.apply(r.self, r.withAttributes(s.Header, a.Changes))
	}
	return err
}

func (s *state) auxiliary(p *Peer) bool {
	return roomattr.IsAuxiliary(s.attributes.values, p.Identity.Value)
}

// dismisses reports whether a purge ends a peer's connection. That of any other peer takes the purge back.
func (s *state) dismisses(p *Peer) bool { return s.Purged.Value && s.auxiliary(p) }

// noteOccupation also counts a peer that has come and gone since the last visit.
func (r *Replica) noteOccupation(s *state, p *Peer) {
	if changes := roomattr.OnConnect(s.attributes.values, p.Identity.Value); changes != nil && p.Presence.Generation != (Stamp{}) {
		r.apply(r.self, r.withAttributes(s.Header, changes))
	}
}
