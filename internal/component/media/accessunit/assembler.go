package accessunit

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/pion/rtp"
)

// Faults of RTP payloads.
var (
	ErrFragmentMissing = errors.New("a packet of a frame is missing")
	ErrPayload         = errors.New("an RTP payload is malformed")
	errInterleaved     = errors.New("the interleaved packetization mode is not supported")
)

// Assembler turns the RTP packets of H264 (RFC 6184) or H265 (RFC 7798) into access units.
// A unit ends at a marker, a new timestamp or the first slice of the next frame, because cameras
// get each of the first two wrong. The zero value reads H264. One goroutine uses it.
type Assembler struct {
	H265 bool

	unit      [][]byte
	timestamp uint32 // of the unit's latest NAL unit
	sliced    bool   // the unit has a slice
	size      int    // bytes of unit and fragment
	packets   int

	fragment []byte     // an incomplete NAL unit
	previous rtp.Header // of its latest packet
	synced   bool       // the start of a NAL unit has arrived since Reset

	marked       bool // a marker ended the previous unit, which had a slice
	earlyMarkers bool // the source sets the marker on each slice
}

// Reset drops the incomplete unit, after packet loss.
func (a *Assembler) Reset() { *a = Assembler{H265: a.H265, earlyMarkers: a.earlyMarkers} }

// Push copies a packet, and passes the units that it completes to emit. No NAL unit is empty.
// After an error the incomplete unit is dropped.
func (a *Assembler) Push(h rtp.Header, payload []byte, emit func(unit [][]byte, timestamp uint32)) error {
	if len(payload) == 0 {
		return nil // padding
	}
	if err := a.unpack(h, payload, emit); err != nil {
		a.Reset()
		return err
	}
	if h.Marker && a.fragment == nil && !a.earlyMarkers {
		a.marked = a.sliced
		a.finish(emit)
	}
	return nil
}

func (a *Assembler) finish(emit func([][]byte, uint32)) {
	if len(a.unit) > 0 {
		emit(a.unit, a.timestamp)
	}
	a.unit, a.sliced, a.size, a.packets = nil, false, 0, 0
}

func (a *Assembler) unpack(h rtp.Header, payload []byte, emit func([][]byte, uint32)) error {
	header, kind := 1, payload[0]&0x1f
	aggregated, fragmented, interleaved := kind == 24, kind == 28, kind >= 25 && kind <= 27 || kind == 29
	if a.H265 {
		header, kind = 2, payload[0]>>1&0x3f
		aggregated, fragmented, interleaved = kind == 48, kind == 49, false
	}
	switch {
	case interleaved:
		return errInterleaved
	case (aggregated || fragmented) && len(payload) <= header:
		return ErrPayload
	case a.fragment != nil && h.SequenceNumber != a.previous.SequenceNumber+1:
		return ErrFragmentMissing
	case a.fragment != nil && (!fragmented || payload[header]&0x80 != 0): // some cameras omit the end flag
		if err := a.endFragment(emit); err != nil {
			return err
		}
	}
	if a.sliced && h.Timestamp != a.timestamp && a.fragment == nil {
		a.finish(emit)
	}
	if a.packets++; a.packets > MaxUnitPackets {
		return errUnitPackets
	}
	if a.size += len(payload); a.size > MaxUnitBytes {
		return errUnitBytes
	}
	if fragmented {
		return a.join(h, payload, header, emit)
	}
	if !aggregated {
		return a.add(bytes.Clone(payload), h.Timestamp, emit)
	}
	// Some cameras pad an aggregation packet with zeros.
	for rest := bytes.Clone(payload[header:]); len(bytes.TrimLeft(rest, "\x00")) > 0; {
		if len(rest) < 2 || int(binary.BigEndian.Uint16(rest)) > len(rest)-2 {
			return ErrPayload
		}
		end := 2 + int(binary.BigEndian.Uint16(rest))
		if err := a.add(rest[2:end:end], h.Timestamp, emit); err != nil {
			return err
		}
		rest = rest[end:]
	}
	return nil
}

// join takes a fragmentation unit, whose flags follow a header of the given size.
func (a *Assembler) join(h rtp.Header, payload []byte, header int, emit func([][]byte, uint32)) error {
	flags := payload[header]
	start, end := flags&0x80 != 0, flags&0x40 != 0
	switch {
	case start && a.H265:
		a.fragment = []byte{payload[0]&0x81 | flags&0x3f<<1, payload[1]}
	case start:
		a.fragment = []byte{payload[0]&0xe0 | flags&0x1f}
	case !a.synced:
		return nil
	case a.fragment == nil:
		return ErrFragmentMissing
	}
	a.fragment, a.previous, a.synced = append(a.fragment, payload[header+1:]...), h, true
	if !end {
		return nil
	}
	return a.endFragment(emit)
}

func (a *Assembler) endFragment(emit func([][]byte, uint32)) error {
	nal := a.fragment
	a.fragment = nil
	return a.add(nal, a.previous.Timestamp, emit)
}

// add takes a NAL unit, or several that a camera has joined with start codes.
func (a *Assembler) add(data []byte, timestamp uint32, emit func([][]byte, uint32)) error {
	a.synced = true
	for more := true; more; {
		var nal []byte
		if nal, data, more = bytes.Cut(data, []byte{0, 0, 1}); more {
			nal = bytes.TrimRight(nal, "\x00")
		}
		if len(nal) == 0 {
			continue
		}
		slice, first := a.Slice(nal)
		if a.sliced && first {
			a.finish(emit)
			a.size = len(nal) + len(data)
		}
		if slice {
			a.earlyMarkers = a.earlyMarkers || a.marked && !first && timestamp == a.timestamp
			a.marked = false
		}
		if len(a.unit) == MaxUnitNALs {
			return errUnitNALs
		}
		a.unit, a.timestamp, a.sliced = append(a.unit, nal), timestamp, a.sliced || slice
	}
	return nil
}

// Slice reports whether a NAL unit is a slice, and whether it is the first one of its frame.
func (a *Assembler) Slice(nal []byte) (slice, first bool) {
	if a.H265 {
		slice = nal[0]>>1&0x3f < 32
		return slice, slice && len(nal) > 2 && nal[2]&0x80 != 0
	}
	kind := nal[0] & 0x1f
	slice = kind == 1 || kind == 5
	return slice, slice && len(nal) > 1 && nal[1]&0x80 != 0
}
