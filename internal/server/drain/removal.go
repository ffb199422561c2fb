package drain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/server/recordings"
	"github.com/fjord-media/fjord/internal/services/diskcopy"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

const (
	// copyRounds is how often a removal copies what is left: a copy may fail, or a file may be added.
	copyRounds = 3
	// eventsLimit is how long a removal waits for the other nodes to have the event log.
	eventsLimit = 2 * time.Minute
	// owedLimit outlasts the 20 s after which a recording that no node continues counts as ended.
	owedLimit = 30 * time.Second
	// maxListed bounds the lists in a response.
	maxListed = 10_000
)

// removal is one attempt.
type removal struct {
	*remover
	overview.RemovalOptions

	mu     sync.Mutex
	status overview.Removal
}

func withUnshared(status overview.Removal, list []overview.Unshared) overview.Removal {
	status.Unshared, status.Omitted = append([]overview.Unshared{}, list[:min(len(list), maxListed)]...), max(0, len(list)-maxListed)
	return status
}

func (r *removal) update(change func(*overview.Removal)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.status)
}

func (r *removal) report(state, detail string) {
	r.update(func(s *overview.Removal) { s.State, s.Detail = state, detail })
}

// objection names what would be lost although the options do not give it up.
func (r *removal) objection(inv inventory) error {
	var remedies []string
	for _, u := range inv.list {
		if remedy := remedyFor(u.Kind); !r.Discard && !u.Pending && (!u.Copyable || !r.Copy) && !slices.Contains(remedies, remedy) {
			remedies = append(remedies, remedy)
		}
	}
	if remedies == nil {
		return nil
	}
	return fmt.Errorf("data that only this server has would be lost. %s Add --discard to give up what is not copied", strings.Join(remedies, " "))
}

func remedyFor(kind string) string {
	switch kind {
	case overview.UnsharedUpload:
		return "For the uploads, fix the cause and try again."
	case overview.UnsharedNotification:
		return "A recording waits for a node that has one of its parts, or for disk space: see the server's log."
	case overview.UnsharedRecord:
		return "SIP trunks and rules stay with a connected node that has sip in FJ_COMPONENTS_USED, and other records with any connected node."
	case overview.UnsharedSource:
		return "Copy the source files to another server's " + recordings.SourcesFolder + "."
	case overview.UnsharedRecording, overview.UnsharedStream:
		return "Add --copy to copy the recordings and streams to another node."
	}
	return "Rooms, events and keys stay with a connected node that has spanning rooms and the same FJ_CLUSTER_SECRET, or in a file from fjord backup."
}

// run follows the wait for calls and uploads. ctx is done if the drain was cancelled or replaced.
func (r *removal) run(ctx context.Context) {
	lost, err := r.secure(ctx)
	detail := ""
	if err == nil {
		if unconfirmed := r.opts.Cluster().SetRemoved(ctx, true); unconfirmed != nil {
			detail = "These nodes have not confirmed the removal, and may report this one as missing: " + strings.Join(unconfirmed, ", ")
		}
	}
	switch {
	case ctx.Err() != nil:
		r.report(overview.RemovalNone, "")
		if err == nil {
			r.opts.Cluster().SetRemoved(context.WithoutCancel(ctx), false)
		}
	case err != nil:
		r.opts.Logger.Warn("The node is not removed, and stays drained", "reason", err)
		r.report(overview.RemovalRefused, err.Error())
	default:
		for _, u := range lost {
			r.opts.Logger.Warn("Giving up what only this node has", "item", u.Text)
		}
		r.opts.Logger.Info("The node is removed from the cluster")
		r.update(func(s *overview.Removal) {
			s.State, s.Detail = overview.RemovalDone, detail
			*s = withUnshared(*s, lost)
		})
		if !r.Stay {
			r.drainer.finish(ctx)
		}
	}
}

// secure brings the node's data to other nodes, and returns what the options give up.
func (r *removal) secure(ctx context.Context) ([]overview.Unshared, error) {
	if err := r.closeFiles(ctx); err != nil {
		return nil, err
	}
	var failure error
	for round := 0; ; round++ {
		behind := r.awaitEvents(ctx)
		inv, err := r.takeInventory(ctx, true)
		if err != nil {
			return nil, err
		}
		if r.Copy && inv.copyable() != nil {
			if round == copyRounds {
				return nil, cmp.Or(failure, errors.New("the recordings keep changing, or the nodes with their copies are draining"))
			}
			failure = r.copyAll(ctx, inv)
			continue
		}
		if behind && !r.Discard {
			return nil, errors.New("the other nodes do not have the whole event log yet. Try again when fjord_events_nodes_behind is 0")
		} else if behind {
			inv.list = append(inv.list, overview.Unshared{Kind: overview.UnsharedEvents, Text: "the events that other nodes have not copied yet"})
		}
		if err := r.objection(inv); err != nil {
			return nil, err
		}
		r.opts.Recordings.Relocate(ctx, inv.Survey)
		return inv.list, nil
	}
}

// closeFiles ends the rooms that are left, and waits until nothing writes or takes a recording.
func (r *removal) closeFiles(ctx context.Context) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if r.drainer.rooms.Usage().Rooms > 0 {
		if err := r.drainer.endRooms(ctx); err != nil {
			return err
		}
	}
	if moved := r.opts.Recordings.Streams.Leftovers.Rooms(); len(moved) > 0 {
		r.report(overview.RemovalDraining, "waiting for other nodes to collect the streams that have moved")
		r.opts.Recordings.AwaitCollection(ctx)
		r.report(overview.RemovalDraining, "")
	}
	r.flushUploads(ctx)
	if ledger := &r.opts.Recordings.Ledger; len(ledger.Owed()) > 0 {
		r.report(overview.RemovalDraining, "waiting for the meeting files and notifications of recordings")
		for idle := time.Now(); len(ledger.Owed()) > 0 && time.Since(idle) < owedLimit && ctx.Err() == nil; time.Sleep(drainLook) {
			if ledger.Joining() > 0 || r.opts.Recordings.Uploads.Waiting() > r.opts.Recordings.Uploads.Failing() {
				idle = time.Now()
			}
		}
	}
	return ctx.Err()
}

func (r *removal) flushUploads(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, recordings.DrainedUploadTime)
	defer cancel()
	r.opts.Recordings.Uploads.Flush(ctx)
}

// awaitEvents reports whether other nodes still lack events after eventsLimit.
func (r *removal) awaitEvents(ctx context.Context) (behind bool) {
	for began := time.Now(); r.opts.EventsBehind(); time.Sleep(drainLook / 4) {
		if time.Since(began) > eventsLimit || ctx.Err() != nil {
			return true
		} else if time.Since(began) > time.Second {
			r.report(overview.RemovalCopying, "waiting for the other nodes to copy the event log")
		}
	}
	return false
}

// copyAll sends the items to the first target, and continues with the next one when that fails.
func (r *removal) copyAll(ctx context.Context, inv inventory) error {
	total, done := inv.bytesToCopy(), int64(0)
	targets, err := inv.Targets(r.CopyTo, total)
	for items := inv.copyable(); len(items) > 0 && len(targets) > 0 && ctx.Err() == nil; {
		item, target := items[0], targets[0].Name
		progress := func(bytes int64) {
			r.report(overview.RemovalCopying, fmt.Sprintf("copying to %s: %s of %s", target, overview.Size(done+bytes), overview.Size(total)))
		}
		progress(0)
		id, failure := r.opts.Recordings.Disk.Send(ctx, item, target, progress)
		switch {
		case failure == nil:
			r.noteCopy(item, target, id)
		case !errors.Is(failure, fs.ErrNotExist):
			err, targets = fmt.Errorf("cannot copy the %s to %s: %w", item, target, failure), targets[1:]
			r.opts.Logger.Warn("A copy has failed", "error", err)
			continue
		}
		items, done = items[1:], done+item.Bytes
	}
	if err != nil {
		time.Sleep(time.Second) // a lost connection is dialled again after that time
	}
	return err
}

func (r *removal) noteCopy(item diskcopy.Item, node, id string) {
	text := fmt.Sprintf("%s (%s) to %s", item, overview.Size(item.Bytes), node)
	if id != item.Room {
		text += fmt.Sprintf(", as %s, because that node has another stream of the room", id)
	}
	r.opts.Logger.Info("Copied and verified the " + text)
	r.update(func(s *overview.Removal) {
		if len(s.Copies) < maxListed || id != item.Room {
			s.Copies = append(s.Copies, text)
		}
	})
}
