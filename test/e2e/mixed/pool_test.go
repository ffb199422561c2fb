//go:build e2e

package mixed

import (
	"sync/atomic"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// A pool gets the speakers and the shown videos of a node of release 1528153, which sends no audio levels.
//
//fjord:soak needs a release before the previous one
func TestPoolBesideAnOlderNode(t *testing.T) {
	t.Parallel()
	release, found := testkit.ReleaseBinary(t, "1528153")
	if !found {
		t.Log("this clone lacks commit 1528153, so both nodes run the current version")
	}
	c := spanlab.New(t)
	for _, binary := range []string{"", release} {
		n := c.AddNode(nil)
		n.Binary = binary
		n.Start()
	}
	c.WaitTrunks(sfupeer.Limit)
	current, older := c.Nodes[0], c.Nodes[1]
	room, _, _, _ := c.Room("")
	var remoteSpeaks atomic.Bool
	microphone := func(id string, remote bool) *sfupeer.Source {
		return &sfupeer.Source{ID: id, Kind: "audio", Codec: "opus", LevelOf: func(int) uint8 {
			return map[bool]uint8{true: 15, false: 127}[remoteSpeaks.Load() == remote]
		}}
	}
	c.Join(current, room, microphone("here", false))
	remote := c.Join(older, room, microphone("there", true), spanlab.Video("camera"))
	viewer, err := c.Connect(current.Address, current.AddPeer(room), func(o *sfupeer.Options) { o.Pool = &sfupeer.Pool{Audio: 1, Video: 1} })
	if err != nil {
		t.Fatal(err)
	}
	carries := func(track string) {
		t.Helper()
		var mid string
		testkit.Within(t, sfupeer.Limit, "a slot for "+track, func() bool { mid = viewer.SlotOf(track); return mid != "" })
		had := viewer.Received(mid).Packets
		testkit.Within(t, sfupeer.Limit, "packets of "+track, func() bool { return viewer.Received(mid).Packets > had+20 })
	}
	carries("here")
	remoteSpeaks.Store(true)
	carries("there")
	remoteSpeaks.Store(false)
	carries("here")
	if err := viewer.Show(sfupeer.Shown{TrackRef: sfupeer.TrackRef{EndpointID: remote.Account.Peer.ID, TrackID: "camera"}}); err != nil {
		t.Fatal(err)
	}
	carries("camera")
}
