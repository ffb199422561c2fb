package httpapi

import (
	"errors"
	"fmt"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/room"
)

// subscribePeerAction is POST /room/:room_id/peer/:id/subscribe_peer.
func subscribePeerAction(c *gin.Context, p params) (room.Action, error) {
	given, _ := p.get("peer_id")
	publisher, _ := given.(string)
	if publisher == "" {
		return nil, errors.New("Expected the publisher's id as peer_id in the query") // words:ok: a REST error
	}
	return room.Subscribe{Peer: c.Param("id"), To: room.Subscriptions{Peers: []string{publisher}}}, nil
}

// subscribeTracksAction is POST /room/:room_id/peer/:id/subscribe_tracks.
func subscribeTracksAction(c *gin.Context, p params) (room.Action, error) {
	given, _ := p.get("track_ids")
	list, ok := given.([]any)
	if !ok {
		return nil, missing(`{"track_ids": ["…"]}`)
	}
	a := room.Subscribe{Peer: c.Param("id")}
	for _, v := range list {
		id, ok := v.(string)
		if !ok || len(list) > room.MaxSubscriptions {
			return nil, fmt.Errorf("Expected track_ids to be at most %d strings", room.MaxSubscriptions)
		}
		a.To.Tracks = append(a.To.Tracks, id)
	}
	return a, nil
}

// unsubscribing turns one of these two into unsubscribe_peer or unsubscribe_tracks.
func unsubscribing(parse func(*gin.Context, params) (room.Action, error)) func(*gin.Context, params) (room.Action, error) {
	return func(c *gin.Context, p params) (room.Action, error) {
		action, err := parse(c, p)
		a, _ := action.(room.Subscribe)
		a.Remove = true
		return a, err
	}
}
