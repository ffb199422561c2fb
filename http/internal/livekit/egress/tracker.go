// Package egress serves LiveKit's Egress service. An egress is a component recording, rtmp or hls
// for each of its outputs, and a record that every node has.
//
// Each component carries its egress's first record as an option. The node that runs it can therefore
// update the record and send the webhooks without any other node, also after a move or a restart.
package egress

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/http/internal/livekit/hooks"
	"github.com/fjord-media/fjord/internal/base/addressrule"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const (
	sweepPeriod = 10 * time.Second
	// reportWait is how long a component may be absent from its room before it counts as lost. It
	// covers the time to add it.
	reportWait = 15 * time.Second
)

// Options configure a Tracker.
type Options struct {
	Records sharedrecord.Options
	URL     func(room.ID) string  // where the webhooks of a room go; "": nowhere
	Allow   addressrule.Rule      // FJ_WEBHOOK_ALLOW
	Append  func(eventlog.Record) // queues a webhook, and must not block
	Uploads *store.Uploads        // knows the node's own bucket; nil: there is none
}

// Tracker keeps the records of egresses, and sends their webhooks.
type Tracker struct {
	options  Options
	records  *sharedrecord.Set[record]
	policies *policies
	starting reservations
	failed   atomic.Int64
	changed  chan struct{}
	telling  sync.Mutex // keeps webhooks in the order of their stages

	// traceless has since when a lost output has had nothing to deliver, by its component. Only sweep uses it.
	traceless map[string]time.Time
}

// tag is the text of component.EgressOption.
type tag struct {
	Record record `json:"record"`
	Output string `json:"output"`
}

// Open reads the stored records.
func Open(o Options) (*Tracker, error) {
	records, err := sharedrecord.Open[record]("egress", o.Records)
	policies, failure := openPolicies(o.Records)
	if o.URL == nil {
		o.URL = func(room.ID) string { return "" }
	}
	o.Uploads = cmp.Or(o.Uploads, &store.Uploads{})

	t := &Tracker{options: o, records: records, policies: policies, changed: make(chan struct{}, 1)}
	o.Records.Registry.Handle(holdersRequest, t.serveHolders)
	return t, cmp.Or(err, failure)
}

// Report is a component.Reporter.
func (t *Tracker) Report(p component.Progress) {
	var given tag
	if err := json.Unmarshal([]byte(p.Egress), &given); err != nil || given.Record.Outputs[given.Output].Stage == 0 {
		t.options.Records.Logger.Warn("A component has an invalid option egress, so no egress reports it", "component_id", p.Component)
		return
	}
	now := time.Now()
	o := output{
		Component: component.IDOf(p.Component), Idle: p.Idle, Node: t.options.Records.Nodes.Self().Node, Stage: p.Stage, Updated: now.UnixNano(), Error: textOf(p.Err), NoMedia: p.NoMedia,
		Location: p.Location, Size: p.Size, Duration: int64(p.Duration), Problem: p.Problem, Lasting: p.Lasting, Destinations: p.Destinations,
		LiveLocation: p.LiveLocation, Segments: p.Segments, Files: p.Files, Term: p.Term, Reporter: p.Term, Cause: cmp.Or(p.Cause, component.CauseOf(p.Err)),
	}
	if p.Stage == 0 { // every other field loses in a merge
		o = given.Record.Outputs[given.Output]
		o.Files, o.Term = p.Files, p.Term
	}
	for _, fault := range p.Faults {
		o.Faults = append(o.Faults, textOf(fault))
	}
	if p.Stage == component.Active || p.Segments > 0 { // segments may end before their first playlist
		// An encoder begins a few milliseconds before its input, which may be before the request.
		o.Began = max(cmp.Or(p.Began, o.Updated), min(given.Record.Outputs[given.Output].Updated, o.Updated))
	}
	if p.Stage > component.Active {
		o.Left = o.Updated
	}
	t.tell(given.change(t.known(given), p, o), now)
	if p.Stage >= component.Ending && given.Record.Subject != "" {
		t.policies.revisit(given.Record.Room, false) // its participant may have returned just now
	}
}

// known is this node's record of a component's egress.
func (t *Tracker) known(given tag) record {
	if found := t.records.Local(sharedrecord.Selection{ID: given.Record.Egress}); len(found) > 0 {
		return found[0]
	}
	return given.Record
}

func textOf(err error) string {
	if err == nil {
		return ""
	}
	return strings.ToValidUTF8(strings.ReplaceAll(err.Error(), "\n", "; "), "?") // protobuf refuses other text
}

// tell stores a change, and sends the webhook of a new stage or of an alert. Its id is the same on every node.
func (t *Tracker) tell(change record, now time.Time) {
	t.telling.Lock()
	defer t.telling.Unlock()
	before := t.records.Local(sharedrecord.Selection{ID: change.Egress})
	r := t.records.Put(change)
	if r.Told == 0 {
		first := r
		first.Stopped, first.Outputs = 0, map[string]output{}
		for kind, o := range r.Outputs {
			first.Outputs[kind] = output{Stage: component.Starting, Updated: o.Updated}
		}
		t.send(first, "egress_started", 0, now)
	}
	switch stage := r.stage(now); {
	case stage <= max(r.Told, component.Starting):
		if r.Told != component.Ended && len(before) > 0 && r.alerts(before[0]) {
			t.send(r, "egress_updated", r.updated(now), now)
		} else if r.Told == component.Ended && len(before) > 0 && r.countFurther() > before[0].countFurther() {
			t.send(r, "egress_updated", int64(r.countFurther()), now)
		}
	case stage == component.Ended:
		t.send(r, "egress_ended", 0, now)
	default:
		t.send(r, "egress_updated", 0, now)
	}
	r.Told = r.stage(now)
	t.records.Put(r)
	run.Wake(t.changed)
}

func (t *Tracker) send(r record, event string, revision int64, now time.Time) {
	info := r.describe(now)
	if event == "egress_ended" && info.Status == lkpb.EgressStatus_EGRESS_FAILED {
		t.failed.Add(1)
	}
	if url := t.options.URL(r.Room); url != "" {
		t.options.Append(hooks.OfEgress(r.Room, event, info, revision, url, now))
	}
	for _, h := range r.Hooks {
		if slices.Contains(h.Include, event) || len(h.Include) == 0 && !slices.Contains(h.Exclude, event) {
			t.options.Append(hooks.OfEgress(r.Room, event, info, revision, hooks.OwnURL(h.URL, h.Key), now))
		}
	}
}

// Failed counts the egresses whose failure this node has reported.
func (t *Tracker) Failed() int64 { return t.failed.Load() }

// Run passes changes to the other nodes and looks for lost components, until ctx is done.
func (t *Tracker) Run(ctx context.Context, rooms room.Operations) error {
	tick := time.NewTicker(sweepPeriod)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-t.changed:
		case <-tick.C:
			t.sweep(ctx, rooms)
		}
		t.Flush(ctx)
	}
}

// Flush passes this node's changes to the other nodes.
func (t *Tracker) Flush(ctx context.Context) { t.records.Send(ctx) }

// sweep ends the egresses whose components have vanished with their nodes, and removes the components
// that return after that. Only the node with the first name does so, so that webhooks are sent once.
func (t *Tracker) sweep(ctx context.Context, rooms room.Operations) {
	cluster, wasTraceless := t.options.Records.Nodes, t.traceless
	t.traceless = map[string]time.Time{}
	if slices.ContainsFunc(cluster.Others(), func(r nodes.Run) bool { return r.Node < cluster.Self().Node }) {
		return
	}
	for _, known := range t.records.Local(sharedrecord.WithTerms(termOpen)) {
		_ = run.Item("egress", known.Egress, func() {
			found, err := rooms.Get(room.WithAttendingPeers(ctx), known.Room)
			if err != nil && !errors.Is(err, room.ErrNotFound) {
				return
			}
			current, _ := t.records.Fetch(ctx, sharedrecord.Selection{ID: known.Egress})
			for _, r := range current {
				if r.outlives(found.Components) {
					t.removeReturned(ctx, rooms, r)
				} else {
					t.checkOutputs(r, found.Components, wasTraceless, time.Now())
				}
			}
		})
	}
}

// removeReturned sends the record first, so that the components' node does not repeat egress_ended.
func (t *Tracker) removeReturned(ctx context.Context, rooms room.Operations, r record) {
	t.records.Put(r)
	t.Flush(ctx)
	log := t.options.Records.Logger.With("room_id", r.Room, "egress_id", r.Egress)
	if err := remove(ctx, rooms, r); err != nil {
		log.WarnContext(ctx, "Cannot remove the components of an egress that has ended", "reason", err)
	} else {
		log.InfoContext(ctx, "Removed the components of an egress that has ended while their node was absent")
	}
}

// checkOutputs notes the outputs that have vanished or returned. If a room returns after its egress has failed,
// the egress runs for up to sweepPeriod more, and only the list shows its new result.
func (t *Tracker) checkOutputs(r record, components []room.Component, wasTraceless map[string]time.Time, now time.Time) {
	cluster := t.options.Records.Nodes
	for kind, o := range r.Outputs {
		runs := o.isAmong(components)
		hasNode := slices.ContainsFunc(append(cluster.Others(), cluster.Self()), func(n nodes.Run) bool { return n.Node == o.Node })
		if o.Stage >= component.Ending {
			runs = hasNode
		}

		// A node that crashes while it has no journal returns without anything to report.
		isTraceless := !runs && o.lost() && (o.Began == 0 || o.Idle) && hasNode && len(cluster.Silent()) == 0
		if isTraceless {
			t.traceless[o.Component] = cmp.Or(wasTraceless[o.Component], now)
		}

		switch {
		case isTraceless && now.Sub(t.traceless[o.Component]) >= lostStreamWait:
			o = r.at(kind, now)
			o.Stage, o.Updated = component.Ended, now.UnixNano()
			t.tell(r.with(kind, o), now)
		case runs && o.lost(): // its room or its node has returned
			o.Updated = now.UnixNano()
			t.records.Put(r.with(kind, o))
		case o.lost():
			t.tell(r, now)
		case !runs && o.Stage < component.Ended && now.Sub(time.Unix(0, max(o.Updated, r.Stopped))) > reportWait:
			o.Missing = now.UnixNano()
			t.records.Put(r.with(kind, o))
		}
	}
}
