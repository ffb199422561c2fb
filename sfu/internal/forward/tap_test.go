package forward

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/tally"
)

func tapPacket(number uint64, keyFrame bool) *rtp.Packet {
	p := &rtp.Packet{}
	p.Retain()
	if err := p.Set([]byte{0x80, 96, byte(number >> 8), byte(number), 0, 0, 0, byte(number), 0, 0, 0, 1, 1}); err != nil {
		panic(err)
	}
	p.Extended, p.Arrival, p.Frame = number, int64(number)*100_000_000, rtp.Frame{Start: true, KeyFrame: keyFrame}
	return p
}

func tapTrack(asked *int) *Track {
	t := newTrack("a", TrackConfig{ID: "v", Kind: Video, Codec: "H264", ClockRate: 90000, KeyFrame: func(int) { *asked++ }}, func(int) {})
	t.tally = &tally.Shard{}
	return t
}

// TestTapInOrder: whatever is lost, comes late, twice or from another stream, a reader
// gets ascending numbers, and a key frame after each gap.
func TestTapInOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		asked := 0
		track := tapTrack(&asked)
		tap := track.Tap(TapOptions{Packets: rapid.IntRange(1, 50).Draw(t, "room")})
		var last uint64
		read := func() {
			for _, m := range must(tap.Read(context.Background())) {
				n := m.Packet.Extended
				if n <= last || m.Fresh != (n != last+1) || (m.Fresh && !m.Packet.Frame.KeyFrame) {
					t.Fatalf("%d after %d, fresh: %v, key frame: %v", n, last, m.Fresh, m.Packet.Frame.KeyFrame)
				}
				last = n
			}
		}
		next, epoch := uint64(1<<16), uint32(0)
		for range rapid.IntRange(1, 100).Draw(t, "batches") {
			next += uint64(rapid.IntRange(0, 12).Draw(t, "gap") / 10)
			number := next
			switch rapid.IntRange(0, 9).Draw(t, "kind") {
			case 0:
				number -= 3 // late, or once more
			case 1:
				epoch++
				next++
			default:
				next++
			}
			track.Write(0, []*rtp.Packet{tapPacket(rtp.InEpoch(number, epoch), number%7 == 0)})
			if len(tap.queue) > 0 && rapid.Bool().Draw(t, "read") {
				track.Write(0, []*rtp.Packet{tapPacket(rtp.InEpoch(next*7, epoch), true)})
				next = next*7 + 1
				if next > 1<<30 {
					return
				}
				read()
			}
		}
		if asked == 0 {
			t.Fatal("no key frame was asked for")
		}
	})
}

// TestTapThatIsNotRead: what nobody reads in time is dropped up to the next key frame, and
// counted.
func TestTapThatIsNotRead(t *testing.T) {
	asked := 0
	track := tapTrack(&asked)
	tap := track.Tap(TapOptions{Packets: 10})
	for n := range uint64(25) {
		track.Write(0, []*rtp.Packet{tapPacket(1<<16+n, n == 0 || n == 20)})
	}
	if got := must(tap.Read(t.Context())); len(got) != 5 || got[0].Packet.Extended != 1<<16+20 || !got[0].Fresh {
		t.Errorf("%d packets, want 5 from 20 on", len(got))
	}
	if dropped := track.tally.Unread.Load(); dropped != 10 || asked == 0 {
		t.Errorf("%d packets counted, %d key frames asked for", dropped, asked)
	}
	tap.Close()
}

func must(m []Media, err error) []Media {
	if err != nil {
		panic(err)
	}
	return m
}

// TestTapWaits: a packet that comes again in time closes its gap.
func TestTapWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		track := tapTrack(&asked)
		tap := track.Tap(TapOptions{Packets: 100, Reorder: 150 * time.Millisecond})
		write := func(numbers ...uint64) {
			for _, n := range numbers {
				track.Write(0, []*rtp.Packet{tapPacket(1<<16+n, n%10 == 0)})
			}
		}
		expect := func(after time.Duration, fresh bool, want ...uint64) {
			t.Helper()
			begun := time.Now()
			for _, n := range want {
				m := must(tap.Read(t.Context()))
				if m[0].Packet.Extended != 1<<16+n || m[0].Fresh != fresh {
					t.Fatalf("got %d, fresh: %v; want %d", m[0].Packet.Extended-1<<16, m[0].Fresh, n)
				}
				tap.given = tap.given[:0]
				for _, rest := range m[1:] { // as if they had come one by one
					tap.held = append(tap.held, tapped{packet: rest.Packet, variant: track.variants[0], stretch: tap.reading})
				}
				tap.next = m[0].Packet.Extended + 1
				fresh = false
			}
			if waited := time.Since(begun); waited != after {
				t.Fatalf("after %v, want %v", waited, after)
			}
		}
		write(8, 9, 10, 11)
		expect(0, true, 10, 11)
		write(13)
		time.AfterFunc(100*time.Millisecond, func() { write(12) })
		expect(100*time.Millisecond, false, 12, 13)
		before := asked
		write(15, 16)
		time.AfterFunc(time.Second, func() { write(17, 18, 19, 20) })
		expect(time.Second, true, 20)
		if asked == before {
			t.Error("after a loss, no key frame was asked for")
		}
		track.close()
		if _, err := tap.Read(t.Context()); !errors.Is(err, io.EOF) {
			t.Errorf("after the end: %v", err)
		}
		tap.Close()
	})
}

// TestTapBeginsWithTheBacklog: packets from before the subscription arrive once and in order.
func TestTapBeginsWithTheBacklog(t *testing.T) {
	asked := 0
	track := tapTrack(&asked)
	var last *rtp.Packet
	for n := range uint64(6) {
		last = tapPacket(1<<16+n, n%2 == 0)
		track.Write(0, []*rtp.Packet{last})
	}
	tap := track.Tap(TapOptions{Packets: 10, Reorder: time.Hour, Since: tapPacket(1<<16+1, false).Arrival})
	defer tap.Close()
	tap.Forward(0, []*rtp.Packet{last}) // it was in flight during the subscription
	track.Write(0, []*rtp.Packet{tapPacket(1<<16+6, false)})
	if got := must(tap.Read(t.Context())); len(got) != 5 || got[0].Packet.Extended != 1<<16+2 || got[4].Packet.Extended != 1<<16+6 {
		t.Errorf("%d packets, want those from 2 to 6", len(got))
	}
}

// A nearly still camera sends too few packets for any layer to be active.
func TestTapOfAStillCamera(t *testing.T) {
	for _, fps := range []int{1, 2} {
		var asked []int
		track := newTrack("a", TrackConfig{
			Kind: Video, Codec: "H264", ClockRate: 90000, RIDs: []string{"l", "m", "h"},
			KeyFrame: func(variant int) { asked = append(asked, variant) },
		}, func(int) {})
		track.tally = &tally.Shard{}
		number, now := uint64(1<<16), int64(time.Hour)
		second := func(keyFrame bool) {
			for i := range fps {
				number, now = number+1, now+int64(time.Second)/int64(fps)
				for _, v := range track.variants[:2] { // the camera is too small for the third layer
					p := tapPacket(number, keyFrame && i == 0)
					p.Arrival = now
					track.Write(v.index, []*rtp.Packet{p})
					v.packets = i + 1
					v.tick(now)
				}
			}
		}
		for range 3 {
			second(false)
		}
		tap := track.Tap(TapOptions{Packets: 100})
		second(false)
		if !slices.Contains(asked, 1) {
			t.Errorf("%d fps: keyframes were requested of the layers %v, want 1", fps, asked)
		}
		second(true)
		second(false)
		if media := must(tap.Poll()); len(media) != 2*fps || tap.variant != 1 || track.variants[1].Active() {
			t.Errorf("%d fps: %d packets of layer %d, want %d of the inactive layer 1", fps, len(media), tap.variant, 2*fps)
		}
		tap.Close()
	}
}
