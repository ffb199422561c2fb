package sfupeer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// pliInterval is how often Decodes repeats its request. The server ignores a PLI that closely
// follows its own keyframe request, which is the case at the start of a track.
const pliInterval = 200 * time.Millisecond

// Decodes checks what a client has received of a track. If it has missed the first key frame (see
// NoKeyFrame) it asks for another, as decoders do, so the publisher must still be sending.
func Decodes(ctx context.Context, c *Client, track string) error {
	r := c.Received(track)
	if faults := slices.DeleteFunc(slices.Clone(r.Faults), func(f string) bool { return f == NoKeyFrame }); len(faults) > 0 {
		return fmt.Errorf("%s cannot decode %s: %v", c.ID(), track, faults)
	}
	ctx, cancel := context.WithTimeout(ctx, Limit)
	defer cancel()
	decodable := func() bool { return c.Received(track).Keys > 0 }
	for !decodable() {
		err := c.RequestKeyFrame(track) // fails during an ICE restart
		if r.Packets == 0 || ctx.Err() != nil {
			return errors.Join(fmt.Errorf("%s gets no key frame of %s", c.ID(), track), err)
		}
		interval, stop := context.WithTimeout(ctx, pliInterval)
		_ = c.Await(interval, decodable) // the loop checks again
		stop()
	}
	return nil
}
