package saturation

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/wire/mediaload"
)

// load is what happens in each period on a node with 14 viewers of 1 Mbit/s.
type load struct {
	dropped, kernelDropped, unsent, refused, flood, queued, late int64
	waited                                                       time.Duration
	stolen                                                       int64
	lossy, limited                                               int // viewers
	silent, busyCPU, manyRooms                                   bool
}

// node is a media plane with its machine. Each call of Counters adds a period.
type node struct {
	machine.System
	at       func(period int) load
	periods  int
	now, sum load
	counters mediaload.Counters
	viewers  map[mediaload.ViewerID]mediaload.Viewer
	files    fstest.MapFS
	censuses int
}

func (n *node) Root() fs.FS { return n.files }

func (n *node) Counters() mediaload.Counters {
	l, c := n.at(n.periods), &n.counters
	n.now = l
	n.periods++
	c.Dropped, c.KernelDropped, c.Unsent = c.Dropped+l.dropped, c.KernelDropped+l.kernelDropped, c.Unsent+l.unsent
	c.LateAudio += l.late
	for i := range 14 {
		id := mediaload.ViewerID{Peer: fmt.Sprint(i)}
		if l.manyRooms {
			id.Room = fmt.Sprint(i % 4)
		}
		v, packets := n.viewers[id], int64(125)
		v.Offered, v.Estimate, v.Reports = 1e6, 2e6, !l.silent
		if i < l.limited {
			v.Estimate, packets = 6e5, 60
		}
		if i < l.lossy {
			v.Lost += 30
			c.ReportedLost += 30
		}
		v.Packets, v.Bytes = v.Packets+packets, v.Bytes+1000*packets
		n.viewers[id] = v
	}
	s, periods := &n.sum, int64(n.periods)
	s.refused, s.flood, s.waited, s.stolen = s.refused+l.refused, s.flood+l.flood, s.waited+l.waited, s.stolen+l.stolen
	write := func(name, format string, args ...any) {
		n.files[name] = &fstest.MapFile{Data: fmt.Appendf(nil, format, args...)}
	}
	write("proc/net/snmp", "Udp: InDatagrams RcvbufErrors SndbufErrors\nUdp: %d %d %d\nUdpLite: InDatagrams RcvbufErrors SndbufErrors\nUdpLite: 0 0 0\n", 400*periods, s.flood, s.refused/2)
	write("proc/net/snmp6", "Udp6SndbufErrors \t%d\n", s.refused/2)
	write("proc/net/udp", "sl local_address rem_address st tx_queue rx_queue\n1: 00000000:C350 00000000:0000 07 %08X:00000000\n2: 00000000:0035 00000000:0000 07 00FFFFFF:00000000\n", l.queued)
	write("proc/self/task/7/schedstat", "%d %d 9\n", periods*int64(400*time.Millisecond), int64(s.waited))
	write("proc/stat", "cpu  %d 0 0 9999 0 0 0 %d 0 0\n", 40*periods, s.stolen)
	return *c
}

func (n *node) Census() mediaload.Census {
	n.censuses++
	return mediaload.Census{Clients: 15, AudioTracks: 1, VideoTracks: 1, Viewers: maps.Clone(n.viewers)}
}

// watch returns the periods in which the decision has changed.
func watch(t *testing.T, periods int, at func(period int) load) (changes []int, log string, n *node) {
	synctest.Test(t, func(t *testing.T) {
		n = &node{at: at, counters: mediaload.Counters{Rooms: 1, Port: 50000}, viewers: map[mediaload.ViewerID]mediaload.Viewer{}, files: fstest.MapFS{}}
		var out bytes.Buffer
		w := &Watcher{Media: n, BusyCPU: func() bool { return n.now.busyCPU }, Log: slog.New(slog.NewTextHandler(&out, nil))}
		ctx, cancel := context.WithCancel(machine.With(t.Context(), n))
		var running sync.WaitGroup
		running.Go(func() { _ = w.Run(ctx) })
		for i := range periods {
			time.Sleep(period)
			synctest.Wait()
			if w.Saturated() != (len(changes)%2 == 1) {
				changes = append(changes, i)
			}
		}
		cancel()
		running.Wait()
		log = out.String()
	})
	return changes, log, n
}

func TestEvidence(t *testing.T) {
	const starved = 400 * time.Millisecond
	for name, c := range map[string]struct {
		load
		want cause
	}{
		"its own CPU":                        {load{dropped: 100, busyCPU: true}, lacksCPU},
		"a busy process beside it":           {load{dropped: 100, waited: starved}, lacksCPU},
		"a busy machine beside it, no video": {load{kernelDropped: 100, stolen: 30}, lacksCPU},
		"too many agents":                    {load{late: 1000, busyCPU: true}, lacksCPU},
		"late audio with spare CPU":          {load{late: 1000}, none},
		"a neighbour that costs no packet":   {load{waited: starved, lossy: 1}, none},
		"one publisher's backlog":            {load{dropped: 1000}, none},
		"a flood":                            {load{dropped: 100, kernelDropped: 1e5, flood: 1e5, waited: starved, busyCPU: true}, none},
		"a full send buffer":                 {load{unsent: 500}, fullLink},
		"no route to one viewer":             {load{unsent: 150}, none},
		"a full qdisc":                       {load{refused: 400, queued: 6e5, lossy: 14}, fullLink},
		"a full qdisc, no receiver reports":  {load{refused: 400, queued: 6e5, silent: true}, fullLink},
		"viewers that have slowed down":      {load{queued: 5e4, limited: 5}, fullLink},
		"a queue, and two slow networks":     {load{queued: 5e4, limited: 2}, none},
		"bursts that are only delayed":       {load{refused: 400, queued: 6e5}, none},
		"bursts, and one bad network":        {load{refused: 400, queued: 6e5, lossy: 1}, none},
		"viewers with slow networks":         {load{limited: 14, queued: 2000, manyRooms: true}, none},
		"one meeting's bad network":          {load{lossy: 14}, none},
		"the provider's limit":               {load{lossy: 12, manyRooms: true}, fullLink},
	} {
		changes, log, _ := watch(t, 60, func(int) load { return c.load })
		if c.want == none && len(changes) > 0 || c.want != none && (fmt.Sprint(changes) != "[6]" || !strings.Contains(log, "cause="+string(c.want))) {
			t.Errorf("%s: changes in the periods %v, want the cause %q\n%s", name, changes, c.want, log)
		}
	}
}

func TestGrowingQueue(t *testing.T) {
	// briefly has the queue grow for two periods, and then so many viewers get less video.
	briefly := func(limited int) func(int64) load {
		return func(p int64) load {
			if p < 4 {
				return load{queued: 3e5 * (p + 1)}
			}
			return load{limited: limited}
		}
	}
	for name, c := range map[string]struct {
		at   func(period int64) load
		want string
	}{
		"viewers that do not slow down":  {func(p int64) load { return load{queued: 3e5 * (p + 1)} }, "[6]"},
		"viewers that slow down":         {briefly(7), "[6]"},
		"a queue that passes":            {briefly(0), "[]"},
		"keyframes that drain":           {func(p int64) load { return load{queued: max(0, 9e5-1e5*(p%15))} }, "[]"},
		"an address that is not present": {func(p int64) load { return load{queued: 7e4 * (p % 4)} }, "[]"},
	} {
		changes, log, _ := watch(t, 30, func(p int) load { return c.at(int64(p)) })
		if fmt.Sprint(changes) != c.want {
			t.Errorf("%s: changes in the periods %v, want %s\n%s", name, changes, c.want, log)
		}
	}
}

func TestDuration(t *testing.T) {
	for name, c := range map[string]struct {
		overloaded func(period int) bool
		want       string
	}{
		"one stall":                     {func(p int) bool { return p >= 10 && p < 14 }, "[]"},
		"a stall each minute":           {func(p int) bool { return p%60 < 3 }, "[]"},
		"an overload that ends":         {func(p int) bool { return p >= 10 && p < 30 }, "[15 59]"},
		"video that returns every 10 s": {func(p int) bool { return p%10 < 2 }, "[30]"},
		"an overload every 50 s":        {func(p int) bool { return p%50 < 8 }, "[6 37 55]"},
		"a second one, much later":      {func(p int) bool { return p%700 < 8 }, "[6 37 705 737]"},
	} {
		changes, log, _ := watch(t, 1000, func(p int) load {
			if c.overloaded(p) {
				return load{dropped: 100, busyCPU: true}
			}
			return load{}
		})
		if fmt.Sprint(changes) != c.want || strings.Count(log, "\n") != len(changes) {
			t.Errorf("%s: changes in the periods %v, want %s\n%s", name, changes, c.want, log)
		}
	}
}

func TestHealthyNodeNeedsNoCensus(t *testing.T) {
	if _, _, n := watch(t, 60, func(int) load { return load{} }); n.censuses != 0 {
		t.Errorf("%d censuses", n.censuses)
	}
}
