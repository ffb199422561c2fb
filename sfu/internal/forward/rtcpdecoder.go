package forward

import (
	"encoding/binary"
	"sync"

	"github.com/pion/rtcp"
)

// rtcpDecoder is rtcp.Unmarshal without allocations for transport-wide feedback. That is most of a
// client's RTCP, and Pion allocates for each packet that it reports.
type rtcpDecoder struct {
	list     []rtcp.Packet
	feedback rtcp.TransportLayerCC
	runs     []rtcp.RunLengthChunk
	deltas   []rtcp.RecvDelta
}

var rtcpDecoders = sync.Pool{New: func() any { return new(rtcpDecoder) }}

// decode returns nothing if any part is malformed. The result is valid until the next call.
func (d *rtcpDecoder) decode(compound []byte) []rtcp.Packet {
	d.list = d.list[:0]
	for used := false; len(compound) > 0; {
		var h rtcp.Header
		if h.Unmarshal(compound) != nil || 4*(int(h.Length)+1) > len(compound) {
			return nil
		}
		packet := compound[:4*(int(h.Length)+1)]
		compound = compound[len(packet):]
		if !used && h.Type == rtcp.TypeTransportSpecificFeedback && h.Count == rtcp.FormatTCC {
			if !d.decodeFeedback(h, packet) {
				return nil
			}
			d.list, used = append(d.list, &d.feedback), true
			continue
		}
		other, err := rtcp.Unmarshal(packet)
		if err != nil {
			return nil
		}
		d.list = append(d.list, other...)
	}
	return d.list
}

// decodeFeedback follows draft-holmer-rmcat-transport-wide-cc-extensions-01 §3.1.
func (d *rtcpDecoder) decodeFeedback(h rtcp.Header, b []byte) bool {
	const fixedSize = 20
	if len(b) < fixedSize {
		return false
	}
	f, be := &d.feedback, binary.BigEndian
	*f = rtcp.TransportLayerCC{
		Header: h, SenderSSRC: be.Uint32(b[4:]), MediaSSRC: be.Uint32(b[8:]),
		BaseSequenceNumber: be.Uint16(b[12:]), PacketStatusCount: be.Uint16(b[14:]),
		ReferenceTime: be.Uint32(b[16:]) >> 8, FbPktCount: b[19],
		PacketChunks: f.PacketChunks[:0], RecvDeltas: f.RecvDeltas[:0],
	}
	if rest, ok := d.decodeChunks(b[fixedSize:], f.PacketStatusCount); !ok || !d.decodeDeltas(rest) {
		return false
	}
	for i := range d.runs {
		f.PacketChunks = append(f.PacketChunks, &d.runs[i])
	}
	for i := range d.deltas {
		f.RecvDeltas = append(f.RecvDeltas, &d.deltas[i])
	}
	return true
}

// decodeChunks reads the status of so many packets. A status vector becomes runs of one packet.
func (d *rtcpDecoder) decodeChunks(b []byte, left uint16) (rest []byte, ok bool) {
	d.runs = d.runs[:0]
	add := func(symbol, length uint16) {
		if length = min(length, left); length > 0 {
			d.runs = append(d.runs, rtcp.RunLengthChunk{PacketStatusSymbol: symbol, RunLength: length})
			left -= length
		}
	}
	for ; left > 0 && len(b) >= 2; b = b[2:] {
		chunk := binary.BigEndian.Uint16(b)
		if chunk>>15 == rtcp.TypeTCCRunLengthChunk {
			add(chunk>>13, chunk&0x1fff)
			continue
		}
		bits := 1 + int(chunk>>14&1)
		for shift := 14 - bits; shift >= 0; shift -= bits {
			add(chunk>>shift&(1<<bits-1), 1)
		}
	}
	return b, left == 0
}

func (d *rtcpDecoder) decodeDeltas(b []byte) bool {
	d.deltas = d.deltas[:0]
	for _, run := range d.runs {
		symbol := run.PacketStatusSymbol
		if symbol != rtcp.TypeTCCPacketReceivedSmallDelta && symbol != rtcp.TypeTCCPacketReceivedLargeDelta {
			continue
		}
		size := int(symbol) // in bytes
		for range run.RunLength {
			var delta rtcp.RecvDelta
			if len(b) < size || delta.Unmarshal(b[:size]) != nil {
				return false
			}
			d.deltas, b = append(d.deltas, delta), b[size:]
		}
	}
	return true
}
