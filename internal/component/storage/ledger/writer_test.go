package ledger

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/testkit/simnet"
)

const syncTime = 30 * time.Millisecond

func TestRecordingsShareTheirWaitForTheDisk(t *testing.T) {
	const recordings = 250
	synctest.Test(t, func(t *testing.T) {
		n := newWorld(t).nodes[0]
		simnet.SlowSyncs(t, n.root, func() time.Duration { return syncTime })

		began := time.Now()
		var all sync.WaitGroup
		for i := range recordings {
			all.Go(func() {
				id := fmt.Sprint("c", i)
				n.Expect("r", id, []Part{n.NewPart("part_0")}, "order")
				if _, err := os.Stat(n.file(id)); err != nil {
					t.Error(err)
				}
			})
		}

		synctest.Wait()
		n.Note("r", "other", []Part{n.NewPart("part_1"), n.NewPart("part_2")})
		if !n.AwaitsJoin("r", "part_0") || time.Since(began) > 0 {
			t.Errorf("a running recording has waited %v", time.Since(began))
		}

		all.Wait()
		if took := time.Since(began); took > 12*syncTime {
			t.Errorf("%d recordings are stored after %v", recordings, took)
		}
	})
}

// orderedJoiner checks the disk when a composed file is deleted.
type orderedJoiner struct {
	joiner
	check func(step string)
}

func (j orderedJoiner) Release(room, part string) {
	j.check("release")
	j.joiner.Release(room, part)
}

func TestNotificationPrecedesItsEntryAndTheRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisks(t)
		a, b := d.nodes[0], d.nodes[1]
		simnet.SlowSyncs(t, a.root, func() time.Duration { return syncTime })

		var steps []string
		check := func(step string) {
			text, _ := os.ReadFile(a.file("c"))
			steps = append(steps, fmt.Sprint(step, " ", strings.Contains(string(text), `"reported":true`)))
		}
		a.options.Joiner = orderedJoiner{joiner{d, a}, check}
		a.options.Report = func(store.Outcome) { time.Sleep(time.Second); check("report") }

		d.record(b, true)
		d.record(a, false)
		a.sync()
		time.Sleep(time.Second / 2)
		b.sync() // it learns of the end only when that is stored
		check("told")

		want := []string{"report false", "release true", "told true"}
		if !slices.Equal(slices.Compact(steps), want) || len(d.composed) > 0 {
			t.Errorf("got %q, want %q; on disk: %v", steps, want, d.composed)
		}
	})
}

func TestFileKeepsItsSecretsWhileNoKeySeals(t *testing.T) {
	n := newWorld(t).nodes[0]
	n.Expect("r", "c", []Part{n.NewPart("part_0")}, "order")
	before, _ := os.ReadFile(n.file("c"))

	n.keyFault = os.ErrPermission
	n.Expect("r", "c", []Part{n.NewPart("part_1")}, "order")
	if after, _ := os.ReadFile(n.file("c")); len(before) == 0 || string(after) != string(before) {
		t.Errorf("the file had %s, and has %s", before, after)
	}
}
