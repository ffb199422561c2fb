package ledger

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/store"
)

func TestPanicOverOneRecordingSparesTheOthers(t *testing.T) {
	w := newWorld(t)
	n := w.nodes[0]
	report := n.options.Report
	panics := 0
	n.options.Report = func(o store.Outcome) {
		if o.Component == "bad" {
			panics++
			panic("bug")
		}
		report(o)
	}

	n.Settle(store.Outcome{Room: "r", Component: "bad", Kind: kind, Part: "part_0", Continued: true})
	n.begin(true)()
	n.begin(false)()
	w.pass(missingWait)
	w.pass(time.Second)

	w.expect(t, "at/part_0 of 2 to hook")
	if panics != 1 {
		t.Errorf("%d panics, want 1", panics)
	}

	n.restart()
	w.pass(missingWait)
	if len(w.outcomes) != 2 || w.outcomes[1].Component != "bad" {
		t.Errorf("the next run has not reported the failed recording: %+v", w.outcomes)
	}
}

type panickingUnseal struct{ *node }

func (panickingUnseal) Unseal([]byte) (string, error) { panic("bug") }

func TestPanicOverStoredRecordingKeepsItsFile(t *testing.T) {
	w := newWorld(t)
	n := w.nodes[0]
	n.begin(true)()
	n.begin(false)()

	options := n.options
	options.Uploads = panickingUnseal{n}
	n.close()
	n.Ledger = &Ledger{}
	n.Open(options)
	w.pass(missingWait)
	w.expect(t, "")

	n.restart()
	w.pass(missingWait)
	w.expect(t, "at/part_0 of 2 to hook")
}
