package forward

import (
	"slices"
	"testing"

	"github.com/fjord-media/fjord/sfu/rtp"
)

// A trunk's lane releases the packets of its batch after Write, so each must still be there once.
func TestWriteLeavesTheBatchUnchanged(t *testing.T) {
	track := tapTrack(new(int))
	tap := track.Tap(TapOptions{Packets: 10})
	var batch []*rtp.Packet
	for _, number := range []uint64{1, 1, 2, 1, 3} {
		batch = append(batch, tapPacket(number, number == 1))
	}
	before := slices.Clone(batch)
	track.Write(0, batch)
	if !slices.Equal(batch, before) {
		t.Error("Write changed its caller's batch")
	}
	if got := len(must(tap.Read(t.Context()))); got != 3 {
		t.Errorf("%d packets were forwarded, want 3", got)
	}
}
