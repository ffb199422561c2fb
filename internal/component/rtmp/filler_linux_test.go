package rtmp

import (
	"bytes"
	"context"
	"net"
	"testing"
	"time"

	"github.com/bluenviron/gortmplib/pkg/message"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func TestFillerIsOmittedDuringABacklog(t *testing.T) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(t, err)
	defer listener.Close()
	a, err := parse("rtmp://" + listener.Addr().String() + "/live/abcd")
	must(t, err)
	d := newDestination(a, Kind{}.Allow, &mpeg4audio.AudioSpecificConfig{Type: mpeg4audio.ObjectTypeAACLC, SampleRate: 48000, ChannelConfig: 2}, func() {})
	d.metadata, d.continues = metadataOf(component.Encoding{}), func() bool { return false }
	group := run.NewGroup(t.Context(), "stream", nil)
	defer func() { must(t, group.StopAndWait(context.WithoutCancel(t.Context()))) }()
	group.Go("destination", d.run)

	sps := []byte("\x67\x42\xc0\x28\xd9\x00\x78\x02\x27\xe5\x84\x00\x00\x03\x00\x04\x00\x00\x03\x00\xf0\x3c\x60\xc9\x20")
	filler := append([]byte{12}, bytes.Repeat([]byte{0xff}, 16<<10)...)
	frame, at := [][]byte{sps, {0x68, 0xce}, filler, {0x65, 0x88}}, int64(0) // all destinations share it
	offer := func() {
		d.offer(unit{at: at, key: true, video: frame})
		at += int64(time.Millisecond)
	}
	group.Go("first frame", func(context.Context) error {
		wait.For(t, "it is connected", func() bool {
			d.mu.Lock()
			defer d.mu.Unlock()
			return d.connected
		})
		d.offer(unit{key: true, video: frame})
		return nil
	})
	socket, server := acceptStream(t, listener)
	must(t, socket.SetReadBuffer(64<<10))
	padded := func(frames int) (count int) {
		for frames > 0 {
			m, err := server.Read()
			must(t, err)
			video, ok := m.(*message.Video)
			if ok && video.PacketType == message.VideoPacketTypeAU && video.DTS > 0 {
				frames, count = frames-1, count+bytes.Count(video.AU, filler)
			}
		}
		return count
	}
	expectPadding := func() {
		t.Helper()
		for range 20 {
			offer()
			if padded(1) != 1 {
				t.Fatal("a destination that keeps up does not get the constant bitrate")
			}
		}
	}
	at = int64(time.Millisecond)
	expectPadding()
	for range 100 { // the kernel's buffer could take them all, so the queue stays empty
		offer()
		for len(d.queue) > 0 {
			time.Sleep(100 * time.Microsecond)
		}
	}
	count := padded(100)
	if count > 30 {
		t.Errorf("%d of 100 frames were padded while the server read nothing", count)
	}
	expectPadding()
}

func TestLongQueueIsABacklog(t *testing.T) {
	d := newDestination(address{}, Kind{}.Allow, nil, func() {})
	d.setConnected(true)
	for i := range maxQueued {
		if d.hasBacklog(&connection{}) != (i > backlogUnits) {
			t.Fatalf("with %d units", i)
		}
		d.offer(unit{key: true})
	}
}
