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

// StreamPage is a range of the stored streams that a node serves.
type StreamPage struct {
	Streams []Stream
	Total   int
	Missing []Failure
	OwnOnly bool // the cluster has other nodes, whose streams this one neither lists nor serves
}

// streamDetails has the sizes only if the request names rooms, because each needs all the files of its stream.
func (n *Node) streamDetails(r request) (list []Stream, _ error) {
	if len(r.Only) > 0 {
		return n.sizedStreams(r), nil
	}

	ids, err := n.StreamIDs()
	inRoom := r.searched()
	for _, id := range ids {
		if inRoom == nil || inRoom(id) {
			list = append(list, n.streamsOf(id)...)
		}
	}
	return list, err
}

func (n *Node) sizedStreams(r request) (list []Stream) {
	for _, id := range r.Only {
		for _, s := range n.streamsOf(id) {
			switch {
			case s.ID == "":
				s.Size = sizeOf(filepath.Join(n.Streams, id))
			case len(r.OnlyStreams) == 0 || slices.Contains(r.OnlyStreams, s.ID):
				s.Size = n.Catalog.Size(id, s.ID)
			default:
				continue
			}
			list = append(list, s)
		}
	}
	return list
}

// streamsOf lists a directory whose playlist is unreadable as one stream without an id, so that it can be deleted.
func (n *Node) streamsOf(room string) []Stream {
	list := n.catalog(room)
	if len(list) > 0 || !isRoomFolder(room) || n.Live(room) {
		return list
	}

	folder := filepath.Join(n.Streams, room)
	if ended := modified(filepath.Join(folder, "index.m3u8"), folder); !ended.IsZero() {
		return []Stream{{Room: room, Ended: ended}}
	}
	return nil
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

// streamKey is equal for a stream and its copies.
type streamKey struct{ room, id string }

func (s Stream) key() streamKey { return streamKey{s.Room, s.ID} }

// lastEndedFirst is a total order, so that pages neither overlap nor skip.
func lastEndedFirst(x, y Stream) int {
	return cmp.Or(y.Ended.Compare(x.Ended), cmp.Compare(x.Room, y.Room), cmp.Compare(x.ID, y.ID))
}

// ListStreams returns the stored streams a page at a time, in the order of List.
func (a *Archive) ListStreams(ctx context.Context, search string, offset, limit int) StreamPage {
	r := request{Search: search, Rooms: project.FilterIn(ctx)}
	found, missing := a.streamsByKey(ctx, r)

	isNamed := r.named()
	rank := map[string]int{}
	for key := range found {
		if isNamed(key.room) {
			rank[key.room] = -1
		}
	}
	all := slices.SortedFunc(maps.Values(found), func(x, y Stream) int { return cmp.Or(rank[x.Room]-rank[y.Room], lastEndedFirst(x, y)) })

	page, wanted := StreamPage{Total: len(all), Missing: missing, OwnOnly: !a.Routed && a.hasOthers()}, all[min(offset, len(all)):min(offset+limit, len(all))]
	if len(wanted) == 0 {
		return page
	}
	for _, s := range wanted {
		r.Only, r.OnlyStreams = append(r.Only, s.Room), append(r.OnlyStreams, s.ID)
	}
	r.Only = slices.Compact(slices.Sorted(slices.Values(r.Only)))

	found, missing = a.streamsByKey(ctx, r)
	for _, s := range wanted {
		if sized, remains := found[s.key()]; remains {
			page.Streams = append(page.Streams, sized)
		}
	}
	page.Missing = addFailures(page.Missing, missing...)
	return page
}

func (a *Archive) hasOthers() bool {
	return a.Nodes != nil && len(a.Nodes.Others())+len(a.Nodes.Silent())+len(a.withStopped(nil)) > 0
}

// streamsByKey prefers the copy that this node plays, which is its own if it has one.
func (a *Archive) streamsByKey(ctx context.Context, r request) (found map[streamKey]Stream, missing []Failure) {
	var lists []answer[[]Stream]
	if a.Routed {
		lists, missing = askOthers[[]Stream](ctx, a, questionStreamDetails, r)
		missing = a.withStopped(missing)
	}
	own, err := a.Own.streamDetails(r)
	if err != nil {
		missing = append(missing, Failure{a.Own.Name, err})
	}

	found = map[streamKey]Stream{}
	for _, l := range append(lists, answer[[]Stream]{a.Own.Name, own}) {
		for _, s := range l.value {
			known, isKnown := found[s.key()]
			if !isKnown || l.node == a.Own.Name || s.Ended.After(known.Ended) {
				s.Node = l.node
				found[s.key()] = s
			}
		}
	}
	return found, missing
}
