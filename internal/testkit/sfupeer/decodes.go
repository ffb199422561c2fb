package sfupeer

import (
	"context"
	"fmt"
	"slices"
)

// Decodes checks what a client has received of a track. If it has missed the first key frame (see
// NoKeyFrame) it asks for another, as decoders do.
func Decodes(ctx context.Context, c *Client, track string) error {
	r := c.Received(track)
	if faults := slices.DeleteFunc(slices.Clone(r.Faults), func(f string) bool { return f == NoKeyFrame }); len(faults) > 0 {
		return fmt.Errorf("%s cannot decode %s: %v", c.ID(), track, faults)
	}
	if r.Keys > 0 {
		return nil
	}
	if err := c.RequestKeyFrame(track); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, Limit)
	defer cancel()
	if c.Await(ctx, func() bool { return c.Received(track).Keys > 0 }) != nil {
		return fmt.Errorf("%s gets no key frame of %s", c.ID(), track)
	}
	return nil
}
