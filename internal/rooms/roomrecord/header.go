package roomrecord

import (
	"cmp"

	"github.com/fjord-media/fjord/internal/room"
)

// Header is what a room is apart from those in it. An id may have many lives, one after the other.
// Two that began on the sides of a split become one.
type Header struct {
	ID      room.ID
	Life    Register[room.Config] // its stamp names the life
	Deleted Register[bool]        `json:",omitzero"` // all lives up to its stamp are over; true: by a crash
	Purged  Register[bool]        `json:",omitzero"` // by its timer, which a connected peer takes back
	Home    Register[Node]
	First   int64 `json:",omitzero"` // the time of the id's first life, if it has had several

	Retention Retention `json:",omitzero"`
	// OnDisks is the time in Unix milliseconds until which a disk may have any life of the room.
	OnDisks int64 `json:",omitzero"`
	// Recreated replaces the options of a life that is older.
	Recreated Register[room.Config] `json:",omitzero"`
	// Faulted is the last life that a panic has ended.
	Faulted Stamp `json:",omitzero"`
	// Abandoned is the last purge that was not by a timeout; see Edit.Abandon.
	Abandoned Stamp `json:",omitzero"`
}

// Created is the time of the earliest life that a stale replica may hold.
func (h *Header) Created() int64 { return cmp.Or(h.First, h.Life.At.Time) }

func (h *Header) merge(o Header) bool {
	first := min(cmp.Or(h.Created(), o.Created()), cmp.Or(o.Created(), h.Created()))
	if h.Life.At == o.Life.At && h.Life.Value == (room.Config{RoomID: h.ID}) { // it may be from a Tombstone
		h.Life.Value = o.Life.Value
	}
	purged := h.Life.At == o.Life.At && h.Purged.merge(o.Purged)
	life, deleted, home := h.Life.merge(o.Life), h.Deleted.merge(o.Deleted), h.Home.merge(o.Home)
	if life {
		h.Purged = o.Purged
	}
	if first < h.Life.At.Time {
		h.First = first
	}
	h.Faulted, h.Abandoned = latest(h.Faulted, o.Faulted), latest(h.Abandoned, o.Abandoned)
	retention := h.mergeRetention(o)
	return purged || life || deleted || home || retention
}

// Over reports whether a life has ended for good.
func (h *Header) Over(life Stamp) bool { return life.Compare(h.Deleted.At) <= 0 }

// Visible reports whether the room exists.
func (h *Header) Visible() bool { return !h.Over(h.Life.At) && !h.Purged.Value }

// Update is some or all records of a room.
type Update struct {
	Header
	Peers      []Peer               `json:",omitzero"`
	Components Register[Components] `json:",omitzero"`
	Attributes map[string]Attribute `json:",omitempty"`
	Meeting    Meeting              `json:",omitzero"`
	Timers     *Timers              `json:",omitzero"`
	// Absorbed are the lives that the present one continues.
	Absorbed []Stamp `json:",omitempty"`
}
