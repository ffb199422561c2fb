package svc

import (
	"encoding/binary"
	"errors"

	"github.com/fjord-media/fjord/sfu/rtp"
)

// ErrMalformed means that a dependency descriptor is truncated or exceeds the format's limits.
var ErrMalformed = errors.New("malformed dependency descriptor")

// Limits and values of the format (RTP payload format for AV1, appendix A).
const (
	mandatorySize    = 3
	maxTemplates     = 64
	maxSpatial       = 3
	maxTemporal      = 7
	indicationSwitch = 2

	flagTable  = 0x80                // template_dependency_structure_present_flag
	flagActive = 0x40                // active_decode_targets_present_flag
	flagsEnd   = 8*mandatorySize + 5 // in bits
)

// Descriptors reads the dependency descriptors of one stream. Keyframes carry a table of frame
// templates, and the other packets name an entry of it. The zero value is ready.
type Descriptors struct {
	current, previous table // the previous one is for late packets
	unknown           int   // consecutive frames without a template
}

type table struct {
	structure
	templates [maxTemplates]template
	count     int
	offset    uint8  // the template ID of the first entry
	end       int    // the bit after it in its descriptor
	from      uint64 // the packet that carried it
}

// structure describes the decode targets of a table.
type structure struct {
	targets uint8                  // 0: the table's last fields are truncated
	within  [Layers][Layers]uint32 // those that need no more than a spatial and a temporal layer
}

func hasFlag(b []byte, flag byte) bool { return len(b) > mandatorySize && b[mandatorySize]&flag != 0 }

// lateTableFrames leaves time for the retransmission of a table.
const lateTableFrames = 30

// LacksTable reports whether templates have stayed unknown, so that only a keyframe can help.
func (d *Descriptors) LacksTable() bool { return d.unknown > lateTableFrames }

type template struct {
	spatial, temporal uint8
	// switchUp is set if the frame is a switch point of every decode target of its spatial layer.
	switchUp bool
}

// Parse adds what a descriptor says to the frame that the payload parser has filled. A packet
// whose template is unknown, because its keyframe is late, counts as the base layer. extended is the
// packet's number: a table applies only from its own packet on.
// Error: ErrMalformed; the table and f are then unchanged.
func (d *Descriptors) Parse(b []byte, extended uint64, f *rtp.Frame) error {
	if len(b) < mandatorySize {
		return ErrMalformed
	}
	hasTable, in := hasFlag(b, flagTable), &d.current
	if extended < in.from {
		in = &d.previous
	}
	if hasTable {
		next := table{from: extended}
		if !next.read(b) {
			return ErrMalformed
		}
		if extended > d.current.from {
			d.previous = d.current
		}
		*in = next
	}
	f.Start, f.End = b[0]&0x80 != 0, b[0]&0x40 != 0
	f.PictureID = binary.BigEndian.Uint16(b[1:])
	if index := int((b[0] - in.offset) % maxTemplates); index < in.count {
		t := in.templates[index]
		f.Spatial, f.Temporal, f.SwitchUp, d.unknown = t.spatial, t.temporal, t.switchUp, 0
	} else if f.Start {
		d.unknown++
	}
	f.KeyFrame = f.Start && hasTable && f.Spatial == 0
	return nil
}

// read reads the template_dependency_structure of a descriptor into an empty table.
func (d *table) read(b []byte) bool {
	r := &bits{data: b, at: flagsEnd}
	d.offset = r.read(6)
	targets := int(r.read(5)) + 1
	var layer template
	for more := true; more; d.count++ {
		if d.count == maxTemplates || layer.spatial > maxSpatial || layer.temporal > maxTemporal || r.short {
			return false
		}
		d.templates[d.count] = layer
		switch r.read(2) { // next_layer_idc
		case 1:
			layer.temporal++
		case 2:
			layer = template{spatial: layer.spatial + 1}
		case 3:
			more = false
		}
	}
	d.readIndications(r, targets)
	if r.short {
		return false
	}
	if d.skipRest(r, targets); !r.short && r.at <= 8*len(b) {
		d.targets, d.end = uint8(targets), r.at
	}
	return true
}

// skipRest passes the frame differences, the chains and the resolutions.
func (d *table) skipRest(r *bits, targets int) {
	for range d.count {
		for r.read(1) == 1 {
			r.at += 4
		}
	}
	if chains := r.readBelow(targets + 1); chains > 0 {
		for range targets {
			r.readBelow(chains)
		}
		r.at += 4 * chains * d.count
	}
	if r.read(1) == 1 {
		r.at += 32 * int(d.templates[d.count-1].spatial+1)
	}
}

// exclude removes targets that contain a template from the selections that drop it.
func (s *structure) exclude(t template, targets uint32) {
	for spatial := range uint8(Layers) {
		for temporal := range uint8(Layers) {
			if min(t.spatial, Layers-1) > spatial || min(t.temporal, Layers-1) > temporal {
				s.within[spatial][temporal] &^= targets
			}
		}
	}
}

// readIndications finds the switch points. Decode targets are bits of a mask here.
func (d *table) readIndications(r *bits, targets int) {
	var switches [maxTemplates]uint32
	var used [maxSpatial + 2]uint32 // the targets that contain frames of each spatial layer
	for i := range Layers * Layers {
		d.within[i/Layers][i%Layers] = 1<<targets - 1
	}
	for i := range d.count {
		var containing uint32
		for target := range targets {
			indication := r.read(2)
			if indication != 0 {
				containing |= 1 << target
			}
			if indication == indicationSwitch {
				switches[i] |= 1 << target
			}
		}
		used[d.templates[i].spatial] |= containing
		d.exclude(d.templates[i], containing)
	}
	for i := range d.count {
		t := &d.templates[i]
		own := used[t.spatial] &^ used[t.spatial+1]
		t.switchUp = t.temporal == 0 && switches[i]&own == own
	}
}
