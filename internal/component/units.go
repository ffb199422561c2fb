package component

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/bluenviron/gortsplib/v5/pkg/format/rtph264"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	prtp "github.com/pion/rtp"

	"github.com/fjord-media/fjord/sfu/rtp"
)

// Limits of one access unit. Each NAL unit and packet costs memory beyond its bytes, so
// their numbers are bounded too.
const (
	maxUnitBytes   = h264.MaxAccessUnitSize
	maxUnitNALs    = 8192 // in a file; the RTP decoder takes h264.MaxNALUsPerAccessUnit
	maxUnitPackets = 16384
)

// ErrFrameSize says that an access unit exceeds a limit.
var ErrFrameSize = errors.New("an H264 frame is too large")

var (
	errUnitBytes   = fmt.Errorf("%w: it has more than %d MiB", ErrFrameSize, maxUnitBytes>>20)
	errUnitNALs    = fmt.Errorf("%w: it has more than %d NAL units", ErrFrameSize, maxUnitNALs)
	errUnitPackets = fmt.Errorf("%w: it has more than %d packets", ErrFrameSize, maxUnitPackets)
)

// Units assembles access units from RTP packets (RFC 6184). One goroutine uses it.
type Units struct {
	decoder rtph264.Decoder
	packets int // since the last complete unit
}

// NewUnits is for one stream.
func NewUnits() (*Units, error) {
	u := &Units{}
	return u, u.reset()
}

func (u *Units) reset() error {
	u.decoder, u.packets = rtph264.Decoder{PacketizationMode: 1}, 0
	if err := u.decoder.Init(); err != nil {
		return fmt.Errorf("H264: %w", err)
	}
	return nil
}

// Add takes the next packet. It returns the access unit that the packet completes, or nil.
func (u *Units) Add(p *rtp.Packet) [][]byte {
	unit, _ := u.Decode(prtp.Header{Marker: p.Marker, SequenceNumber: p.Sequence, Timestamp: p.Timestamp}, p.Payload()) // damaged: a key frame follows
	return unit
}

// Decode is Add with the reason why it dropped a packet or a unit. It copies the payload.
// No NAL unit of the result is empty.
func (u *Units) Decode(h prtp.Header, payload []byte) ([][]byte, error) {
	// The decoder bounds bytes only, and keeps any number of empty fragments.
	if u.packets++; u.packets > maxUnitPackets {
		return nil, errors.Join(errUnitPackets, u.reset())
	}
	unit, err := u.decoder.Decode(&prtp.Packet{Header: h, Payload: bytes.Clone(payload)})
	switch {
	case errors.Is(err, rtph264.ErrMorePacketsNeeded), errors.Is(err, rtph264.ErrNonStartingPacketAndNoPrevious):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("H264: %w", err)
	}
	u.packets = 0
	if unit = slices.DeleteFunc(unit, func(nal []byte) bool { return len(nal) == 0 }); len(unit) == 0 {
		return nil, nil
	}
	return unit, nil
}
