package drain

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/wire/overview"
)

// remover takes this node out of the cluster for good. A removal is a drain with further steps, so
// whatever cancels or replaces a drain does the same to it. Nothing of it is stored: after a restart,
// the next removal finds the finished copies on the other nodes.
type remover struct {
	opts    *Options
	rooms   drainedRooms
	drainer *drainer
	current atomic.Pointer[removal]
	ends    endWatchers
}

func (r *remover) progress() overview.Removal {
	status := overview.Removal{State: overview.RemovalNone}
	if attempt := r.current.Load(); attempt != nil {
		attempt.update(func(s *overview.Removal) { status = *s })
	}
	if n := r.opts.Recordings.Uploads.Waiting(); n > 0 && status.State == overview.RemovalDraining && status.Detail == "" {
		status.Detail = "waiting for " + overview.Count(n, "upload")
	}
	status.Unshared, status.Copies = append([]overview.Unshared{}, status.Unshared...), append([]string{}, status.Copies...)
	return status
}

// cancel follows the end of a drain by DELETE /drain.
func (r *remover) cancel() {
	r.current.Store(nil)
	r.opts.Cluster().SetRemoved(context.Background(), false)
}

// takeInventory marks as pending what a drain will still take care of, unless drained is set.
func (r *remover) takeInventory(ctx context.Context, drained bool) (inventory, error) {
	survey, err := r.opts.Recordings.Disk.Survey(ctx)
	if err != nil {
		return inventory{}, err
	}
	inv := inventory{Survey: survey}
	var staying []string
	for _, n := range survey.Nodes {
		if n.Stays {
			staying = append(staying, n.Name)
		}
	}
	for _, holder := range r.opts.Holders {
		inv.list = append(inv.list, holder.Unshared(ctx, staying)...)
	}
	inv.list = append(inv.list, r.opts.Recordings.Unshared(survey, staying, drained)...)
	for _, id := range slices.Sorted(slices.Values(r.rooms.persistentRooms())) {
		inv.list = append(inv.list, overview.Unshared{Kind: overview.UnsharedRoom, Text: fmt.Sprintf("persistent room %s, with its invitations and stream keys", id)})
	}
	slices.SortStableFunc(inv.list, func(a, b overview.Unshared) int { return placeInList(a.Kind) - placeInList(b.Kind) })
	return inv, nil
}

// announceEnd is the server's last step. If the process exits next, it leaves the connections to the
// operating system, so that they close only when the process is gone.
func (r *remover) announceEnd(exits bool) {
	line, _ := json.Marshal(r.progress()) //nolint:errchkjson // strings, numbers and booleans
	deadline := time.Now().Add(StopShare)
	r.ends.mu.Lock()
	defer r.ends.mu.Unlock()
	r.ends.ended = true
	for conn := range r.ends.conns {
		_ = conn.SetWriteDeadline(deadline)
		_, _ = conn.Write(append(line, '\n')) // the client may have left
		if !exits {
			_ = conn.Close()
		}
	}
}
