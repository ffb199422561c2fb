package mediaclient

import (
	"context"
	"errors"
	"time"
)

// pliInterval is how often AwaitKeyFrame repeats its request. The server ignores a PLI that closely
// follows its own keyframe request, which is the case at the start of a track.
const pliInterval = 200 * time.Millisecond

// AwaitKeyFrame returns once a keyframe of a track has arrived. If the client has missed the first
// one (see NoKeyFrame), it requests another, as decoders do.
func (c *Client) AwaitKeyFrame(ctx context.Context, track string) error {
	decodable := func() bool { return c.Received(track).Keys > 0 }
	for !decodable() {
		err := c.RequestKeyFrame(track) // fails during an ICE restart
		if c.Received(track).Packets == 0 || ctx.Err() != nil {
			return errors.Join(errors.New("no keyframe"), err)
		}
		interval, stop := context.WithTimeout(ctx, pliInterval)
		_ = c.Await(interval, decodable) // the loop checks again
		stop()
	}
	return nil
}
