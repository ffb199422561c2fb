package sfu_test

import (
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

// TestMonitorCountsPeersApart covers the inputs of the alert FjordNoMedia. A component neither
// raises it nor hides it, and a muted track is not expected to send.
func TestMonitorCountsPeersApart(t *testing.T) {
	t.Parallel()
	lab := sfupeer.NewLab(t)
	monitor := sfu.NewMonitor(lab.Engine)
	room := lab.Room(sfu.RoomOptions{})
	file := newComponent("file")
	if err := room.AddEndpoint(file); err != nil {
		t.Fatal(err)
	}
	joined, _ := file.next(t).(sfu.Joined)
	feed, err := joined.Member.Feed(sfu.TrackConfig{ID: "f", Kind: sfu.Audio, Codec: "opus", ClockRate: 48000})
	if err != nil {
		t.Fatal(err)
	}
	var total sfu.Totals
	var timestamp uint32
	wait.For(t, "the file's packets are counted", func() bool {
		timestamp += 960
		if err := feed.Write([]byte{0xf8, 0xff, 0xfe}, timestamp, true); err != nil {
			t.Fatal(err)
		}
		total = monitor.Read().Total
		return total.Received.Packets > 0
	})
	if total.Tracks != 1 || total.UnmutedPeerTracks != 0 || total.PeerPackets != 0 {
		t.Errorf("with only a file: %+v", total)
	}

	client, peer := lab.Join(room, "a", sfupeer.Options{})
	publish(t, client, video("a:1"))
	wait.For(t, "the peer's track and packets are counted", func() bool {
		total = monitor.Read().Total
		return total.UnmutedPeerTracks == 1 && total.PeerPackets > 0 && total.PeerPackets < total.Received.Packets
	})
	peer.SetRules(sfu.Rules{Permissions: sfu.DefaultPermissions(), Muted: []string{"a:1"}})
	wait.For(t, "the muted track is not counted", func() bool {
		total = monitor.Read().Total
		return total.Tracks == 2 && total.UnmutedPeerTracks == 0
	})
}
