package hostrec

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/services/archive"
)

// maxBytes is the list's share of a room's attributes, which holds about 6,000 recordings. The rest is for LiveKit's
// metadata and agents, and for the outcomes of the newest recordings.
const maxBytes = roomattr.MaxBytes * 2 / 3

func namesOf(id string) []string { return []string{startKey + id, stopKey + id, outcomeKey + id} }

func isOfList(name string) bool {
	return strings.HasPrefix(name, startKey) || strings.HasPrefix(name, stopKey) || strings.HasPrefix(name, outcomeKey)
}

// makeSpace returns the changes that keep the list within maxBytes. The oldest entries go, because a room must not
// become unable to record.
func (x Index) makeSpace(r room.Room) map[string]string {
	changes, size := map[string]string{}, 0
	for name, value := range r.Attributes {
		if isOfList(name) {
			size += len(name) + len(value)
		}
	}
	if size <= maxBytes {
		return changes
	}

	for _, e := range slices.Backward(Within(r, 0, 0).entries()) {
		if size <= maxBytes {
			break
		}
		x.Logger.Warn("A room's list of recordings is full, so hosts no longer get its oldest. The files stay", "room_id", r.ID, "component_id", e.id)
		for _, name := range namesOf(e.id) {
			if value := r.Attributes[name]; value != "" {
				changes[name], size = "", size-len(name)-len(value)
			}
		}
	}
	return changes
}

// NoteDeletion follows the deletion of a part from a disk. parts names all that its recording has had.
func (x Index) NoteDeletion(ctx context.Context, id room.ID, parts []string) error {
	r, err := x.Rooms.Get(room.WithAttendingPeers(ctx), id)
	if errors.Is(err, room.ErrNotFound) {
		return nil
	}

	for name, value := range r.Attributes {
		recording, isOutcome := strings.CutPrefix(name, outcomeKey)
		if !isOutcome || !slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(value, part) }) {
			continue
		}

		if _, err := x.findParts(ctx, r.ID, storedOutcome(r, recording)); errors.Is(err, fs.ErrNotExist) {
			return x.remove(ctx, r.ID, recording)
		}
	}
	return err
}

// findParts is parts, but returns fs.ErrNotExist only if all nodes have responded.
func (x Index) findParts(ctx context.Context, id room.ID, o outcome) ([]archive.Part, error) {
	parts, err := x.parts(ctx, string(id), o)
	if !errors.Is(err, fs.ErrNotExist) || o.Location == "" {
		return parts, err
	}

	if missing := x.Archive.List(ctx, string(id), "", 0, 1).Missing; len(missing) > 0 {
		return nil, fmt.Errorf("%w: %s", archive.ErrNodeFailed, missing[0].Node)
	}
	return x.parts(ctx, string(id), o) // a node may have connected in between
}

func (x Index) remove(ctx context.Context, id room.ID, recording string) error {
	changes := map[string]string{}
	for _, name := range namesOf(recording) {
		changes[name] = ""
	}
	return x.set(ctx, id, changes)
}
