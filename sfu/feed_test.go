package sfu_test

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// TestFeed: what one component publishes, another one and a browser's peer receive, also
// after the source has begun anew.
func TestFeed(t *testing.T) {
	t.Parallel()
	lab := sfupeer.NewLab(t)
	room := lab.Room(sfu.RoomOptions{})
	a, _ := lab.Join(room, "a", sfupeer.Options{})
	camera, screen := newComponent("camera"), newComponent("screen")
	for _, c := range []*component{camera, screen} {
		if err := room.AddEndpoint(c); err != nil {
			t.Fatal(err)
		}
	}
	joined, _ := camera.next(t).(sfu.Joined)
	feed, err := joined.Member.Feed(sfu.TrackConfig{ID: "v", Kind: sfu.Video, Codec: "H264", ClockRate: 90000, FMTP: "packetization-mode=1;profile-level-id=42e01f"})
	if err != nil {
		t.Fatal(err)
	}
	if err := feed.Write(make([]byte, 1600), 0, false); !errors.Is(err, forward.ErrPacketSize) {
		t.Errorf("too large: %v", err)
	}
	_, _ = screen.next(t).(sfu.Joined)
	published, _ := screen.next(t).(sfu.TracksPublished)
	tap := published.Tracks[0].Tap(sfu.TapOptions{Packets: 100, Reorder: 100 * time.Millisecond})
	defer tap.Close()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	timestamp := uint32(1000)
	number := uint32(0)
	frame := func(key bool) {
		timestamp += 3000
		number++
		for i := range 3 {
			payload := binary.BigEndian.AppendUint16([]byte{0x61}, sfupeer.Magic)
			payload = append(binary.BigEndian.AppendUint32(append(payload, 0), number), byte(i), 0, 0, 0, 0, 0, 0, 0, 0)
			if key && i == 0 {
				payload[0] = 0x67
			}
			if err := feed.Write(payload, timestamp, i == 2); err != nil {
				t.Fatal(err)
			}
		}
	}
	for stream := range 3 {
		frame(false) // nobody can begin with it
		for i, key := range []bool{true, false} {
			frame(key)
			media, err := tap.Read(ctx)
			if err != nil || len(media) != 3 {
				t.Fatal(len(media), err)
			}
			for j, m := range media {
				if m.Fresh != (i+j == 0) || m.Packet.Payload()[8] != byte(j) || m.Packet.Timestamp != timestamp {
					t.Fatalf("stream %d, packet %d: %+v", stream, 3*i+j, m)
				}
				if late := joined.Member.Now() - m.Sampled; late < -int64(time.Second) || late > int64(5*time.Second) {
					t.Errorf("sampled %v ago", time.Duration(late))
				}
			}
		}
		feed.Restart()
		timestamp *= 77
	}
	wait.For(t, "the browser's peer gets it", func() bool {
		frame(true)
		return a.Received("v").Packets > 6
	})
	feed.Close()
	for err == nil {
		_, err = tap.Read(ctx)
	}
	if !errors.Is(err, io.EOF) {
		t.Errorf("at its end: %v", err)
	}
}
