package mesh

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/node"
)

// A node that disconnects us at each of its look-ups does not fill the log; one that is
// started anew, or whose links last, is told of each time.
func TestShortLinks(t *testing.T) {
	for name, tt := range map[string]struct {
		lasts     time.Duration
		restarts  bool
		cycles    int
		up, ended int // lines
		unsteady  int
	}{
		"disconnected at each look-up": {5 * time.Second, false, 1500, 3, 3, 3}, // two and a half hours
		"started anew each time":       {5 * time.Second, true, 20, 20, 20, 0},
		"links that last":              {2 * time.Minute, false, 20, 20, 20, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				book := &logtest.Book{}
				l := NewLinks(slog.New(book), TopologyDNS)
				for i := range tt.cycles {
					ev := node.NodeEvent{Node: "x@h", Up: true, Creation: 7}
					if tt.restarts {
						ev.Creation += uint32(i)
					}
					if !l.Note(ev) {
						t.Fatal("a new link is news")
					}
					time.Sleep(tt.lasts)
					if !l.Note(node.NodeEvent{Node: "x@h", Reason: node.ErrClosedByPeer}) {
						t.Fatal("the end of a link is news")
					}
					time.Sleep(time.Second)
				}
				up, ended, unsteady := book.Containing("accepted connection"), book.Containing("disconnected from"), book.Containing("keep ending")
				if len(up) != tt.up || len(ended) != tt.ended || len(unsteady) != tt.unsteady {
					t.Errorf("%d lines of links that came, %d of their ends, %q", len(up), len(ended), unsteady)
				}
			})
		})
	}
}
