package archive

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/durable"
)

// Each node deletes only from its own disk, by its own setting, so one that was down catches up by itself.
// It asks the others only whether they still need what it has.

// idleSince reports whether the node has finished it, and has not written to it since a time.
func (s status) idleSince(cutoff time.Time) bool {
	return s.State == Finished && !s.Written.IsZero() && s.Written.Before(cutoff)
}

// idleHere asks no other node.
func (a *Archive) idleHere(room, part string, cutoff time.Time) bool {
	own, _ := a.Own.status(request{Room: room, Part: part, Age: true}) // after an error, it has no state
	return own.idleSince(cutoff)
}

// idleEverywhere is about the nodes that respond, and complete says that all have.
func (a *Archive) idleEverywhere(ctx context.Context, room, part string, cutoff time.Time) (idle, complete bool) {
	holders, failures, err := a.holders(ctx, request{Room: room, Part: part, Age: true})
	inUse := slices.ContainsFunc(holders, func(h answer[status]) bool { return !h.value.idleSince(cutoff) })
	return err == nil && !inUse && ctx.Err() == nil, failed(failures) == nil
}

// ExpirePart deletes a part from this node's disk, if no node has written to any part of its recording since
// cutoff. open says that the recording has not been reported. A node that is down may then still run or join it.
func (a *Archive) ExpirePart(ctx context.Context, room, part string, cutoff time.Time, open bool) (deleted bool, _ error) {
	if !a.idleHere(room, part, cutoff) {
		return false, nil
	}
	r, err := a.Get(ctx, room, part)
	if err != nil {
		return false, ignoreAbsence(err)
	}
	if r.Component == "" {
		r.Parts = []Part{{Name: part, Started: r.Started, State: r.State}}
	}

	open = open || r.State != Finished
	for _, p := range r.Parts {
		if p.Started.After(cutoff) || p.State == Unavailable && open {
			return false, nil
		}
		if !p.onDisk() {
			continue
		}
		if idle, complete := a.idleEverywhere(ctx, room, p.Name, cutoff); !idle || open && !complete {
			return false, nil
		}
	}
	return a.Own.delete(request{Room: room, Part: part})
}

// ExpireStream deletes a room's stored stream from this node's disk, if nothing has been added to it since cutoff.
func (a *Archive) ExpireStream(ctx context.Context, room string, cutoff time.Time) (deleted bool, _ error) {
	if !a.idleHere(room, "", cutoff) {
		return false, nil
	}
	if a.Spanning { // its continuation may be on another node, which is about to collect it
		if idle, _ := a.idleEverywhere(ctx, room, "", cutoff); !idle || !a.idleHere(room, "", cutoff) {
			return false, nil
		}
	}

	// It vanishes at once, so a stream that begins meanwhile gets a new folder. A start deletes what a crash leaves.
	aside := filepath.Join(a.Own.Streams, Incoming, "expired-"+room)
	err := cmp.Or(os.RemoveAll(aside), os.MkdirAll(filepath.Dir(aside), 0o755))
	if err == nil {
		err = durable.Rename(filepath.Join(a.Own.Streams, room), aside)
	}
	if err != nil {
		return false, ignoreAbsence(err)
	}
	defer os.Remove(filepath.Dir(aside)) // if it is empty
	return true, durable.RemoveAll(aside)
}

// ignoreAbsence is for what another node on the same volume has just deleted.
func ignoreAbsence(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
