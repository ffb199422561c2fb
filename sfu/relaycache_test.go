package sfu_test

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
)

// The source sends one keyframe, before anything crosses the trunk, and cannot be asked for another.
func TestLateSubscriberOnAnotherNodeStartsFromTheCache(t *testing.T) {
	t.Parallel()
	const cached = 250 // packets: too many for a fresh keyframe
	a, b, _ := shareRoom(t)
	camera := newComponent("camera")
	if err := a.room.AddEndpoint(camera); err != nil {
		t.Fatal(err)
	}
	joined, _ := camera.next(t).(sfu.Joined)
	feed, err := joined.Member.Feed(sfu.TrackConfig{ID: "v", Kind: sfu.Video, Codec: "VP8", ClockRate: 90000})
	if err != nil {
		t.Fatal(err)
	}
	write := func(frame int) {
		payload := []byte{0x90, 0xf0, 0x80 | byte(frame>>8), byte(frame), byte(frame), 0x20, byte(min(frame, 1)), sfupeer.Magic >> 8, sfupeer.Magic & 0xff, 0}
		if err := feed.Write(append(binary.BigEndian.AppendUint32(payload, uint32(frame)), 0), uint32(3000*frame), true); err != nil {
			t.Error(err)
		}
	}
	for frame := range cached {
		write(frame)
	}
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for frame := cached; ; frame++ {
			select {
			case <-stop:
				return
			case <-time.After(30 * time.Millisecond):
				write(frame)
			}
		}
	}()
	defer func() { close(stop); <-stopped }()
	viewer, _ := b.Join(b.room, "viewer", sfupeer.Options{KeepPath: true})
	b.Flows(viewer, "v", 10) // forwarding begins only at a keyframe
}
