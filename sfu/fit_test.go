package sfu_test

import (
	"bytes"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
)

// crowd is an endpoint that publishes so many tracks of a kind.
func crowd(t *testing.T, room *sfu.Room, name string, kind sfu.Kind, codec string, tracks int) *sfu.Member {
	t.Helper()
	c := newComponent(name)
	if err := room.AddEndpoint(c); err != nil {
		t.Fatal(err)
	}
	joined, ok := c.next(t).(sfu.Joined)
	if !ok {
		t.Fatal("not joined")
	}
	var list []sfu.TrackConfig
	for n := range tracks {
		list = append(list, sfu.TrackConfig{ID: fmt.Sprint(name, n), Kind: kind, Codec: codec, ClockRate: 90000})
	}
	if _, err := joined.Member.Publish(list...); err != nil {
		t.Fatal(err)
	}
	return joined.Member
}

// TestMoreCamerasThanFit: in a room of more cameras than a browser can offer to
// receive, who joins is sent those that fit, and others when some have left. Its
// offers, as long as Chromium's, stay short enough for its socket.
func TestMoreCamerasThanFit(t *testing.T) {
	t.Parallel()
	const largest, each = 1 << 20, 60
	lab := sfupeer.NewLab(t)
	room := lab.Room(sfu.RoomOptions{})
	var crowds []*sfu.Member
	for i := range 4 {
		crowds = append(crowds, crowd(t, room, fmt.Sprintf("crowd%d:", i), sfu.Video, "VP8", each))
	}
	var size atomic.Int64
	padding := strings.Repeat(`a=x-codec:1234567\r\n`, 170)
	a, _ := lab.Join(room, "a", sfupeer.Options{Change: func(event []byte) []byte {
		event = bytes.ReplaceAll(event, []byte("a=mid:"), []byte(padding+"a=mid:"))
		size.Store(max(size.Load(), int64(len(event))))
		return event
	}})
	lab.Until("most cameras", a, func() bool { return len(a.Tracks()) > 2*each && finished(a) })
	crowd(t, room, "sound", sfu.Audio, "opus", 1)
	lab.Until("a microphone", a, func() bool { _, known := a.Tracks()["sound0"]; return known && finished(a) })
	if n := len(a.Tracks()); n > 4*each-10 {
		t.Errorf("it is sent %d tracks", n)
	}
	crowds[0].Leave()
	crowds[1].Leave()
	lab.Until("all that are left", a, func() bool { return len(a.Tracks()) == 2*each+1 && finished(a) })
	if n := size.Load(); n > largest || n < largest/2 {
		t.Errorf("the longest offer has %d bytes", n)
	}
}
