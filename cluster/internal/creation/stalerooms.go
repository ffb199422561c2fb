package creation

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/localrooms"
	"github.com/fjord-media/fjord/room"
)

const (
	maxStale    = 1024 // ids remembered per member
	deleteLimit = 5 * time.Second
)

// staleRooms are rooms that a member may have made after its answer was given up.
// They are deleted there as soon as it can be reached.
type staleRooms struct {
	mu  sync.Mutex
	ids map[string]map[room.ID]struct{} // by member
}

func newStaleRooms() *staleRooms { return &staleRooms{ids: map[string]map[room.ID]struct{}{}} }

func (d *staleRooms) add(node string, id room.ID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.ids[node] == nil {
		d.ids[node] = map[room.ID]struct{}{}
	}
	if len(d.ids[node]) < maxStale {
		d.ids[node][id] = struct{}{}
	}
}

// forget keeps a room: its id is in use again.
func (d *staleRooms) forget(node string, id room.ID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.ids[node], id)
}

// take gives those of a member and forgets them.
func (d *staleRooms) take(node string) []room.ID {
	d.mu.Lock()
	defer d.mu.Unlock()
	ids := make([]room.ID, 0, len(d.ids[node]))
	for id := range d.ids[node] {
		ids = append(ids, id)
	}
	delete(d.ids, node)
	return ids
}

// DeleteStaleRooms deletes the stale rooms of a member.
func (r *Creator) DeleteStaleRooms(name string) {
	to, ok := r.Members.Remote(name)
	if !ok {
		return // at its next link
	}
	ids := r.stale.take(name)
	if len(ids) == 0 {
		return
	}
	r.Group.GoOwned("delete late rooms", nil, func(ctx context.Context) error {
		for i, id := range ids {
			limited, cancel := context.WithTimeout(ctx, deleteLimit+r.Members.Margin(name))
			err := r.discardRemote(limited, to, id)
			cancel()
			if err != nil && !errors.Is(err, room.ErrNotFound) {
				for _, id := range ids[i:] {
					r.stale.add(name, id)
				}
				return err
			}
		}
		return nil
	})
}

func (r *Creator) discardRemote(ctx context.Context, on fishjam.Remote, id room.ID) error {
	if !on.Sessions { // such a node revokes nothing
		return r.Client.Rooms(on).Delete(ctx, id)
	}
	request, _ := json.Marshal(id) // a string
	_, err := r.Client.AskNode(ctx, on.Node, localrooms.DiscardRequest, request)
	return err
}
