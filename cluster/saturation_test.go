package cluster

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/wire/mediaload"
)

// fullLinkNode is a lateNode with idle CPUs, whose link refuses packets instead.
type fullLinkNode struct{ lateNode }

func (fullLinkNode) ProcessorTime() time.Duration { return 0 }

func (n fullLinkNode) Counters() mediaload.Counters {
	return mediaload.Counters{Rooms: 1, Unsent: n.overloadedFor().Milliseconds()}
}

// Placement knows only the CPU load of a node, also in earlier releases.
func TestNodeWithAFullLinkReportsItselfAsBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host, log := fullLinkNode{lateNode{began: time.Now()}}, slog.New(slog.DiscardHandler)
		var opts Options
		opts.MediaLoad = host
		c := &Cluster{log: log, group: run.NewGroup(machine.With(t.Context(), host), "cluster", log)}
		resources := c.measureResources(opts)
		for _, step := range []struct {
			after time.Duration
			busy  bool
		}{{3 * time.Second, false}, {20 * time.Second, true}, {time.Minute, false}} {
			time.Sleep(step.after)
			if got := resources(); got.Busy() != step.busy {
				t.Errorf("after %s: %+v", time.Since(host.began), got)
			}
		}
	})
}
