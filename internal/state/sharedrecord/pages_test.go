package sharedrecord

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// filled returns a node with rows of a size, every tenth of which has the term "tenth", and an empty one.
func filled(t *testing.T, rows, size int) (source, empty *labNode) {
	t.Helper()
	var all []*labNode
	source, empty = addLabNode(t, &all, "source", nil), addLabNode(t, &all, "empty", nil)
	for i := range rows {
		term := map[bool]string{true: "tenth", false: "other"}[i%10 == 0]
		source.receive([]Row[words]{{Key: fmt.Sprint(i), At: 1, Value: words(term + strings.Repeat(" ", size))}})
	}
	return source, empty
}

func TestCopyFillsItsLinkAndDoesNotClogIt(t *testing.T) {
	for _, c := range []struct {
		name       string
		rows, size int
		rate       int
		roundTrip  time.Duration
		isRelease  bool
	}{
		{"large records", 250, 80_000, 3_000_000, time.Millisecond, false},
		{"a distant node", 250, 80_000, 3_000_000, 200 * time.Millisecond, false},
		{"small records", 10_000, 300, 500_000, 100 * time.Millisecond, false},
		{"1 Mbit/s", 50, 80_000, 125_000, 50 * time.Millisecond, false},
		{"the release", 250, 80_000, 3_000_000, 50 * time.Millisecond, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				source, empty := filled(t, c.rows, c.size)
				source.rate, source.roundTrip, source.isRelease = c.rate, c.roundTrip, c.isRelease

				began := time.Now()
				err := empty.copyFrom(t.Context(), source.Self())
				ratio := time.Since(began).Seconds() / (float64(c.rows*c.size) / float64(c.rate))
				t.Logf("%.2f times the link's time, with a queue of %s", ratio, source.longestQueue)
				if err != nil || empty.digests != source.digests {
					t.Fatalf("it has %d rows: %v", empty.size(), err)
				}
				if ratio > 1.6 || source.longestQueue > 2*time.Second {
					t.Error("the copy is too slow, or would silence the heartbeats")
				}
				if !c.isRelease && source.largest > pageSize+c.size+100 {
					t.Errorf("a page has %d bytes", source.largest)
				}
			})
		})
	}
}

func TestCopyThatFailsKeepsItsPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rows, size = 1000, 4000
		source, empty := filled(t, rows, size)
		source.failsAfter = rows * size / 2
		if err := empty.copyFrom(t.Context(), source.Self()); err == nil || empty.size() < rows/3 {
			t.Fatalf("the first attempt brings %d rows: %v", empty.size(), err)
		}

		source.failsAfter = 0
		if err := empty.copyFrom(t.Context(), source.Self()); err != nil || empty.size() != rows || source.sent > rows*size*11/10 {
			t.Errorf("both bring %d rows in %d bytes: %v", empty.size(), source.sent, err)
		}
	})
}

func TestCopiesFromTwoNodesShareTheWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rows, size = 2000, 4000
		source, empty := filled(t, rows, size)
		second := addLabNode(t, source.all, "second", nil)
		second.receive(source.Local(Selection{}))
		source.rate, second.rate = 1e6, 1e6

		var g run.Parallel
		g.Go(func() error { return empty.copyFrom(t.Context(), source.Self()) })
		g.Go(func() error { return empty.copyFrom(t.Context(), second.Self()) })
		err := g.Wait()
		if sent := source.sent + second.sent; err != nil || empty.size() != rows || sent > rows*size*16/10 {
			t.Errorf("%d rows in %d bytes: %v", empty.size(), sent, err)
		}
	})
}

func TestRefreshComesInPagesAndBringsOnlyItsSelection(t *testing.T) {
	const rows, size = 3000, 2000
	for _, c := range []struct {
		has       int // rows before
		isRelease bool
	}{{0, false}, {2000, false}, {0, true}, {2000, true}} {
		synctest.Test(t, func(t *testing.T) {
			source, own := filled(t, rows, size)
			source.isRelease = c.isRelease
			own.receive(source.Local(Selection{})[:c.has])

			wanted := Selection{Among: []string{"tenth"}}
			got, silent := own.Fetch(t.Context(), wanted)
			if len(got) != rows/10 || len(silent) > 0 {
				t.Errorf("%+v: %d rows, without %q", c, len(got), silent)
			}
			isBounded := source.largest < pageSize+2*size && source.sent < rows*size/8
			if !c.isRelease && !isBounded {
				t.Errorf("%+v: %d bytes, %d of them in one page", c, source.sent, source.largest)
			}
		})
	}
}

func TestRefreshThatLosesAPageNamesItsNode(t *testing.T) {
	for _, has := range []int{0, 200} {
		synctest.Test(t, func(t *testing.T) {
			source, own := filled(t, 1000, 2000)
			own.receive(source.Local(Selection{})[:has])
			source.failsAfter = pageSize
			if silent := own.Refresh(t.Context(), Selection{}); fmt.Sprint(silent) != "[source]" {
				t.Errorf("with %d rows before, it names %q", has, silent)
			}
		})
	}
}

func TestChangesTravelInPages(t *testing.T) {
	const rows, size = 300, 4000
	source, _ := filled(t, rows, size)
	_, other := filled(t, 0, 0)
	for args := range changesInPages(source.Local(Selection{})) {
		if _, err := other.Serve(t.Context(), args); err != nil || len(args) > pageSize+2*size {
			t.Errorf("a request of %d bytes: %v", len(args), err)
		}
	}
	if other.digests != source.digests {
		t.Errorf("%d rows have arrived", other.size())
	}
}

func TestExpiredRecordsLeaveTheIndex(t *testing.T) {
	n, _ := filled(t, 1, 1)
	n.receive([]Row[words]{{Key: "a", Deleted: true}, {Key: "b", Deleted: true}})
	n.Expire(time.Now())
	if n.HasDeleted() || len(n.buckets[bucketOf("a")]) > 0 || len(n.Having("tenth")) != 1 {
		t.Errorf("the index has %v", n.index)
	}
}
