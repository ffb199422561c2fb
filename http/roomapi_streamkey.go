package httpapi

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/room"
)

// createStreamKey is POST /room/:room_id/peer/:id/stream_key.
func (a *roomAPI) createStreamKey(c *gin.Context) {
	r, claims, ok := a.findPeer(c)
	if !ok {
		return
	}
	err := a.retain(c, r.ID, room.Retain{Peer: claims.Peer})
	if err != nil {
		a.peerFailed(c, r.ID, claims.Peer, err)
		return
	}
	if r.Config.PeerDisconnectedTimeout != nil || r.Config.PeerlessPurgeTimeout != nil {
		advise(c.Writer, "the key ends when a timeout of the room removes its peer")
	}
	writeJSON(c.Writer, http.StatusCreated, data{map[string]string{"streamKey": a.Tokens.StreamKey(claims)}})
}
