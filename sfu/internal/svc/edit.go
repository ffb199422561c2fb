package svc

import (
	"encoding/binary"

	"github.com/fjord-media/fjord/sfu/rtp"
)

// Edit adapts a publisher's dependency descriptors to the stream of one subscriber.
type Edit struct {
	Active    uint32 // the decode targets that the subscriber receives
	Targets   uint8  // how many the table has; 0: not known
	Templates uint8  // added to template IDs
	Announce  bool   // Active has changed with this packet
}

// Append appends the edited copy of a descriptor that Parse has accepted. frames is added to its
// frame number, and layer is what the subscriber receives.
func (e Edit) Append(out, b []byte, frames uint16, layer Layer) []byte {
	start := len(out)
	out = append(out, b...)
	w := bits{data: out[start:]}
	w.data[0] = b[0]&0xc0 | (b[0]+e.Templates)%maxTemplates
	binary.BigEndian.PutUint16(w.data[1:], binary.BigEndian.Uint16(b[1:])+frames)
	maskAt := flagsEnd
	if hasFlag(b, flagTable) {
		var t table
		t.read(b)
		w.at = flagsEnd
		w.write(6, uint32(t.offset+e.Templates))
		e.Targets, e.Active, maskAt = t.targets, t.within[layer.Spatial][layer.Temporal], t.end
		e.Announce = e.Active != t.within[Layers-1][Layers-1] // a table activates all targets
	}
	r, size := bits{data: b, at: maskAt}, int(e.Targets)
	switch w.at = maskAt; {
	case size == 0:
	case hasFlag(b, flagActive):
		if active := r.readWide(size); !r.short {
			w.write(size, active&e.Active)
		}
	case e.Announce:
		length := (max(8*len(b), flagsEnd) + size + 7) / 8
		if length > rtp.MaxExtension {
			break
		}
		for len(out) < start+length {
			out = append(out, 0)
		}
		w.data = out[start:]
		w.data[mandatorySize] |= flagActive
		for w.write(size, e.Active); r.at < 8*len(b); {
			w.write(1, r.readWide(1))
		}
	}
	return out
}

// Position is where the descriptors of an outgoing stream have stopped. It crosses between nodes as JSON.
type Position struct {
	Begun    bool
	Frame    uint16 // the last frame number
	Template uint8  // the first ID after the last table
}

// Editor follows the descriptors that one subscriber is sent. The zero value is ready.
type Editor struct {
	Position Position

	structure structure
	tableAt   uint64 // the packet that carried it
	published uint32 // the targets that the publisher declares active
}

// Begin takes the keyframe of another source. Its template IDs follow those of the last table, so a
// receiver that lacks the new table cannot apply the old one.
func (e *Editor) Begin(b []byte) Edit {
	*e = Editor{Position: e.Position}
	var t table
	if !e.Position.Begun || !hasFlag(b, flagTable) || !t.read(b) {
		return Edit{}
	}
	return Edit{Templates: (e.Position.Template - t.offset) % maxTemplates}
}

// Follow takes the first packet of a frame, and returns the edit that replaces the current one.
func (e *Editor) Follow(b []byte, extended uint64, current Edit, layer Layer) Edit {
	if extended < e.tableAt {
		return current
	}
	r := bits{data: b, at: flagsEnd}
	if hasFlag(b, flagTable) {
		var t table
		t.read(b)
		e.structure, e.tableAt, e.published, r.at = t.structure, extended, ^uint32(0), t.end
		e.Position.Template = (t.offset + current.Templates + uint8(t.count)) % maxTemplates
	}
	if hasFlag(b, flagActive) {
		e.published = r.readWide(int(e.structure.targets))
	}
	current.Targets, current.Active = e.structure.targets, e.published&e.structure.within[layer.Spatial][layer.Temporal]
	return current
}
