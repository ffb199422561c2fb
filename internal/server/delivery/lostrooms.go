package delivery

import (
	"context"
	"errors"
	"sync"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
)

// lostRooms sends the webhooks of rooms whose node has died.
type lostRooms struct {
	hooks  *httpapi.Webhooks
	events *events
	group  *run.Group

	lostRoomMu durable.Mutex // lets one lost room at a time read the logs of all nodes
	stoppingMu sync.RWMutex
	stopping   bool // the node stops
}

// sendLostRoom logs and posts an event of a room whose node died. It reports false if this node
// stops, and leaves that to others.
func (l *lostRooms) sendLostRoom(url string, e room.Event) bool {
	l.stoppingMu.RLock()
	defer l.stoppingMu.RUnlock()
	taken := !l.stopping && l.hooks.Offer(url, e)
	if taken {
		l.translateLostRoom(e)
	}
	return taken
}

// refuseLostRooms has orphan take no more.
func (l *lostRooms) refuseLostRooms() {
	l.stoppingMu.Lock()
	defer l.stoppingMu.Unlock()
	l.stopping = true
}

// translateLostRoom ends a room that has died with another node. Only the copies of that node's log
// know its participants.
func (l *lostRooms) translateLostRoom(e room.Event) {
	crash, _ := e.(room.RoomCrashed)
	lost, ok := errors.AsType[*room.LostRoomError](crash.Reason)
	if !ok || !l.events.translates(string(crash.ID)) {
		return
	}
	l.group.GoOwned("lost room", nil, func(ctx context.Context) error {
		l.lostRoomMu.Lock()
		defer l.lostRoomMu.Unlock()
		appendAll(l.hooks, l.events.unfinishedTranslations(ctx, string(crash.ID)).Close(string(crash.ID), lost.At, false, nil))
		return nil
	})
}
