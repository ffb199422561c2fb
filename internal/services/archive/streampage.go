package archive

import (
	"cmp"
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/rules/project"
)

// Stream is what one node has stored of a room's persistent streams.
type Stream struct {
	Node  string    `json:"-"`
	Room  string    `json:"room"`
	Ended time.Time `json:"ended"`          // the last write to its playlist
	Size  int64     `json:"size,omitempty"` // bytes
}

// StreamPage is a range of the stored streams that a node serves.
type StreamPage struct {
	Streams []Stream
	Total   int
	Missing []Failure
}

// streamDetails has the sizes only of the rooms in request.Only, because each needs all the files of its stream.
func (n *Node) streamDetails(r request) (list []Stream, _ error) {
	ids, err := n.storedStreams(r)
	inRoom := r.searched()
	for _, id := range ids {
		isNamed := slices.Contains(r.Only, id)
		if (inRoom != nil && !inRoom(id)) || (len(r.Only) > 0 && !isNamed) {
			continue
		}

		folder := filepath.Join(n.Streams, id)
		s := Stream{Room: id, Ended: modified(filepath.Join(folder, "index.m3u8"), folder)}
		if isNamed {
			s.Size = sizeOf(folder)
		}
		list = append(list, s)
	}
	return list, err
}

// modified is the time of the first path that exists.
func modified(paths ...string) time.Time {
	for _, path := range paths {
		if info, err := os.Lstat(path); err == nil {
			return info.ModTime()
		}
	}
	return time.Time{}
}

func sizeOf(folder string) (bytes int64) {
	entries, _ := os.ReadDir(folder) // it may just have been deleted
	for _, e := range entries {
		if info, err := e.Info(); err == nil && info.Mode().IsRegular() {
			bytes += info.Size()
		}
	}
	return bytes
}

// ListStreams is StoredStreams a page at a time, in the order of List.
func (a *Archive) ListStreams(ctx context.Context, search string, offset, limit int) StreamPage {
	r := request{Search: search, Rooms: project.FilterIn(ctx)}
	byRoom, missing := a.streamsByRoom(ctx, r)

	isNamed := r.named()
	rank := map[string]int{}
	for id := range byRoom {
		if isNamed(id) {
			rank[id] = -1
		}
	}
	all := slices.SortedFunc(maps.Values(byRoom), func(x, y Stream) int {
		return cmp.Or(rank[x.Room]-rank[y.Room], y.Ended.Compare(x.Ended), cmp.Compare(x.Room, y.Room))
	})

	page := StreamPage{Total: len(all), Missing: missing}
	for _, s := range all[min(offset, len(all)):min(offset+limit, len(all))] {
		r.Only = append(r.Only, s.Room)
	}
	if len(r.Only) == 0 {
		return page
	}

	byRoom, missing = a.streamsByRoom(ctx, r)
	for _, id := range r.Only {
		if s, remains := byRoom[id]; remains {
			page.Streams = append(page.Streams, s)
		}
	}
	page.Missing = addFailures(page.Missing, missing...)
	return page
}

// streamsByRoom prefers the stream that this node plays, which is its own if it has one.
func (a *Archive) streamsByRoom(ctx context.Context, r request) (byRoom map[string]Stream, missing []Failure) {
	var lists []answer[[]Stream]
	if a.Routed {
		lists, missing = askOthers[[]Stream](ctx, a, questionStreamDetails, r)
		missing = a.withStopped(missing)
	}
	own, err := a.Own.streamDetails(r)
	if err != nil {
		missing = append(missing, Failure{a.Own.Name, err})
	}

	byRoom = map[string]Stream{}
	for _, l := range append(lists, answer[[]Stream]{a.Own.Name, own}) {
		for _, s := range l.value {
			known, isKnown := byRoom[s.Room]
			if !isKnown || l.node == a.Own.Name || s.Ended.After(known.Ended) {
				s.Node = l.node
				byRoom[s.Room] = s
			}
		}
	}
	return byRoom, missing
}
