package ledger

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// Request is the name of the request that Serve handles.
const Request = "recordings_parts"

const (
	period = 2 * time.Second
	// continueWait is how long a recording may be without a run, or a part without its node,
	// before the backend is notified.
	continueWait = 20 * time.Second
	// missingWait is how long the final notification waits for a node.
	missingWait = time.Hour
	maxBatch    = 100 // manifests in one request
)

type response struct {
	Manifests []Manifest `json:"manifests"`
	Busy      []string   `json:"busy"` // components of which the node writes or uploads a part
}

func (l *Ledger) busy() (components []string) {
	for _, s := range l.options.Uploads.Status() {
		components = append(components, s.Component)
	}
	return components
}

// Serve merges the manifests of another node, and responds with the results.
func (l *Ledger) Serve(_ context.Context, request []byte) ([]byte, error) {
	var manifests []Manifest
	if err := json.Unmarshal(request, &manifests); err != nil {
		return nil, err
	}
	busy := l.busy() // first: a part that is not busy has its outcome in the manifest
	return json.Marshal(response{Manifests: l.receive(manifests), Busy: busy})
}

func (l *Ledger) receive(manifests []Manifest) (merged []Manifest) {
	defer l.Flush()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range manifests[:min(len(manifests), maxBatch)] {
		if !validID(m.Component) || len(m.Parts) == 0 {
			l.options.Logger.Warn("Ignoring an invalid list of a recording's parts from another node")
			continue
		}
		_ = run.Item("recording", m.Component, func() {
			e, changed := l.learn(m)
			if merged = append(merged, e.Manifest); changed {
				l.write(e)
				run.Wake(l.wake)
			}
		})
	}
	return merged
}

// Run calls Sync periodically and after each change, until ctx is done.
func (l *Ledger) Run(ctx context.Context, others nodes.Cluster) error {
	defer l.close()
	joins := run.NewGroup(ctx, "meeting files", l.options.Logger)
	defer func() { _ = joins.StopAndWait(context.WithoutCancel(ctx)) }()
	l.mu.Lock()
	l.joins = joins
	l.mu.Unlock()
	for {
		l.Sync(ctx, others, time.Now())
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(run.UntilAligned(period)):
		case <-l.wake:
		}
	}
}

// Sync exchanges the manifests that need it, and sends the notifications that are due.
func (l *Ledger) Sync(ctx context.Context, others nodes.Cluster, now time.Time) {
	l.noteSilence(others)
	if l.exchange(ctx, others, now) {
		l.exchange(ctx, others, now) // the others learn of the notification, also if this node stops now
	}
	l.expire(now)
}

func (l *Ledger) exchange(ctx context.Context, others nodes.Cluster, now time.Time) (notified bool) {
	due, revisions := l.dueManifests()
	for batch := range slices.Chunk(due, maxBatch) {
		request, _ := json.Marshal(batch) // strings and booleans
		replies := nodes.Replies(ctx, others, Request, request)
		busy, complete := l.busy(), true // complete: every node that has a ledger has responded
		for _, reply := range replies {
			var r response
			err := cmp.Or(reply.Err, json.Unmarshal(reply.Body, &r))
			complete = complete && (err == nil || errors.Is(err, nodes.ErrUnsupported))
			busy = append(busy, r.Busy...)
			l.receive(r.Manifests)
		}
		notified = l.decideBatch(batch, revisions, busy, complete, now) || notified
	}
	return notified
}

// dueManifests returns the manifests to send, and their revisions by component.
func (l *Ledger) dueManifests() (due []Manifest, revisions map[string]int) {
	defer l.Flush()
	l.mu.Lock()
	defer l.mu.Unlock()
	revisions = map[string]int{}
	for id, e := range l.index.active() {
		isDue := e.sent < e.revision || (len(e.Own) > 0 && !e.closed()) || e.holds()
		if isDue && !e.withheld {
			due, revisions[id] = append(due, e.Manifest), e.revision
		}
	}
	return due, revisions
}

// decideBatch applies the responses to the entries that have not changed since the request.
func (l *Ledger) decideBatch(batch []Manifest, revisions map[string]int, busy []string, complete bool, now time.Time) (notified bool) {
	defer l.Flush()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range batch {
		if e := l.entries[m.Component]; e != nil && e.revision == revisions[m.Component] {
			if complete {
				e.sent = e.revision
			}
			notified = l.decideOwned(e, slices.Contains(busy, m.Component), complete, now) || notified
		}
	}
	return notified
}

// decideOwned is decide, but a panic fails only this recording, which then waits. l.mu is held.
func (l *Ledger) decideOwned(e *entry, busy, complete bool, now time.Time) (notified bool) {
	if now.Before(e.retryAt) {
		return false
	}

	err := run.Item("recording", e.Component, func() { notified = l.decide(e, busy, complete, now) })
	if err != nil {
		e.retryAt = now.Add(joinRetry)
	}

	return notified
}

// decide notifies if that is this node's duty and is due. l.mu is held.
func (l *Ledger) decide(e *entry, busy, complete bool, now time.Time) bool {
	if busy || e.idleSince.IsZero() {
		e.idleSince = now
	}
	l.releaseHeld(e, complete, now.Sub(e.idleSince))
	if !e.notifies() {
		return false
	}
	o, idle := e.outcome(), now.Sub(e.idleSince)
	final := e.Last != "" && e.settled() || idle >= missingWait
	switch {
	case !final && (idle < continueWait || e.Last == "" && !complete): // a node that does not respond may run it
		return false
	case e.Meeting != nil:
		if !busy {
			l.startJoin(e, idle, now)
		}
		return false
	case final, e.settled():
	case e.Warned:
		return false
	default:
		o.Retrying = true
	}
	l.notify(e, o)
	return true
}

// notifies reports whether a notification is outstanding, and is this node's duty.
func (e *entry) notifies() bool {
	return !e.closed() && slices.Contains(e.Own, e.finalPart())
}

// notify sends the final notification, or with o.Retrying the one warning. l.mu is held.
func (l *Ledger) notify(e *entry, o store.Outcome) {
	if o.Retrying {
		e.Warned = true
	} else {
		e.Reported, e.Abandoned, e.Covered = e.Last != "", e.Newest(), e.offers()
	}
	if o.Webhook = e.webhook; o.Err != nil {
		l.options.Logger.Warn("A recording is incomplete", "room_id", e.Room, "component_id", e.Component, "reason", o.Err)
	}
	l.report(o)
	l.publish(e)
}
