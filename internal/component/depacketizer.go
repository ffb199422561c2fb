package component

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/component/media/accessunit"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h265"
	prtp "github.com/pion/rtp"
	"github.com/pion/rtp/codecs"

	"github.com/fjord-media/fjord/sfu/rtp"
)

// depacketizer turns the RTP packets of a track into frames without At.
type depacketizer interface {
	// push copies a packet. After an error, the incomplete frame is dropped.
	push(p *rtp.Packet, emit func(Frame)) error
	// reset drops the incomplete frame, after packet loss.
	reset()
}

func newDepacketizer(codec string) depacketizer {
	switch name := strings.ToUpper(codec); name {
	case "H264", "H265":
		return &nalFrames{accessunit.Assembler{H265: name == "H265"}}
	case "VP8":
		return &packetFrames{newPayload: func() prtp.Depacketizer { return &codecs.VP8Packet{} }}
	case "VP9":
		return &packetFrames{newPayload: func() prtp.Depacketizer { return &codecs.VP9Packet{} }, layered: true}
	case "AV1":
		return &packetFrames{newPayload: func() prtp.Depacketizer { return &codecs.AV1Depacketizer{} }}
	}
	return wholePackets{}
}

// wholePackets is for audio.
type wholePackets struct{}

func (wholePackets) reset() {}

func (wholePackets) push(p *rtp.Packet, emit func(Frame)) error {
	emit(Frame{Timestamp: p.Timestamp, Key: true, Data: bytes.Clone(p.Payload())})
	return nil
}

type nalFrames struct{ assembler accessunit.Assembler }

func (d *nalFrames) reset() { d.assembler.Reset() }

func (d *nalFrames) push(p *rtp.Packet, emit func(Frame)) error {
	isKey := h264.IsRandomAccess
	if d.assembler.H265 {
		isKey = h265.IsRandomAccess
	}
	header := prtp.Header{Marker: p.Marker, SequenceNumber: p.Sequence, Timestamp: p.Timestamp}
	return d.assembler.Push(header, p.Payload(), func(unit [][]byte, timestamp uint32) {
		emit(Frame{Timestamp: timestamp, Key: isKey(unit), NALs: unit})
	})
}

// maxLayers is how many frames fit a VP9 superframe.
const maxLayers = 8

var errFrameLimit = fmt.Errorf("a frame has more than %d MiB, %d packets or %d layers", accessunit.MaxUnitBytes>>20, accessunit.MaxUnitPackets, maxLayers)

// packetFrames joins the payloads of VP8, VP9 or AV1, up to a marker or a new timestamp.
type packetFrames struct {
	newPayload func() prtp.Depacketizer
	layered    bool // VP9: the spatial layers of a frame form a superframe

	payload       prtp.Depacketizer // nil: between frames
	frame         Frame
	layers        []int // where each begins in frame.Data
	size, packets int
}

func (d *packetFrames) reset() { *d = packetFrames{newPayload: d.newPayload, layered: d.layered} }

func (d *packetFrames) push(p *rtp.Packet, emit func(Frame)) error {
	if p.Timestamp != d.frame.Timestamp {
		d.finish(emit)
	}
	if d.payload == nil {
		if !p.Frame.Start {
			return accessunit.ErrFragmentMissing
		}
		d.payload, d.frame = d.newPayload(), Frame{Timestamp: p.Timestamp, Key: p.Frame.KeyFrame}
	}
	if d.layered && p.Frame.Start {
		d.layers = append(d.layers, len(d.frame.Data))
	}
	d.size, d.packets = d.size+len(p.Payload()), d.packets+1
	if d.size > accessunit.MaxUnitBytes || d.packets > accessunit.MaxUnitPackets || len(d.layers) > maxLayers {
		d.reset()
		return errFrameLimit
	}
	if vp9, ok := d.payload.(*codecs.VP9Packet); ok {
		*vp9 = codecs.VP9Packet{} // it appends to the lists of the previous packet
	}
	data, err := d.payload.Unmarshal(p.Payload())
	if err != nil {
		d.reset()
		return fmt.Errorf("%w: %w", accessunit.ErrPayload, err)
	}
	if d.frame.Data = append(d.frame.Data, data...); p.Marker {
		d.finish(emit)
	}
	return nil
}

func (d *packetFrames) finish(emit func(Frame)) {
	if len(d.layers) > 1 {
		d.frame.Data = AppendSuperframeIndex(d.frame.Data, d.layers)
	}
	if len(d.frame.Data) > 0 {
		emit(d.frame)
	}
	d.reset()
}

// AppendSuperframeIndex lists the sizes of VP9 frames behind them (VP9 bitstream, annex B).
func AppendSuperframeIndex(data []byte, starts []int) []byte {
	const fourByteSizes = 0b110_11_000
	marker, ends := fourByteSizes|byte(len(starts)-1), slices.Concat(starts[1:], []int{len(data)})
	data = append(data, marker)
	for i, start := range starts {
		data = binary.LittleEndian.AppendUint32(data, uint32(ends[i]-start))
	}
	return append(data, marker)
}
