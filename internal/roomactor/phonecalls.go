package roomactor

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
)

// maxEndedCalls is how many ended calls a node remembers.
const maxEndedCalls = 1000

// Call implements room.Service.
func (l *Local) Call(ctx context.Context, id room.ID, name string) (room.CallStatus, error) {
	r, err := l.Get(room.WithAttendingPeers(ctx), id)
	if err != nil {
		return room.CallStatus{}, err
	}
	if status, ok := l.calls.get(callKey{id, name}); ok {
		return status, nil
	}
	switch i := slices.IndexFunc(r.Components, func(c room.Component) bool { return c.ID == name }); {
	case i < 0:
		err = room.ErrComponentNotFound
	case r.Components[i].Type != room.ComponentSIP:
		err = room.ErrComponentType
	default:
		return room.CallStatus{State: component.CallIdle}, nil
	}
	return room.CallStatus{}, fmt.Errorf("component %s of room %s: %w", name, id, err)
}

// SendDTMF implements room.Service.
func (l *Local) SendDTMF(ctx context.Context, id room.ID, component, digits string) error {
	return l.askComponent(ctx, id, component, callComponent{id: component, dtmf: &digits})
}

// callChanged runs on the goroutine of the room or of the component, so that it works after both ended.
func (l *Local) callChanged(e room.CallStateChanged) {
	l.calls.set(callKey{e.ID, e.Component}, e.CallStatus)
	l.dispatch(e)
}

// callLog has the running calls of a node and the latest ended ones. It is not part of a room's
// state, because a spanning room drops that while it is empty.
type callLog struct {
	mu    sync.Mutex
	calls map[callKey]room.CallStatus
	ended []callKey // oldest first
}

type callKey struct {
	room      room.ID
	component string
}

func (c *callLog) get(key callKey) (room.CallStatus, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	status, ok := c.calls[key]
	return status, ok
}

func (c *callLog) set(key callKey, status room.CallStatus) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.calls == nil {
		c.calls = map[callKey]room.CallStatus{}
	}
	c.calls[key] = status
	if status.State != component.CallEnded {
		return
	}
	if c.ended = append(c.ended, key); len(c.ended) > maxEndedCalls {
		delete(c.calls, c.ended[0])
		c.ended = c.ended[1:]
	}
}
