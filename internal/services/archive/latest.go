package archive

import (
	"context"
	"fmt"
	"io/fs"
	"slices"
)

// SeveralRoomsError says that a room id alone names no stream, because several rooms have stored some under it.
type SeveralRoomsError struct {
	Streams []Stream // the newest first, without their sizes
}

func (e *SeveralRoomsError) Error() string {
	return fmt.Sprintf("several rooms with this id have stored streams, %d in all", len(e.Streams))
}

// LatestStream finds the life that has stored streams under a room's id, and a node that serves them. It never guesses,
// because another life may be another customer's: *SeveralRoomsError. fs.ErrNotExist also covers a latest life whose
// only stream is still live, and ErrNodeFailed any node that may have a later one.
func (a *Archive) LatestStream(ctx context.Context, room string) (address string, life int64, _ error) {
	r := request{Room: room, Catalog: true}
	own, _ := a.Own.status(r) // that of a stream has no error
	found := []answer[status]{{a.Own.Name, own}}

	var absent []Failure
	if a.Routed || own.State == "" {
		others, failures := askOthers[status](ctx, a, questionStatus, r)
		found, absent = append(found, others...), a.withAbsent(failures)
	}
	for _, s := range found {
		life = max(life, s.value.Life)
	}

	streams := streamsOf(found)
	if err := failed(a.mayHaveLater(absent, streams, life)); err != nil && !a.isLastLife(ctx, room, life) {
		return "", 0, err
	}

	at := slices.IndexFunc(found, func(s answer[status]) bool { return s.value.Life == life && s.value.plays() && !s.value.Unfinished })
	if at < 0 {
		return "", 0, fs.ErrNotExist
	}
	if hasOtherRoom(streams, life) {
		return "", 0, &SeveralRoomsError{streams}
	}
	return found[at].value.Address, life, nil
}

// mayHaveLater leaves out the nodes that were already down while the room of a life streamed, and so still had the id.
func (a *Archive) mayHaveLater(absent []Failure, streams []Stream, life int64) []Failure {
	newest, exists := newestOf(streams, life)
	if !exists || a.AwaySince == nil {
		return absent
	}

	return slices.DeleteFunc(absent, func(f Failure) bool {
		since := a.AwaySince(f.Node)
		return !since.IsZero() && since.Before(newest.Ended)
	})
}

func newestOf(newestFirst []Stream, life int64) (Stream, bool) {
	for _, s := range newestFirst {
		if slices.Contains(s.Lives, life) {
			return s, true
		}
	}
	return Stream{}, false
}

func (a *Archive) isLastLife(ctx context.Context, room string, life int64) bool {
	return life != 0 && a.LastLife != nil && a.LastLife(ctx, room) == life
}

// streamsOf counts copies once, and begins with the newest.
func streamsOf(found []answer[status]) (streams []Stream) {
	isKnown := map[string]bool{}
	for _, f := range found {
		for _, s := range f.value.Streams {
			if !isKnown[s.ID] {
				s.Node, isKnown[s.ID] = f.node, true
				streams = append(streams, s)
			}
		}
	}
	slices.SortFunc(streams, lastEndedFirst)
	return streams
}

// hasOtherRoom reports whether a stream is neither of a life nor of a room that has merged with it.
func hasOtherRoom(newestFirst []Stream, life int64) bool {
	merged := []int64{life}
	if newest, exists := newestOf(newestFirst, life); exists {
		merged = newest.Lives
	}

	isMerged := func(other int64) bool { return slices.Contains(merged, other) }
	return slices.ContainsFunc(newestFirst, func(s Stream) bool { return !slices.ContainsFunc(s.Lives, isMerged) })
}
