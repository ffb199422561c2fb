// Package roster remembers which nodes belong to a cluster, so that one that is down stays expected through the
// restarts of the others, and at nodes that join later.
//
// A node whose disk will return enters itself. It stays until the operator forgets or removes it, or another node
// takes its place. Any of these can be wrong, so a running node always corrects its own entry.
package roster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// Request names the one that Serve handles. Its argument and its response are the entries of a node.
const Request = "roster"

const (
	storedGroup, storedName = "roster", "members"

	reviewPeriod   = 5 * time.Second
	exchangePeriod = time.Minute
)

// Absentee is what this run of the node knows of another that is no Fjord node of the cluster at present.
type Absentee struct {
	Node  string
	Since time.Time

	Awaited  bool // discovery names it, or it was lost lately
	Met      bool // this run has found out what it is
	Fjord    bool // that was a Fjord node
	Ended    bool // it is known not to run
	Left     bool // it has shut down gracefully
	Stopped  bool // it has Left, and is reported as one that will return
	Delisted bool // DNS no longer lists it
	Removed  bool // it has left for good, or another kind of node has its name
}

// Options of Open.
type Options struct {
	Store     *statestore.Store
	Nodes     nodes.Cluster
	CatchUp   *nodes.CatchUp
	Ephemeral bool // the disk of this node will not return
	// Absent includes the Names that are not connected.
	Absent func() []Absentee
	// Excuse ends the reports about a node that another has replaced.
	Excuse func(name string)
	// Explored reports whether discovery has tried all its nodes.
	Explored func() bool
}

// Roster is one node's copy. nil is that of a node without distribution.
type Roster struct {
	options Options

	mu    sync.Mutex
	state state
}

// state is stored as JSON, in the format roster-1.
type state struct {
	// Self is the node that has written it. A disk may return under another name.
	Self string `json:"self"`
	// Informed says that this disk has met another Fjord node, or all that discovery names. Until then, it may have
	// replaced a lost one, and any of those may have data.
	Informed bool    `json:"informed,omitzero"`
	Entries  entries `json:"entries"`
}

// Open reads the stored roster, and enters this node.
func Open(o Options) (*Roster, error) {
	r, self := &Roster{options: o}, o.Nodes.Self().Node
	text, err := o.Store.Get(statestore.Shared, storedGroup, storedName)
	if err == nil && text != nil {
		err = json.Unmarshal(text, &r.state)
	}
	if err != nil {
		return nil, fmt.Errorf("read the expected nodes: %w", err)
	}

	o.CatchUp.Register(Request, r.exchange)
	former := r.state.Self
	r.change(func(s *state) { s.Self = self }) // it enters first, or it could later succeed a second node
	r.change(func(s *state) {
		if former != self && s.Entries.has(former) {
			s.Entries.end(former, self)
		}
	})
	return r, nil
}

// change stores what edit has changed. It reports whether this node's own entry had to be corrected.
func (r *Roster) change(edit func(*state)) (corrected bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := r.state
	next.Entries = entries{}
	maps.Copy(next.Entries, r.state.Entries)

	edit(&next)
	corrected = next.Entries.has(next.Self) == r.options.Ephemeral
	if corrected && r.options.Ephemeral {
		next.Entries.end(next.Self, "")
	} else if corrected {
		next.Entries.enter(next.Self)
	}
	next.Entries.prune()

	isSame := next.Self == r.state.Self && next.Informed == r.state.Informed && maps.Equal(next.Entries, r.state.Entries)
	if !isSame {
		r.state = next
		text, _ := json.Marshal(next) // plain data
		r.options.Store.Put(statestore.Shared, storedGroup, storedName, text)
	}
	return corrected
}

// read returns a state that is never changed.
func (r *Roster) read() state {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state
}

func (r *Roster) merge(theirs entries) {
	if r.change(func(s *state) { s.Entries.merge(theirs) }) {
		r.options.CatchUp.Repeat(Request)
	}
}

// Serve handles Request.
func (r *Roster) Serve(_ context.Context, args []byte) ([]byte, error) {
	var theirs entries
	if err := json.Unmarshal(args, &theirs); err != nil {
		return nil, err
	}

	r.merge(theirs)
	return json.Marshal(r.read().Entries)
}

// exchange is a nodes.Copy, which also gives the other node the entries of this one.
func (r *Roster) exchange(ctx context.Context, other nodes.Run) error {
	args, _ := json.Marshal(r.read().Entries) // plain data
	theirs, err := nodes.Call[entries](ctx, r.options.Nodes, other.Node, Request, args)
	if err != nil && !errors.Is(err, nodes.ErrUnsupported) {
		return err
	}

	r.merge(theirs)
	r.change(func(s *state) { s.Informed = true })
	return nil
}

// Names are the other nodes that have an entry, sorted.
func (r *Roster) Names() []string {
	if r == nil {
		return nil
	}

	own := r.read()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(own.Entries)), func(name string) bool { return name == own.Self || !own.Entries.has(name) })
}

// Expected is nodes.Cluster.Expected.
func (r *Roster) Expected() (members []nodes.Member) {
	if r == nil {
		return nil
	}

	own, connected := r.read(), r.Names()
	for _, a := range r.options.Absent() {
		connected = slices.DeleteFunc(connected, func(name string) bool { return name == a.Node })
		if isExpected, isUnmet := own.expects(a); isExpected {
			members = append(members, nodes.Member{Node: a.Node, Ended: a.Ended, Unmet: isUnmet})
		}
	}

	for _, name := range connected {
		members = append(members, nodes.Member{Node: name})
	}
	return members
}

func (s state) expects(a Absentee) (isExpected, isUnmet bool) {
	e, hasEntry := s.Entries[a.Node]
	switch {
	case a.Removed:
		return false, false
	case hasEntry && !e.Gone:
		return true, false
	case !a.Awaited:
		return false, false
	case a.Met: // it has not entered itself, but may still run
		return a.Fjord && e.At < a.Since.UnixMilli(), false
	}
	return !hasEntry && !s.Informed, true
}

// Forget ends the entry of a node that is not connected, on all nodes.
func (r *Roster) Forget(name string) {
	if r == nil {
		return
	}

	r.change(func(s *state) { s.Entries.end(name, "") })
	r.options.CatchUp.Repeat(Request)
}

// Run ends the entries of removed and replaced nodes, and compares the entries with those of the other nodes.
func (r *Roster) Run(ctx context.Context) error {
	for exchanged := time.Now(); ; {
		if r.review() || time.Since(exchanged) >= exchangePeriod {
			r.options.CatchUp.Repeat(Request)
			exchanged = time.Now()
		}

		period := reviewPeriod
		if !r.read().Informed {
			period = time.Second
		}
		if !run.Sleep(ctx, run.UntilAligned(period)) {
			return nil
		}
	}
}

// review reports whether it has changed an entry.
func (r *Roster) review() bool {
	isExplored, absent, before := r.options.Explored(), r.options.Absent(), r.read()
	running := []string{before.Self}
	for _, other := range r.options.Nodes.Others() {
		running = append(running, other.Node)
	}
	slices.Sort(running) // all nodes choose the same successor

	hasMetAll := isExplored && !slices.ContainsFunc(absent, func(a Absentee) bool { return a.Awaited && !a.Met })
	r.change(func(s *state) {
		for _, a := range absent {
			s.Entries.review(a, running)
		}
		if hasMetAll && len(running) == 1 { // beside another Fjord node, only an exchange informs it
			s.Informed = true
		}
	})

	after := r.read()
	for _, a := range absent {
		e := after.Entries[a.Node]
		isReplaced := e.Successor != "" && e.At >= a.Since.UnixMilli()
		if isReplaced && (a.Awaited || a.Stopped) {
			r.options.Excuse(a.Node)
		}
	}
	return !maps.Equal(after.Entries, before.Entries)
}
