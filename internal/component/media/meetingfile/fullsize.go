package meetingfile

import (
	"bytes"
	"context"
	"errors"

	"github.com/fjord-media/fjord/internal/component/media/mediafile"
)

// fullSize returns the first of the largest keyframes of a copied video, or nil if the video begins with it.
//
// A publisher begins with a small layer until it knows its bandwidth, and converters take the size of their
// output from the first frame. So the file shows this one for an instant before its own first.
func (d draft) fullSize(ctx context.Context, codec string) (frame []byte, _ error) {
	largest := -1
	measure := func(video, _ []sample) error {
		for _, s := range video {
			if !s.key {
				continue
			}

			pixels := mediafile.Pixels(codec, s.data)
			if largest >= 0 && pixels > largest {
				frame = bytes.Clone(s.data)
			}
			largest = max(largest, pixels)
		}
		return nil
	}

	for _, p := range d.pieces {
		if err := p.read(ctx, measure); err != nil && !errors.Is(err, ErrDamaged) { // the copy reports damage
			return nil, err
		}
	}
	return frame, nil
}
