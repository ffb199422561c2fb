package rtsp

import (
	"testing"

	"github.com/bluenviron/gortsplib/v5/pkg/format/rtpfragmented"
	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/component/media/accessunit"
)

type endlessFrame struct{}

func (endlessFrame) Decode(*rtp.Packet) ([]byte, error) {
	return nil, rtpfragmented.ErrMorePacketsNeeded
}

func TestFrameOfEmptyPacketsIsBounded(t *testing.T) {
	w := &wholeFrames{create: func() (frameDecoder, error) { return endlessFrame{}, nil }}
	for i := range accessunit.MaxUnitPackets + 1 {
		if err := w.push(&rtp.Packet{}, nil); (err != nil) != (i == accessunit.MaxUnitPackets) {
			t.Fatalf("packet %d: %v", i, err)
		}
	}
}
