package sfu_test

import (
	"encoding/binary"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

func TestJoinOnAnotherNodeUsesThePublishersKeyFrameBudget(t *testing.T) {
	t.Parallel()
	a, b, _ := shareRoom(t)
	camera, near := newComponent("camera"), newComponent("near")
	if a.room.AddEndpoint(camera) != nil || a.room.AddEndpoint(near) != nil {
		t.Fatal("the components are not let in")
	}
	var asked atomic.Bool
	joined, _ := camera.next(t).(sfu.Joined)
	feed, err := joined.Member.Feed(sfu.TrackConfig{
		ID: "v", Kind: sfu.Video, Codec: "VP8", ClockRate: 90000, KeyFrame: func(int) { asked.Store(true) },
	})
	if err != nil {
		t.Fatal(err)
	}
	write := func(frame int) { // keyframes come only on request
		payload := []byte{0x90, 0xf0, 0x80 | byte(frame>>8), byte(frame), byte(frame), 0x20, 1, sfupeer.Magic >> 8, sfupeer.Magic & 0xff, 0}
		if asked.Swap(false) {
			payload[6] = 0
		}
		if err := feed.Write(append(binary.BigEndian.AppendUint32(payload, uint32(frame)), 0), uint32(3000*frame), true); err != nil {
			t.Error(err)
		}
	}
	write(0)
	track := awaitTracks(t, near, 1)[sfu.Video]
	sfu.SetJoinBudget(track, false)
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for frame := 1; ; frame++ {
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
	wait.For(t, "the publisher's node defers the request", func() bool { return sfu.DefersJoin(track) })
	start := track.Variants()[0].History().Newest()
	wait.For(t, "the other node has had time to retry", func() bool { return track.Variants()[0].History().Newest() > start+25 })
	if n := viewer.Received("v").Packets; n != 0 {
		t.Fatalf("%d packets arrived without a budget for a keyframe", n)
	}
	sfu.SetJoinBudget(track, true)
	b.Flows(viewer, "v", 10)
}
