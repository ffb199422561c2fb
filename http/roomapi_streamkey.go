package httpapi

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/room"
)

// createStreamKey is POST /room/:room_id/peer/:id/stream_key. The key of a peer that may publish cannot play
// unless the request asks for that, because encoders show and store their keys carelessly.
func (a *roomAPI) createStreamKey(c *gin.Context) {
	given, _ := paramsOf(c.Request).get("play")
	plays, isBoolean := room.ReadBoolean(given)
	if given != nil && !isBoolean {
		writeError(c.Writer, http.StatusBadRequest, "Expected play to be true or false, got: "+inspect(given))
		return
	}

	r, claims, ok := a.findPeer(c)
	if !ok {
		return
	}
	if given == nil {
		may := r.Peers[indexOfPeer(r, claims.Peer)].Permissions.Effective()
		plays = !may.PublishAudio && !may.PublishVideo
	}

	err := a.retain(c, r.ID, room.Retain{Peer: claims.Peer})
	if err != nil {
		a.peerFailed(c, r.ID, claims.Peer, err)
		return
	}
	if r.Config.PeerDisconnectedTimeout != nil || r.Config.PeerlessPurgeTimeout != nil {
		advise(c.Writer, "the key ends when a timeout of the room removes its peer")
	}
	writeJSON(c.Writer, http.StatusCreated, data{map[string]string{"streamKey": a.Tokens.StreamKey(claims, plays)}})
}
