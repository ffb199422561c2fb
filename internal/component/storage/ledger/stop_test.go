package ledger

import (
	"context"
	"testing"
	"testing/synctest"
)

// slowJoiner writes a file that lacks a part when finish is closed, and never completes its delivery.
type slowJoiner struct {
	Joiner
	finish    chan struct{}
	delivered chan Job
}

func (j slowJoiner) Join(context.Context, Job) (Result, error) {
	<-j.finish
	return Result{Size: 1, Lacking: true}, nil
}

func (j slowJoiner) Deliver(job Job) { j.delivered <- job }

// beginSlowJoin returns the node that joins.
func beginSlowJoin(t *testing.T) (*node, slowJoiner) {
	d := newDisks(t)
	a, j := d.nodes[0], slowJoiner{finish: make(chan struct{}), delivered: make(chan Job, 1)}
	j.Joiner = a.joiner
	a.options.Joiner = j
	d.record(a, false)
	d.pass(0)
	return a, j
}

func TestDeliveryKnowsThatTheFileLacksAPart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, j := beginSlowJoin(t)
		close(j.finish)
		if job := <-j.delivered; !job.Lacking {
			t.Errorf("%+v", job)
		}
	})
}

func TestStopNamesAFileThatIsBeingDelivered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, j := beginSlowJoin(t)
		expect := func(when string, delivering bool) {
			t.Helper()
			if list := a.Stop(); len(list) != 1 || list[0].Delivering != delivering {
				t.Errorf("%s: %+v", when, list)
			}
		}
		expect("during the join", true)
		close(j.finish)
		synctest.Wait()
		a.open++
		expect("during the upload", true)
		a.open--
		expect("without an upload", false)
	})
}

func TestStopNamesAPartThatIsStillUploading(t *testing.T) {
	w := newWorld(t)
	a := w.nodes[0]
	a.begin(true)
	a.Expect("r", "c", w.saved, "order")
	if list := a.Stop(); len(list) != 1 || !list[0].Latest || list[0].Delivering {
		t.Errorf("%+v", list)
	}
}

// In a rolling replacement, the node that has taken a copy stops next.
func TestStopNamesTheCopyOfAnotherNodesPart(t *testing.T) {
	for _, stored := range []bool{false, true} {
		c := newWorld(t).nodes[2]
		c.options.Stored = func(_, part string) bool { return stored && part == "part_0" }
		c.Note("r", "c", []Part{{Name: "part_0", Node: "a", Location: "at/part_0", Composed: true}, {Name: "part_1", Node: "b"}})
		if list := c.Stop(); (len(list) == 1) != stored || stored && list[0].Latest {
			t.Errorf("stored: %t; %+v", stored, list)
		}
	}
}

func TestNodesLearnTheKeyOfAnUnfinishedFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisks(t)
		a, b := d.nodes[0], d.nodes[1]
		d.record(a, true)
		d.pass(0)
		a.NoteKey("r", "c", "key_1")
		d.pass(0)
		if got := b.entries["c"].Key; got != "key_1" {
			t.Errorf("after a preliminary file, the key is %q", got)
		}

		a.down = true
		d.record(b, false)
		d.pass(continueWait)
		if got := b.entries["c"].Key; got != "key" {
			t.Errorf("after a partial file, the key is %q", got)
		}
	})
}
