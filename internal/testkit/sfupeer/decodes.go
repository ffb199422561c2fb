package sfupeer

import (
	"context"
	"fmt"
	"slices"
)

// Decodes checks what a client has received of a track. If it has missed the first key frame (see
// NoKeyFrame) it asks for another, as decoders do, so the publisher must still be sending.
func Decodes(ctx context.Context, c *Client, track string) error {
	r := c.Received(track)
	if faults := slices.DeleteFunc(slices.Clone(r.Faults), func(f string) bool { return f == NoKeyFrame }); len(faults) > 0 {
		return fmt.Errorf("%s cannot decode %s: %v", c.ID(), track, faults)
	}
	ctx, cancel := context.WithTimeout(ctx, Limit)
	defer cancel()
	if err := c.AwaitKeyFrame(ctx, track); err != nil {
		return fmt.Errorf("%s, track %s: %w", c.ID(), track, err)
	}
	return nil
}
