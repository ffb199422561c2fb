package httpapi

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// isCloudSDK reports whether a request is from a server SDK of Fishjam Cloud. Their models cannot
// read Fishjam 0.6's responses, which all other clients get unchanged.
func isCloudSDK(r *http.Request) bool { return r.Header.Get("X-Fishjam-Api-Client") != "" }

// isCloudRoomField reports whether Fishjam's Python SDK sends a field of POST /room although its user has not set
// it. Its versions before 0.25 lack the header of isCloudSDK.
func isCloudRoomField(name string) bool {
	return name == "roomType" || name == "public" || name == "batchWebhookNotifications"
}

// validateCredentials is GET /validate. The middleware has checked the token, and a key learns what it may do.
func validateCredentials(c *gin.Context) {
	type validJSON struct {
		Valid    bool       `json:"valid"`
		Key      string     `json:"key,omitzero"`
		Project  project.ID `json:"project,omitzero"`
		ReadOnly bool       `json:"readOnly,omitzero"`
	}

	j := validJSON{Valid: true}
	if caller, _ := callerOf(c.Request); !caller.IsOperator() {
		j.Key, j.Project, j.ReadOnly = caller.Key, caller.Project, caller.ReadOnly
	}
	writeJSON(c.Writer, http.StatusOK, data{j})
}

func (j roomJSON) forClient(r *http.Request) roomJSON {
	j = j.shownTo(r)
	if !isCloudSDK(r) {
		return j
	}
	if j.Config.VideoCodec == (*string)(nil) { // the Python SDK raises an error for null
		j.Config.VideoCodec = nil
	}
	for i := range j.Peers {
		j.Peers[i].stateSubscriptions()
	}
	return j
}

func (j addedPeerJSON) forClient(r *http.Request) addedPeerJSON {
	if !isCloudSDK(r) {
		return j
	}
	j.Peer.stateSubscriptions()
	// These SDKs assume TLS for an address without a scheme. Any node accepts an agent, so without
	// an address they connect to the URL that they were configured with.
	if j.Peer.Type == room.PeerAgent {
		j.PeerWebsocketURL = ""
	}
	return j
}

func (j *peerJSON) stateSubscriptions() {
	if j.Subscriptions == nil {
		j.SubscribeMode = "auto"
		j.Subscriptions = &room.Subscriptions{Peers: []string{}, Tracks: []string{}}
	}
}
