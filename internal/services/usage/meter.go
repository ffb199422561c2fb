package usage

import (
	"cmp"
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

const (
	// writePeriod bounds what a crash loses.
	writePeriod = time.Minute
	// maxStep leaves time for a write that waits for other nodes, and for a client that was silent.
	maxStep = 5 * writePeriod
)

// Meter counts the usage of one node, and reads that of all.
type Meter struct {
	records     *sharedrecord.Set[record]
	connections func() []room.Presence
	run         string
	nodes       nodes.Cluster
	coverage    *coverage

	recounts rate.Sometimes // for other nodes, so that a backend which polls does not keep all disks busy
	counting sync.Mutex     // keeps an old list of connections from being counted after a newer one

	mu sync.Mutex
	// counted has the time up to which each connection is in own. One that has ended stays until
	// connections no longer lists it, so that no time counts twice.
	counted    map[string]time.Time
	recordings map[*recording]bool
	own        map[month]*record
	changed    map[month]bool
	totals     map[project.ID]Total
}

type month struct {
	project project.ID
	name    string
}

type recording struct {
	project project.ID
	counted time.Time
}

// Total is what a node has counted for a project since its start.
type Total struct{ Connected, Recorded time.Duration }

// Open reads the stored usage. connections lists those of this node that have not been passed to Ended.
func Open(o sharedrecord.Options, connections func() []room.Presence) (_ *Meter, err error) {
	m := &Meter{
		connections: connections, run: rand.Text()[:12], nodes: o.Nodes, counted: map[string]time.Time{},
		recordings: map[*recording]bool{}, own: map[month]*record{}, changed: map[month]bool{}, totals: map[project.ID]Total{},
	}
	m.recounts.Interval = time.Second
	m.coverage, err = openCoverage(o.Store)
	if err != nil {
		return nil, err
	}

	o.Bulky, o.BeforeCopy = true, m.beforeCopy
	o.Registry.Handle(coverageRequest, m.serveCoverage)
	m.records, err = sharedrecord.Open[record]("usage", o)
	return m, err
}

// Ended takes the report of a connection of this node. It does not block.
func (m *Meter) Ended(r room.PeerReport) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.countConnection(room.Presence{ID: r.Connection.ID, Room: r.ID, Since: r.Connection.JoinedAt, Until: *r.Connection.LeftAt})
}

// Record counts a recording of a room, until its result is called.
func (m *Meter) Record(id room.ID) (end func()) {
	r := &recording{project: project.Of(id), counted: time.Now()}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.recordings[r] = true

	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.countRecording(r)
		delete(m.recordings, r)
	}
}

// countConnection is called with m.mu held.
func (m *Meter) countConnection(c room.Presence) {
	from := cmp.Or(m.counted[c.ID], c.Since)
	if c.Until.After(from) {
		m.add(project.Of(c.Room), false, from, c.Until)
		m.counted[c.ID] = c.Until
	}
}

// countRecording is called with m.mu held.
func (m *Meter) countRecording(r *recording) {
	now := time.Now()
	m.add(r.project, true, r.counted, now)
	r.counted = now
}

// add splits a time at each midnight. m.mu is held.
func (m *Meter) add(p project.ID, isRecorded bool, from, until time.Time) {
	const day = 24 * time.Hour

	// This node has counted up to a minute ago, so a longer time is a step of its clock, or a pause of its process.
	if until.Sub(from) > maxStep {
		from = until.Add(-maxStep)
	}

	for from = from.UTC(); from.Before(until); from = from.Truncate(day).Add(day) {
		key, part := month{p, from.Format(monthLayout)}, min(until.Sub(from), from.Truncate(day).Add(day).Sub(from))
		if m.own[key] == nil {
			m.own[key] = &record{Project: p, Month: key.name, Run: m.run}
		}

		total := m.totals[p]
		days, sum := &m.own[key].Connected, &total.Connected
		if isRecorded {
			days, sum = &m.own[key].Recorded, &total.Recorded
		}
		*days = append(*days, make([]int64, max(0, from.Day()-len(*days)))...)
		(*days)[from.Day()-1] += part.Milliseconds()
		*sum += part
		m.totals[p], m.changed[key] = total, true
	}
}

// count brings the connections and recordings that last up to now.
func (m *Meter) count() {
	m.counting.Lock()
	defer m.counting.Unlock()

	lasting := m.connections()
	m.mu.Lock()
	defer m.mu.Unlock()

	listed := make(map[string]bool, len(lasting))
	for _, c := range lasting {
		m.countConnection(c)
		listed[c.ID] = true
	}
	maps.DeleteFunc(m.counted, func(id string, _ time.Time) bool { return !listed[id] })

	for r := range m.recordings {
		m.countRecording(r)
	}
}

// Write stores what has been counted, and sends it to the other nodes.
func (m *Meter) Write(ctx context.Context) {
	m.store()
	m.coverage.observe(m.nodes)
	m.coverage.save(m.nodes)
	m.records.Send(ctx)
}

func (m *Meter) store() {
	m.count()
	m.putChanged()
}

func (m *Meter) putChanged() {
	for _, r := range m.takeChanged() {
		m.records.Put(r)
	}
}

func (m *Meter) takeChanged() (changed []record) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for key := range m.changed {
		r := *m.own[key]
		r.Connected, r.Recorded = slices.Clone(r.Connected), slices.Clone(r.Recorded)
		changed = append(changed, r)
	}
	clear(m.changed)

	now := time.Now()
	maps.DeleteFunc(m.own, func(_ month, r *record) bool { return r.Expired(now) })
	return changed
}

// Run calls Write each minute, until ctx is done.
func (m *Meter) Run(ctx context.Context) error {
	for run.Sleep(ctx, run.UntilAligned(writePeriod)) {
		m.Write(ctx)
	}
	return nil
}

// WatchNodes notes for which times this node has the usage of the others, until ctx is done.
func (m *Meter) WatchNodes(ctx context.Context) error {
	for run.Sleep(ctx, run.UntilAligned(watchPeriod)) {
		if anyEnded := m.coverage.observe(m.nodes); anyEnded {
			m.coverage.save(m.nodes)
		}
	}
	return nil
}

// Totals are for metrics.
func (m *Meter) Totals() map[project.ID]Total {
	m.count()
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.totals)
}
