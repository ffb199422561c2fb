package ledger

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// disks has the composed files of a world, and what was delivered.
type disks struct {
	*world
	t         *testing.T
	composed  map[string]*node
	written   []string
	delivered []string
	full      bool
	jobs      []Job // of Deliver
	further   []File
	deliverer *node
	damaged   string // a part
	// pending has the outcomes of deliveries while the bucket hangs.
	hangs   bool
	pending []func()
}

// joiner is that of one node.
type joiner struct {
	*disks
	node *node
}

func (j joiner) Join(_ context.Context, job Job) (r Result, err error) {
	for _, p := range job.Parts {
		if slices.Contains(job.Joined, p.Name) || p.Name == j.damaged {
			continue
		}
		if at := j.composed[p.Name]; at == nil {
			j.t.Errorf("%s was deleted before it was joined", p.Name)
		} else if at != j.node && !j.node.reaches(at) {
			r.Absent, r.Faults = true, "lacks "+p.Name
		} else {
			r.Joined = append(r.Joined, p.Name)
		}
	}
	if j.full {
		return r, errors.New("no space")
	}
	if job.Order != "order" {
		j.t.Errorf("the order is %q", job.Order)
	}
	if job.Partial || !r.Absent {
		r.Size, r.Further, j.written = 1, slices.Clone(j.further), r.Joined
	}
	return r, nil
}

func (j joiner) Deliver(job Job) {
	j.delivered, j.jobs, j.deliverer = j.written, append(j.jobs, job), j.node
	for _, f := range append([]File{{Name: "file"}}, job.Further...) {
		settle := func() {
			j.node.Settle(store.Outcome{Room: "r", Component: "c", Kind: MeetingKind, Location: f.Name, File: f.Name, Key: "key"})
		}
		if !j.hangs {
			settle()
			continue
		}
		j.node.open++
		j.pending = append(j.pending, func() { settle(); j.node.open-- })
	}
}

func (j joiner) Release(_, part string) {
	if j.composed[part] == j.node {
		delete(j.composed, part)
	}
}

func (joiner) Notified(string, Result, store.Outcome) {}

func newDisks(t *testing.T) *disks {
	d := &disks{world: newWorld(t), t: t, composed: map[string]*node{}}
	for _, n := range d.nodes {
		d.start(n)
	}
	return d
}

func (d *disks) start(n *node) {
	n.joiner = joiner{d, n}
	n.restart()
	n.joins = run.NewGroup(d.t.Context(), "joins", nil)
}

func (d *disks) record(n *node, continued bool) {
	end := n.begin(continued)
	n.Expect("r", "c", d.saved, "order")
	d.composed[d.saved[len(d.saved)-1].Name] = n
	end()
}

// pass lets each join end before the next node acts.
func (d *disks) pass(step time.Duration) {
	for _, step := range []time.Duration{0, step, 0, 0} {
		time.Sleep(step)
		d.now = time.Now()
		for _, n := range d.nodes {
			n.sync()
			synctest.Wait()
		}
	}
}

func TestMeetingFileWaitsForANode(t *testing.T) {
	for _, returns := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			d := newDisks(t)
			a, b := d.nodes[0], d.nodes[1]
			d.record(a, true)
			d.pass(0)
			a.down = true
			d.record(b, false)
			d.pass(continueWait - time.Second)
			d.expect(t, "")
			d.pass(time.Second)
			if d.expect(t, "retrying"); !slices.Equal(d.delivered, []string{"part_1"}) || len(d.composed) != 2 || !b.AwaitsJoin("r", "part_1") || b.Joining() != 0 {
				t.Fatalf("delivered %q, on disk %v", d.delivered, d.composed)
			}
			if returns {
				d.start(a)
				d.pass(period)
				d.expect(t, "retrying, file of 2 to hook")
			} else {
				d.pass(missingWait)
				d.expect(t, "retrying, failed")
				d.start(a)
				d.pass(period)
				d.expect(t, "retrying, failed, file of 2 to hook")
			}
			// A node that returns after the final file delivers its part as a further one.
			if (len(d.delivered) == 2) != returns || d.delivered[0] != "part_0" || len(d.composed) > 0 || a.AwaitsJoin("r", "part_0") {
				t.Errorf("delivered %q, on disk %v", d.delivered, d.composed)
			}
		})
	}
}

// However long a stop takes, it does not end a recording that the next start may continue.
func TestStopEndsNoRecording(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisks(t)
		a, b := d.nodes[0], d.nodes[1]
		d.record(a, true)
		d.record(b, true)
		d.pass(0)
		if list := a.Stop(); len(list) != 1 || list[0].Latest {
			t.Errorf("the node of the first part has %+v", list)
		}
		if list := b.Stop(); len(list) != 1 || !list[0].Latest || list[0].Delivering || list[0].Order != "order" {
			t.Errorf("the node of the last part has %+v", list)
		}
		d.pass(2 * continueWait)
		d.expect(t, "")
		d.start(b)
		d.record(b, false)
		d.pass(period)
		d.expect(t, "file of 3 to hook")
		if list := b.Stop(); len(list) > 0 {
			t.Errorf("after the end, the node has %+v", list)
		}
	})
}

// The wait for a next run begins at the end of a part, and a node that stops does not end it.
func TestLongPartMayContinue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisks(t)
		a := d.nodes[0]
		end := a.begin(true)
		a.Expect("r", "c", d.saved, "order")
		d.composed["part_0"] = a
		d.pass(time.Hour)
		end()
		d.pass(continueWait - time.Second)
		d.expect(t, "")
		a.BeginStop()
		d.pass(continueWait)
		d.expect(t, "")
	})
}

// Nodes stop and restart, and disks are full, at any moment after the first part.
func TestOneWholeMeetingFile(t *testing.T) {
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d, random := newDisks(t), rand.New(rand.NewPCG(seed, 1))
				count := 1 + random.IntN(4)
				for step := range count + 6 {
					n := d.nodes[random.IntN(len(d.nodes))]
					if n.down || random.IntN(2) == 0 {
						d.start(n)
					}
					if step < count {
						d.record(n, step < count-1)
					}
					d.full, d.nodes[random.IntN(len(d.nodes))].down = random.IntN(4) == 0, random.IntN(2) == 0
					if step < count-1 {
						d.pass(time.Second)
					} else {
						d.pass(time.Duration(random.IntN(40)) * time.Second)
					}
				}
				for _, n := range d.nodes {
					d.start(n)
				}
				d.full = false
				d.pass(time.Minute)
				d.outcomes = slices.DeleteFunc(d.outcomes, func(o store.Outcome) bool { return o.Retrying })
				if len(d.outcomes) != 1 || d.outcomes[0].Err != nil || len(d.delivered) != count || len(d.composed) > 0 {
					t.Errorf("%d parts: outcomes %+v, delivered %q, on disk %v", count, d.outcomes, d.delivered, d.composed)
				}
			})
		})
	}
}
