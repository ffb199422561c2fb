package forward

import (
	"bytes"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

// published is a packet that a publisher has sent, and may send again.
type published struct {
	unwrap    *rtp.Unwrapper // of its stream
	sequence  uint16
	timestamp uint32
	key       bool
}

// TestNoNumberTwice: whatever is lost, late, repeated or begun anew on the way
// from a publisher, and between whichever of its variants a subscriber changes,
// no two different packets to it are protected with one key stream.
func TestNoNumberTwice(t *testing.T) {
	var pool rtp.Pool
	rapid.Check(t, func(r *rapid.T) {
		track := newTrack("a", TrackConfig{
			ID: "t", Kind: Video, Codec: "VP8", ClockRate: 90000, RIDs: []string{"l", "m", "h"},
		}, func(int) {})
		d := testDownTrack(t, track)
		used := map[string][]byte{}
		now := int64(time.Second)
		streams := make([][]published, len(track.variants))
		send := func(variant int, p published) {
			out := vp8Packet(t, &pool, p.sequence, p.timestamp, p.sequence&0x7fff, p.key, true)
			defer out.Release()
			out.Arrival = now
			out.Extended, _ = p.unwrap.Unwrap(p.sequence)
			kept := track.variants[variant].take([]*rtp.Packet{out})
			if len(kept) == 0 {
				return
			}
			batch := &transport.Batch{}
			batch.Begin(&transport.Route{})
			d.fill(variant, kept, batch)
			checkKeyStreams(r, batch, len(out.Payload()), used)
		}
		for range rapid.IntRange(1, 200).Draw(r, "steps") {
			now += rapid.SampledFrom([]int64{0, int64(20 * time.Millisecond), int64(time.Second), int64(3 * time.Second)}).Draw(r, "pause")
			variant := rapid.IntRange(0, len(streams)-1).Draw(r, "variant")
			sent := streams[variant]
			action := rapid.SampledFrom([]string{"next", "next", "next", "repeat", "renew", "change"}).Draw(r, "action")
			next := published{key: rapid.IntRange(0, 3).Draw(r, "key") == 0, timestamp: uint32(now / 11111)}
			switch {
			case action == "repeat" && len(sent) > 0:
				send(variant, sent[rapid.IntRange(max(0, len(sent)-20), len(sent)-1).Draw(r, "which")])
				continue
			case action == "change":
				d.choice.pending = variant
				continue
			case action == "renew" || len(sent) == 0:
				u := rtp.NewUnwrapper(uint32(len(sent))) // above those before
				next.unwrap, next.sequence = &u, rapid.Uint16().Draw(r, "first")
			default:
				last := sent[len(sent)-1]
				next.unwrap, next.sequence = last.unwrap, last.sequence+rapid.SampledFrom([]uint16{1, 1, 1, 2, 5, 3000, 30000}).Draw(r, "step")
			}
			streams[variant] = append(sent, next)
			if rapid.IntRange(0, 4).Draw(r, "lost") > 0 {
				send(variant, next)
			}
		}
	})
}

// checkKeyStreams looks at the protected packets of a batch. All have the same
// size, and zeros at the end of their payload, where the key stream shows.
func checkKeyStreams(r *rapid.T, b *transport.Batch, payload int, used map[string][]byte) {
	const header, tag, zeros = 20, 16, 32
	all, _ := b.Open(0)
	size := header + payload + tag
	if len(all) != b.Len()*size {
		r.Fatalf("%d bytes for %d packets", len(all), b.Len())
	}
	for ; len(all) > 0; all = all[size:] {
		packet := all[:size]
		stream := string(packet[size-tag-zeros : size-tag])
		if before, ok := used[stream]; ok && !bytes.Equal(before, packet) {
			r.Fatalf("one key stream for % x and % x", before[:header], packet[:header])
		}
		used[stream] = bytes.Clone(packet)
	}
}
