package cluster

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/cluster/internal/placement"
	"github.com/fjord-media/fjord/internal/room"
)

func TestRoomsAreCreatedNearby(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ms := newFakeNet().mesh(t, "fra@h", "unlabeled@h", "iad@h", "syd@h")
		synctest.Wait()
		rtts := map[string]time.Duration{"unlabeled@h": 3 * time.Millisecond, "iad@h": 80 * time.Millisecond, "syd@h": 250 * time.Millisecond}
		r := ms[0].router
		ms[0].Cluster.local.Region = "fra"
		ms[0].members.MeasureWith(func(name string) time.Duration { return rtts[name] })
		for _, m := range ms[2:] {
			ms[0].members.Record(m.name, func(p *membership.Probe) { p.Info.Region = m.name[:3] })
			m.hook(func(string) { time.Sleep(rtts[m.name]) })
		}
		expect := func(region string, owners ...string) {
			t.Helper()
			for _, owner := range owners {
				created, err := r.Create(t.Context(), room.Config{Region: region})
				if err != nil || created.Address != owner+"@h:4000" {
					t.Fatalf("region %q: %s, %v; want %s", region, created.Address, err, owner)
				}
			}
		}
		began := time.Now()
		expect("", "unlabeled", "fra", "unlabeled", "fra")
		expect("mars", "unlabeled", "fra")
		if time.Since(began) > 0 {
			t.Error("a distant node was polled")
		}
		if text := room.RegionWarning(r, "mars"); !strings.HasSuffix(text, "fra, iad, syd") || room.RegionWarning(r, "syd") != "" {
			t.Errorf("warning %q", text)
		}
		expect("syd", "syd", "syd")
		ms[1].Cluster.local.Resources = func() placement.Resources { return placement.Resources{CPUPercent: 100} }
		expect("", "fra", "fra")
		ms[0].local.drain(true)
		expect("", "iad", "iad", "iad", "iad")
		ms[3].local.drain(true)
		expect("syd", "iad")
		ms[2].local.drain(true)
		expect("", "unlabeled")
	})
}
