package archive

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"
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

// ExpireStream deletes one stream from this node's disk, if it is finished and was last written before cutoff. It asks
// no other node: a stream that continues elsewhere is Running here until that node has collected it.
func (a *Archive) ExpireStream(room, id string, cutoff time.Time) (deleted bool, _ error) {
	r := request{Room: room, Stream: id}
	found, _ := a.Own.findStream(r)
	if own := (status{State: found.State, Written: found.Written}); !own.idleSince(cutoff) {
		return false, nil
	}

	deleted, err := a.Own.deleteStream(r)
	if errors.Is(err, ErrInUse) { // the next pass deletes it
		return false, nil
	}
	return deleted, err
}

// ignoreAbsence is for what another node on the same volume has just deleted.
func ignoreAbsence(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
