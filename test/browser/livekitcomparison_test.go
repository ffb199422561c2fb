//go:build e2e

package browser

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/seed"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// lkSlots limits how many seeds run at a time.
var lkSlots = make(chan struct{}, 4)

const (
	// Nothing says when livekit-server has finished a step. Its facts count when they have not changed
	// for lkQuiet, or for lkLongQuiet while a participant waits or the numbers of participants are due.
	lkQuiet, lkLongQuiet = 2 * time.Second, 7 * time.Second
)

// Participants and a backend observe the same on Fjord, with one node and with three, as on livekit-server
// 1.13.5, except for testdata/livekit/differences.txt. A seed without a record in that folder runs on the real server first.
func TestLiveKitComparison(t *testing.T) {
	seeds, listed := seed.List(t, len(lkCompared), 100), readLkDifferences(t)
	records := lkReferenceRecords(t, seeds)
	compare := func(m *lkRun, seed uint64) {
		if records[seed] == nil {
			m.t.Fatal("the run on livekit-server has failed")
		}
		m.compare(lkStepsOf(seed), records[seed], listed)
	}
	// The layouts share the slots, so that no slot is idle while the longest seed of one layout ends.
	var layouts sync.WaitGroup
	for _, nodes := range []int{1, 3} {
		layouts.Go(func() {
			t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) { forEachLkSeed(t, lkSetup{nodes: nodes}, seeds, compare) })
		})
	}
	layouts.Wait()
}

// lkReferenceRecords adds new records to FJORD_LIVEKIT_RECORDS if that is set, and then reads only that folder.
func lkReferenceRecords(t *testing.T, seeds []uint64) map[uint64]lkRecord {
	kept := os.Getenv("FJORD_LIVEKIT_RECORDS")
	path := func(seed uint64) string {
		return filepath.Join(cmp.Or(kept, "testdata/livekit"), fmt.Sprintf("seed-%d.txt", seed))
	}
	records, missing := map[uint64]lkRecord{}, []uint64{}
	for _, seed := range seeds {
		text, err := os.ReadFile(path(seed))
		if err != nil {
			missing = append(missing, seed)
			continue
		}
		steps := lkStepsOf(seed)
		if records[seed] = parseLkRecord(string(text)); len(records[seed]) > len(steps) || records[seed].format(steps) != string(text) {
			t.Fatalf("%s has other steps than its seed: record it again, as docs/develop/testing.md says", path(seed))
		}
	}
	if len(missing) == 0 {
		return records
	}
	var mu sync.Mutex
	t.Run("livekit-server", func(t *testing.T) {
		forEachLkSeed(t, lkSetup{server: testkit.NeedInstalled(t, "peers/livekit-server")}, missing, func(m *lkRun, seed uint64) {
			steps := lkStepsOf(seed)
			record := m.record(steps)
			mu.Lock()
			defer mu.Unlock()
			if records[seed] = record; kept == "" {
				return
			}
			if err := os.WriteFile(path(seed), []byte(record.format(steps)), 0o600); err != nil {
				m.t.Fatal(err)
			}
		})
	})
	return records
}

// forEachLkSeed gives each seed a room on the same servers, at 60 ms of RTT and 1 % loss.
func forEachLkSeed(t *testing.T, setup lkSetup, seeds []uint64, run func(*lkRun, uint64)) {
	setup.path = netem.Shape{Delay: 30, Loss: 1}
	lab, backend := startLiveKitBackend(t, setup)
	lab.runtime("node") // before the runs share the lab
	backend.call("use", map[string]any{"url": "http://" + spanlab.Balancer}, nil)
	var running sync.WaitGroup
	for _, seed := range seeds {
		lkSlots <- struct{}{}
		running.Go(func() {
			defer func() { <-lkSlots }()
			t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { run(newLkRun(t, backend, fmt.Sprint("seed-", seed)), seed) })
		})
	}
	running.Wait()
}

func (m *lkRun) record(steps []lkStep) (r lkRecord) {
	for _, step := range steps {
		m.t.Log(step.text)
		step.do(m)
		var last lkFacts
		var changed time.Time
		testkit.Within(m.t, time.Minute, "the facts no longer change", func() bool {
			time.Sleep(400 * time.Millisecond)
			facts, waiting := m.observe(step.counts)
			if !maps.Equal(facts, last) {
				last, changed = facts, time.Now()
			}
			return time.Since(changed) > lkLongQuiet || time.Since(changed) > lkQuiet && !waiting && !step.counts
		})
		if last.lostSession() {
			m.t.Logf("the record ends here, because a participant has lost its session on livekit-server:\n%s", lkRecord{last}.format([]lkStep{step}))
			break
		}
		m.endStep(last)
		r = append(r, last)
	}
	return r
}

func (m *lkRun) compare(steps []lkStep, reference lkRecord, listed []lkDifference) {
	for i, step := range steps[:len(reference)] {
		m.t.Log(step.text)
		step.do(m)
		var facts lkFacts
		var unlisted []string
		if _, same := wait.PollFor(wait.Timeout, 200*time.Millisecond, func() bool {
			facts, _ = m.observe(step.counts)
			unlisted = facts.unlisted(reference[i], listed)
			return len(unlisted) == 0
		}); !same {
			m.t.Fatalf("after step %d, %q (fact | livekit-server | Fjord):\n%s", i+1, step.text, strings.Join(unlisted, "\n"))
		}
		m.endStep(facts)
	}
}
