package creation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/roomid"
	"github.com/fjord-media/fjord/internal/room"
)

// DiscardRequest deletes a room with a generated id whose creation has timed out. It revokes no token.
const DiscardRequest = "discard_room"

const (
	maxStale    = 1024 // ids remembered per member
	deleteLimit = 5 * time.Second
)

// staleRooms are rooms with generated ids that a member may have made after its answer was given up.
// They are deleted there as soon as it can be reached.
type staleRooms struct {
	mu  sync.Mutex
	ids map[string]map[room.ID]struct{} // by member
}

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
	if !on.Fjord { // Fishjam revokes nothing
		return r.Client.Rooms(on).Delete(ctx, id)
	}
	request, _ := json.Marshal(id) // a string
	_, err := r.Client.AskNode(ctx, on.Node, DiscardRequest, request)
	return err
}

// Handlers serve DiscardRequest.
func (r *Creator) Handlers() members.Handlers {
	return members.Handlers{DiscardRequest: members.ServeJSON(func(ctx context.Context, id room.ID) (bool, error) {
		if err := r.discardHere(ctx, id); err != nil && !errors.Is(err, room.ErrNotFound) {
			return false, fmt.Errorf("discard a room: %w", err)
		}
		return true, nil
	})}
}

// discardHere keeps a room that a client may know. A backend can learn a generated id from a notification, and
// release 0.10.0 also sends the request for chosen ids.
func (r *Creator) discardHere(ctx context.Context, id room.ID) error {
	found, err := r.Local.Get(ctx, id)
	if err != nil {
		return err
	}
	if !roomid.LooksGenerated(id) || len(found.Peers)+len(found.Components) > 0 {
		return nil
	}
	return r.Local.Local.Delete(ctx, id)
}
