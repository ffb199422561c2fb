package forward

import (
	"testing"

	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/tally"
)

// TestTapChangesLayersWithoutAGap follows a remote track, whose demand controls the trunk and dynacast.
func TestTapChangesLayersWithoutAGap(t *testing.T) {
	const l, m, h = 0, 1, 2
	var keyFrames [3]bool
	track := newTrack("a", TrackConfig{
		Kind: Video, Codec: "H264", ClockRate: 90000, RIDs: []string{"l", "m", "h"},
		KeyFrame: func(variant int) { keyFrames[variant] = true },
	}, func(int) {})
	track.tally, track.shadow = &tally.Shard{}, true
	for _, v := range track.variants {
		v.active.Store(true)
	}
	remote, tap, number := &Import{track: track}, track.Tap(TapOptions{Packets: 100}), uint64(1<<16)
	defer tap.Close()
	// expect plays 3 s, in which the publisher answers requests with its next frame.
	expect := func(from, to, highest string, variants uint32) {
		t.Helper()
		for range 30 {
			number++
			for i, v := range track.variants {
				if key := keyFrames[i]; v.Active() {
					keyFrames[i] = false
					track.Write(i, []*rtp.Packet{tapPacket(number, key)})
				}
			}
			remote.Demand(int64(number)*100_000_000, Request{})
			media := must(tap.Poll())
			if len(media) == 0 && from != "" {
				t.Fatalf("a frame is missing between %s and %s", from, to)
			}
			for _, got := range media {
				if got.RID != from && (got.RID != to || !got.Packet.Frame.KeyFrame) {
					t.Fatalf("%s follows %s, want a keyframe of %s", got.RID, from, to)
				}
				from = got.RID
			}
		}
		if d := remote.Standing(); from != to || d.Highest != highest || d.Variants != variants {
			t.Fatalf("reads %s, want %s; demands %03b up to %s, want %03b up to %s", from, to, d.Variants, d.Highest, variants, highest)
		}
	}
	expect("", "h", "h", 1<<h)
	tap.Prefer("l")
	if tap.highestRank() != topRank || tap.wants() != 1<<l|1<<h {
		t.Error("the current layer may stop before the switch")
	}
	expect("h", "l", "l", 1<<l)

	track.variants[m].active.Store(false) // by dynacast
	track.variants[h].active.Store(false)
	tap.Prefer("m")
	expect("l", "l", "m", 1<<l)
	track.variants[h].active.Store(true) // for another subscriber
	expect("l", "h", "h", 1<<h)
	track.variants[m].active.Store(true)
	expect("h", "m", "m", 1<<m)

	file := track.Tap(TapOptions{Packets: 100})
	defer file.Close()
	expect("m", "m", "h", 1<<m|1<<h)
	if media := must(file.Poll()); media[0].RID != "h" {
		t.Errorf("a tap without a preference reads %s", media[0].RID)
	}
	tap.Prefer("")
	expect("m", "h", "h", 1<<h)
}
