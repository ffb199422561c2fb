// Package accessunit converts frames of H.264 between RTP, Annex B and lists of NAL units.
package accessunit

import (
	"errors"
	"fmt"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
)

// Limits of one access unit. Each NAL unit and packet costs memory beyond its bytes, so
// their numbers are bounded too.
const (
	MaxUnitBytes   = h264.MaxAccessUnitSize
	MaxUnitNALs    = 8192
	MaxUnitPackets = 16384
)

// ErrFrameSize says that an access unit exceeds a limit.
var ErrFrameSize = errors.New("an H264 frame is too large")

var (
	errUnitBytes   = fmt.Errorf("%w: it has more than %d MiB", ErrFrameSize, MaxUnitBytes>>20)
	errUnitNALs    = fmt.Errorf("%w: it has more than %d NAL units", ErrFrameSize, MaxUnitNALs)
	errUnitPackets = fmt.Errorf("%w: it has more than %d packets", ErrFrameSize, MaxUnitPackets)
)
