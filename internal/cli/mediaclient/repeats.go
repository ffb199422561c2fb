package mediaclient

import (
	"context"
	"fmt"

	"github.com/pion/rtcp"
)

// AwaitRepeats requests the newest packets of a video track again with one NACK, and returns once more
// than half of them have arrived a second time.
func (c *Client) AwaitRepeats(ctx context.Context, track string, packets int) error {
	before := c.Received(track)
	if before.Packets < packets {
		return fmt.Errorf("track %s: too few packets to repeat", track)
	}

	var numbers []uint16
	for age := packets - 1; age >= 0; age-- {
		numbers = append(numbers, before.sequence-uint16(age))
	}

	c.mu.Lock()
	pc := c.pc
	c.mu.Unlock()
	err := pc.WriteRTCP([]rtcp.Packet{&rtcp.TransportLayerNack{MediaSSRC: before.SSRC, Nacks: rtcp.NackPairsFromSequenceNumbers(numbers)}})
	if err != nil {
		return err
	}
	return c.Await(ctx, func() bool { return c.Received(track).Duplicates-before.Duplicates > packets/2 })
}
