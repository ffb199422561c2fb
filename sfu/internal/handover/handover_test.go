package handover

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/pion/dtls/v3/pkg/protocol"

	"github.com/fjord-media/fjord/sfu/internal/dtlsrecord"
)

// node is one process. It sends under the client's keys while it has a next index.
type node struct {
	sends, dead bool
	next        int
	records     *dtlsrecord.Layer
}

type move struct {
	from, to *node
	source   Source
	target   Target
	records  *dtlsrecord.Layer // of the target
	reported dtlsrecord.State
}

type delivery struct {
	move     *move
	toSource bool
	event    Event
	index    int // of Report
}

// world moves one client among three nodes, over a network that loses, repeats and reorders.
type world struct {
	random  *rand.Rand
	faults  bool
	nodes   []*node
	moves   []*move
	flight  []delivery
	used    map[int]bool
	reused  bool
	layers  []*dtlsrecord.Layer // of all sessions that ever were
	records map[string]bool     // epochs and sequence numbers
	arrived int
	// rash is a fault of the design: the target starts when it has waited too long for the report.
	rash bool
}

func (w *world) deliver(d delivery) {
	m := d.move
	post := func(toSource bool, events ...Event) {
		for _, e := range events {
			w.flight = append(w.flight, delivery{m, toSource, e, m.from.next})
		}
	}
	action := None
	switch {
	case d.toSource && !m.from.dead:
		action = m.source.Step(d.event)
	case !d.toSource && !m.to.dead:
		action = m.target.Step(d.event)
	}
	switch action {
	case RequestOffer:
		post(true, Offered)
	case SendSnapshot:
		post(false, Snapshot, Keys)
	case Adopt:
		post(true, Adopted)
	case Answer:
		post(false, Switched)
	case RequestRelease:
		post(true, Release)
	case StopAndReport:
		m.from.sends = false
		m.reported, _ = m.from.records.Stop()
		post(false, Report)
	case StartSending:
		m.to.sends, m.to.next = true, d.index
		if m.to.records = m.records; m.records.Start(m.reported) == nil {
			w.arrived++
		}
	case FallBack:
		post(false, Abort)
	case Discard:
		m.to.sends = m.to.sends || w.rash && d.event == Timeout
		post(true, Abort)
	}
}

func (w *world) step() {
	n := w.nodes[w.random.IntN(len(w.nodes))]
	switch dice := w.random.IntN(100); {
	case dice < 30:
		if n.sends && !n.dead {
			w.reused, w.used[n.next] = w.reused || w.used[n.next], true
			n.next++
		}
		// Timers may fire in any session: one that has moved, one that was abandoned, or one taken for dead.
		for _, l := range w.layers {
			if record := l.Seal(nil, protocol.ContentTypeApplicationData, nil); record != nil {
				number := string(record[3:11])
				w.reused, w.records[number] = w.reused || w.records[number], true
			}
		}
	case dice < 40:
		to := w.nodes[w.random.IntN(len(w.nodes))]
		if n.sends && to != n && !slices.ContainsFunc(w.moves, func(m *move) bool { return m.from == n && !m.source.Done() }) {
			records := &dtlsrecord.Layer{}
			w.moves, w.layers = append(w.moves, &move{from: n, to: to, records: records}), append(w.layers, records)
			w.flight = append(w.flight, delivery{move: w.moves[len(w.moves)-1], toSource: true, event: Prepared})
		}
	case dice < 97 || !w.faults:
		if len(w.flight) == 0 {
			return
		}
		i := w.random.IntN(len(w.flight))
		d := w.flight[i]
		if !w.faults || w.random.IntN(5) > 0 {
			w.flight = slices.Delete(w.flight, i, i+1)
		}
		if !w.faults || w.random.IntN(20) > 0 {
			w.deliver(d)
		}
	case dice < 99 && len(w.moves) > 0:
		// Also a client that sends to the target unasked.
		w.deliver(delivery{move: w.moves[len(w.moves)-1], toSource: w.random.IntN(2) == 0, event: []Event{Timeout, Switched, Offered}[w.random.IntN(3)]})
	case w.random.IntN(5) == 0:
		n.dead = true
	}
}

func simulate(seed uint64, faults, rash bool) *world {
	w := &world{random: rand.New(rand.NewPCG(seed, 0)), faults: faults, rash: rash, used: map[int]bool{}, nodes: []*node{{sends: true}, {}, {}}}
	for _, n := range w.nodes {
		n.records = &dtlsrecord.Layer{}
	}
	w.layers, w.records = []*dtlsrecord.Layer{w.nodes[0].records}, map[string]bool{}
	_ = w.layers[0].Start(dtlsrecord.State{})
	for range 600 {
		w.step()
	}
	return w
}

func TestNoIndexIsUsedTwice(t *testing.T) {
	arrived, caught := 0, 0
	for seed := range uint64(3000) {
		w := simulate(seed, true, false)
		if arrived += w.arrived; w.reused {
			t.Fatalf("seed %d: an index was used twice", seed)
		}
		if len(w.records) < len(w.used) {
			t.Fatalf("seed %d: a node could send media but no DTLS records", seed)
		}
		if simulate(seed, true, true).reused {
			caught++
		}
	}
	if arrived < 1000 || caught < 100 {
		t.Errorf("the simulation is too weak: %d moves succeeded, and it caught a rash target %d times", arrived, caught)
	}
}

func TestMovesSucceedWithoutFaults(t *testing.T) {
	for seed := range uint64(100) {
		if w := simulate(seed, false, false); w.reused || w.arrived == 0 || w.arrived < len(w.moves)-1 {
			t.Fatalf("seed %d: %d of %d moves succeeded", seed, w.arrived, len(w.moves))
		}
	}
}
