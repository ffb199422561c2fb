package forward

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/sfu/rtp"
)

// TestActivity: a variant counts from its first packet, falls out after a
// second with fewer than five, and is back after two good seconds in a row;
// without simulcast a track that is silent is active all the same.
func TestActivity(t *testing.T) {
	var pool rtp.Pool
	number := uint64(0)
	second := func(v *Variant, packets int, now *int64) {
		for range packets {
			number++
			p := pool.Get()
			p.Extended = number
			v.take([]*rtp.Packet{p})
			p.Release()
		}
		*now += int64(activityPeriod)
		v.tick(*now)
	}
	layered := newTrack("a", TrackConfig{Kind: Video, RIDs: []string{"l", "m"}}, func(int) {}).variants[0]
	if layered.Active() {
		t.Error("active before a packet came")
	}
	now := int64(time.Hour)
	for i, step := range []struct {
		packets int
		active  bool
	}{
		{1, true}, {5, true}, {4, false}, {5, false}, {4, false}, {5, false}, {5, true}, {0, false}, {100, false}, {100, true},
	} {
		if second(layered, step.packets, &now); layered.Active() != step.active {
			t.Errorf("second %d, %d packets: active %v", i, step.packets, layered.Active())
		}
	}
	single := newTrack("a", TrackConfig{Kind: Video}, func(int) {}).variants[0]
	for range 3 {
		if second(single, 0, &now); !single.Active() {
			t.Error("a silent track without simulcast is inactive")
		}
	}
}

// TestQuietLayers: when no layer is active, those that still send can be chosen.
func TestQuietLayers(t *testing.T) {
	track := newTrack("a", TrackConfig{Kind: Video, RIDs: []string{"l", "m", "h"}}, func(int) {})
	d := testDownTrack(t, track)
	now := int64(time.Hour)
	check := func(what string, want int) {
		t.Helper()
		if got, _ := d.best(); got != want {
			t.Errorf("%s: variant %d, want %d", what, got, want)
		}
	}
	heard := func(packets ...int) {
		now += int64(activityPeriod)
		for i, v := range track.variants {
			v.packets = packets[i]
			v.tick(now)
		}
	}
	check("nothing was sent", none)
	heard(1, 1, 1)
	heard(1, 1, 1)
	check("a quiet screen", 1)
	d.choice.target = 2
	check("another wish", 2)
	for range 6 {
		heard(1, 1, 0)
	}
	check("the best layer has ended", 1)
	for range 3 {
		heard(9, 1, 1)
	}
	check("one is active", 0)
}

func TestALayerThatStopsDuringAMoveBecomesInactive(t *testing.T) {
	var pool rtp.Pool
	track := newTrack("a", TrackConfig{Kind: Video, RIDs: []string{"l", "h"}}, func(int) {})
	track.takeFacts([]variantFacts{{Active: true}, {Active: true}})
	low, high, now := track.variants[0], track.variants[1], int64(time.Hour)
	for range 3 {
		now += int64(activityPeriod)
		track.Tick(now)
	}
	if !high.Active() {
		t.Error("a layer is inactive before the publisher sends to this node")
	}
	for n := range uint64(15) {
		p := pool.Get()
		p.Extended = n + 1
		low.take([]*rtp.Packet{p})
		p.Release()
		now += int64(activityPeriod) / 10
		track.Tick(now)
	}
	if !low.Active() || high.Active() {
		t.Errorf("the layers are active: %t and %t", low.Active(), high.Active())
	}
}
