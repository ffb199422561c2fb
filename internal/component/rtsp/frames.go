package rtsp

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/fjord-media/fjord/internal/component/media/accessunit"

	"github.com/bluenviron/gortsplib/v5/pkg/format"
	"github.com/bluenviron/gortsplib/v5/pkg/format/rtpfragmented"
	"github.com/bluenviron/gortsplib/v5/pkg/format/rtpmjpeg"
	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/component/media/ingest"
)

// videoCodec is how to receive one codec.
type videoCodec struct {
	ingest.Codec
	depacketizer
}

// depacketizer assembles the frames of one stream.
type depacketizer interface {
	push(p *rtp.Packet, emit func(ingest.Frame)) error
	reset() // after packet loss
}

// newVideoCodec returns nil for a format that Fjord cannot receive.
func newVideoCodec(f format.Format) *videoCodec {
	switch f := f.(type) {
	case *format.H264:
		return &videoCodec{ingest.H264, &nalFrames{}}
	case *format.H265:
		return &videoCodec{ingest.H265, &nalFrames{accessunit.Assembler{H265: true}}}
	case *format.MJPEG:
		return &videoCodec{ingest.MJPEG, &wholeFrames{
			create: func() (frameDecoder, error) {
				plain, err := f.CreateDecoder()
				return jpegDecoder{plain}, err
			},
			entry: func([]byte) bool { return true },
		}}
	case *format.MPEG4Video:
		return &videoCodec{ingest.MPEG4, &wholeFrames{
			create: func() (frameDecoder, error) { return f.CreateDecoder() },
			entry: func(data []byte) bool { // the coding type of the VOP is I
				_, vop, _ := bytes.Cut(data, []byte{0, 0, 1, 0xb6})
				return len(vop) > 0 && vop[0]>>6 == 0
			},
		}}
	}
	return nil
}

// nalFrames receives H264 and H265.
type nalFrames struct{ assembler accessunit.Assembler }

func (n *nalFrames) reset() { n.assembler.Reset() }

func (n *nalFrames) push(p *rtp.Packet, emit func(ingest.Frame)) error {
	return n.assembler.Push(p.Header, p.Payload, func(unit [][]byte, timestamp uint32) {
		emit(ingest.NALFrame(unit, timestamp, n.assembler.H265))
	})
}

type frameDecoder interface {
	Decode(*rtp.Packet) ([]byte, error)
}

// wholeFrames receives a codec whose frames the library assembles, and bounds them, which it does not.
type wholeFrames struct {
	create        func() (frameDecoder, error)
	entry         func([]byte) bool
	decoder       frameDecoder
	packets, size int
}

func (w *wholeFrames) reset() { w.decoder, w.packets, w.size = nil, 0, 0 }

func (w *wholeFrames) push(p *rtp.Packet, emit func(ingest.Frame)) (err error) {
	if w.packets, w.size = w.packets+1, w.size+len(p.Payload); w.packets > accessunit.MaxUnitPackets || w.size > accessunit.MaxUnitBytes {
		w.reset()
		return fmt.Errorf("a frame has more than %d packets or %d MiB", accessunit.MaxUnitPackets, accessunit.MaxUnitBytes>>20)
	}
	if w.decoder == nil {
		if w.decoder, err = w.create(); err != nil {
			w.reset()
			return err
		}
	}
	data, err := w.decoder.Decode(p)
	switch {
	case errors.Is(err, rtpmjpeg.ErrMorePacketsNeeded), errors.Is(err, rtpmjpeg.ErrNonStartingPacketAndNoPrevious), errors.Is(err, rtpfragmented.ErrMorePacketsNeeded):
		return nil
	case err != nil:
		w.reset()
		return err
	}
	w.packets, w.size = 0, 0
	emit(ingest.WholeFrame(data, p.Timestamp, w.entry(data)))
	return nil
}
