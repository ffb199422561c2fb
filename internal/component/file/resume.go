package file

import (
	"bytes"
	"slices"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
)

// resumeDelay lets subscribers on other nodes request the tracks of a new run before they continue.
const resumeDelay = 300 * time.Millisecond

// progress is what a file component saves.
type progress struct {
	Position time.Duration // within the current repetition
}

// skipper drops the frames that an earlier run has played.
type skipper struct {
	position time.Duration
	out      sink

	begun  bool
	origin time.Duration
	// sets are the H.264 parameter sets of dropped frames. A raw stream may have them only once.
	sets [][]byte
}

func (s *skipper) take(f frame) error {
	if !s.begun {
		s.begun, s.origin = true, max(f.at, 0)
	}
	played := f.at-s.origin < s.position-time.Millisecond // containers round their times
	if f.track.codec == codecH264 && (played || s.sets != nil) {
		nals, _ := splitNALs(f) // a damaged frame has none
		if played {
			s.keepSets(nals)
		} else {
			f.nals, s.sets = append(s.sets, nals...), nil
		}
	}
	if played {
		return nil
	}
	return s.out.frame(f)
}

func (s *skipper) keepSets(nals [][]byte) {
	const limit = 32
	for _, nal := range nals {
		if len(nal) == 0 {
			continue
		}
		known := func(set []byte) bool { return bytes.Equal(set, nal) }
		if kind := h264.NALUType(nal[0] & 0x1f); kind == h264.NALUTypeSPS || kind == h264.NALUTypePPS {
			s.sets = append(slices.DeleteFunc(s.sets[max(len(s.sets)-limit, 0):], known), nal)
		}
	}
}

// from returns a sink that starts at a position.
func (out sink) from(position time.Duration) sink {
	if position <= 0 {
		return out
	}
	return sink{skipped: out.skipped, frame: (&skipper{position: position, out: out}).take}
}

// save records where the next run starts. Audio decides, so that none is repeated or lost.
func (p *player) save() { p.seat.Save(progress{Position: p.skip + p.played}) }
