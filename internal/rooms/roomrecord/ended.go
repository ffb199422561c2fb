package roomrecord

import (
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

// Tombstone is all that stays of a room that has ended, while a disk may still have the room: its stamps
// and times. It is binary and about 50 bytes long, because a node keeps very many in memory and on disk.
//
// It has a byte of flags and then varints: the stamps of the life, the deletion and the purge, the first
// life, Header.OnDisks, and the end in Unix milliseconds. A stamp is its time, the length of its node and
// that node. Times other than the life's are relative to it. 0 stands for none, or for `forever`, and a
// length of -1 for the life's node.
type Tombstone string

// MaxTombstones bounds the tombstones of all rooms and peers that a node keeps for disks.
const MaxTombstones = 200_000

const (
	flagCrashed = 1 << iota
	flagPurged
	flagFaulted
	flagUnknown // see Header.deletesUnknown
)

// TombstoneOf encodes the header of a room that is not Visible.
func TombstoneOf(h Header, ended time.Time) Tombstone {
	var flags byte
	for flag, set := range [...]bool{h.Deleted.Value, h.Purged.Value, h.Faulted == h.Life.At, h.deletesUnknown()} {
		if set {
			flags |= 1 << flag
		}
	}
	life := h.Life.At
	b := append(binary.AppendVarint(binary.AppendVarint([]byte{flags}, life.Time), int64(len(life.Node))), life.Node...)
	relative := func(at, none, base int64) {
		if at -= base; at == none-base {
			at = 0
		} else if at >= 0 {
			at++
		}
		b = binary.AppendVarint(b, at)
	}
	for _, s := range []Stamp{h.Deleted.At, h.Purged.At} {
		if relative(s.Time, 0, life.Time); s.Node == life.Node {
			b = binary.AppendVarint(b, -1)
		} else {
			b = append(binary.AppendVarint(b, int64(len(s.Node))), s.Node...)
		}
	}
	relative(h.First, 0, life.Time)
	relative(h.OnDisks, forever, life.Time/1000)
	relative(ended.UnixMilli(), 0, life.Time/1000)
	return Tombstone(b)
}

// Decode is the inverse of TombstoneOf.
func (t Tombstone) Decode(id room.ID) (h Header, ended time.Time, err error) {
	if t == "" {
		return h, ended, errTombstone
	}
	d, flags := tombstoneDecoder{rest: t[1:]}, t[0]
	life := Stamp{d.varint(), d.node("")}
	h = Header{ID: id, Life: Register[room.Config]{life, room.Config{RoomID: id}}}
	h.Deleted = Register[bool]{Stamp{d.relative(0, life.Time), d.node(life.Node)}, flags&flagCrashed != 0}
	h.Purged = Register[bool]{Stamp{d.relative(0, life.Time), d.node(life.Node)}, flags&flagPurged != 0}
	h.First, h.OnDisks = d.relative(0, life.Time), d.relative(forever, life.Time/1000)
	ended = time.UnixMilli(d.relative(0, life.Time/1000))
	if flags&flagFaulted != 0 {
		h.Faulted = life
	}
	if flags&flagUnknown != 0 {
		h.Life.Value = room.Config{}
	}
	if d.failed || h.Visible() {
		return Header{}, time.Time{}, errTombstone
	}
	return h, ended, nil
}

var errTombstone = errors.New("its tombstone is damaged")

type tombstoneDecoder struct {
	rest   Tombstone
	failed bool
}

func (d *tombstoneDecoder) varint() int64 {
	v, n := binary.Varint([]byte(d.rest[:min(len(d.rest), binary.MaxVarintLen64)]))
	d.rest, d.failed = d.rest[max(n, 0):], d.failed || n <= 0
	return v
}

func (d *tombstoneDecoder) relative(none, base int64) int64 {
	switch v := d.varint(); {
	case v == 0:
		return none
	case v > 0:
		return base + v - 1
	default:
		return base + v
	}
}

func (d *tombstoneDecoder) node(ofLife Node) Node {
	n := d.varint()
	if n < 0 || n > int64(len(d.rest)) {
		d.failed = d.failed || n != -1
		return ofLife
	}
	node := Node(d.rest[:n])
	d.rest = d.rest[n:]
	return node
}

// Ended reports whether a Tombstone has all of an update that matters, unless a connected peer takes its
// purge back.
func (u *Update) Ended() bool {
	return !u.Visible() && !slices.ContainsFunc(u.Peers, func(p Peer) bool { return p.deletesUnknown() || p.Life.Compare(u.Life.At) > 0 })
}

// EndsAlike reports whether two headers give the same Tombstone.
func (h *Header) EndsAlike(o *Header) bool {
	return h.Life.At == o.Life.At && h.Deleted == o.Deleted && h.Purged == o.Purged && h.OnDisks == o.OnDisks
}

// Unpack fills an empty record from what Tombstone.Decode returns. The next Save replaces the tombstone.
func (e *Edit) Unpack(h Header, ended time.Time) {
	e.Clock.Witness(max(h.Life.At.Time, h.Purged.At.Time))
	e.Header, e.touched = h, ended
}

// Follow has a local room take the place of the tombstone of an earlier one, which other disks may still have.
func (e *Edit) Follow(earlier Header) {
	if earlier.Life.At.Compare(e.Life.At) < 0 {
		e.commit(Header{ID: e.ID, Life: Register[room.Config]{At: earlier.Life.At}, Deleted: Register[bool]{At: earlier.Life.At}, First: earlier.First, OnDisks: earlier.OnDisks})
	}
}
