package server

import (
	"context"
	"fmt"
	"slices"

	"github.com/fjord-media/fjord/internal/services/diskcopy"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// inventory is what would be lost with this node's disk.
type inventory struct {
	diskcopy.Survey
	list []overview.Unshared
}

// takeInventory marks as pending what a drain will still take care of, unless drained is set.
func (r *remover) takeInventory(ctx context.Context, drained bool) (inventory, error) {
	s := r.s
	survey, err := s.recordings.Disk.Survey(ctx)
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
	inv.list = slices.Concat(s.keys.Unshared(ctx, staying), s.delivery.Unshared(ctx, staying), s.recordings.Unshared(survey, staying, drained))
	for _, id := range slices.Sorted(slices.Values(s.persistentRooms())) {
		inv.list = append(inv.list, overview.Unshared{Kind: overview.UnsharedRoom, Text: fmt.Sprintf("persistent room %s, with its invitations and stream keys", id)})
	}
	slices.SortStableFunc(inv.list, func(a, b overview.Unshared) int { return placeInList(a.Kind) - placeInList(b.Kind) })
	return inv, nil
}

// placeInList orders an inventory by kind. The files come last, in the order of the survey.
func placeInList(kind string) int {
	first := []string{
		overview.UnsharedKey, overview.UnsharedEvents, overview.UnsharedRecord, overview.UnsharedUpload, overview.UnsharedNotification, overview.UnsharedRoom,
	}
	if at := slices.Index(first, kind); at >= 0 {
		return at
	}
	return len(first)
}
