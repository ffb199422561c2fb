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
)

// Descriptors reads the dependency descriptors of one stream. Keyframes carry a table of frame
// templates, and the other packets name an entry of it. The zero value is ready.
type Descriptors struct {
	templates [maxTemplates]template
	count     int
	offset    uint8 // the template ID of the first entry
}

type template struct {
	spatial, temporal uint8
	// switchUp is set if the frame is a switch point of every decode target of its spatial layer.
	switchUp bool
}

// Parse adds what a descriptor says to the frame that the payload parser has filled. A packet
// whose template is unknown, because its keyframe is late, counts as the base layer.
// Error: ErrMalformed; the table and f are then unchanged.
func (d *Descriptors) Parse(b []byte, f *rtp.Frame) error {
	if len(b) < mandatorySize {
		return ErrMalformed
	}
	hasTable := len(b) > mandatorySize && b[mandatorySize]&0x80 != 0
	if hasTable {
		var next Descriptors
		if !next.readTable(&bits{data: b, at: 8*mandatorySize + 5}) {
			return ErrMalformed
		}
		*d = next
	}
	f.Start, f.End = b[0]&0x80 != 0, b[0]&0x40 != 0
	f.PictureID = binary.BigEndian.Uint16(b[1:])
	if index := int((b[0] - d.offset) % maxTemplates); index < d.count {
		t := d.templates[index]
		f.Spatial, f.Temporal, f.SwitchUp = t.spatial, t.temporal, t.switchUp
	}
	f.KeyFrame = f.Start && hasTable && f.Spatial == 0
	return nil
}

// readTable reads template_dependency_structure as far as the decode target indications.
func (d *Descriptors) readTable(r *bits) bool {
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
	return !r.short
}

// readIndications finds the switch points. Decode targets are bits of a mask here.
func (d *Descriptors) readIndications(r *bits, targets int) {
	var switches [maxTemplates]uint32
	var used [maxSpatial + 2]uint32 // the targets that contain frames of each spatial layer
	for i := range d.count {
		for target := range targets {
			indication := r.read(2)
			if indication != 0 {
				used[d.templates[i].spatial] |= 1 << target
			}
			if indication == indicationSwitch {
				switches[i] |= 1 << target
			}
		}
	}
	for i := range d.count {
		t := &d.templates[i]
		own := used[t.spatial] &^ used[t.spatial+1]
		t.switchUp = t.temporal == 0 && switches[i]&own == own
	}
}

// ShiftDescriptor adds a constant to the frame number of a descriptor that Parse has accepted.
func ShiftDescriptor(b []byte, shift uint16) {
	binary.BigEndian.PutUint16(b[1:], binary.BigEndian.Uint16(b[1:])+shift)
}

// bits reads fields of up to 8 bits, most significant bit first.
type bits struct {
	data  []byte
	at    int
	short bool // a read went past the end
}

func (r *bits) read(n int) (value uint8) {
	if r.at+n > 8*len(r.data) {
		r.short = true
		return 0
	}
	for range n {
		value = value<<1 | r.data[r.at/8]>>(7-r.at%8)&1
		r.at++
	}
	return value
}
