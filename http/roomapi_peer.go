package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/wire/operations"
)

const invalidBody = "Invalid request body structure"

const peerTypes = "'type' must be webrtc or agent"

// peerSocketPath is where peers connect to.
const peerSocketPath = "/socket/peer/websocket"

// agentSocketPath is that for agents.
const agentSocketPath = "/socket/agent/websocket"

// addedPeerJSON is the answer to POST /room/:room_id/peer.
type addedPeerJSON struct {
	Peer             peerJSON `json:"peer"`
	PeerWebsocketURL string   `json:"peer_websocket_url"` // without a scheme
	Token            string   `json:"token"`
}

// addPeer is POST /room/:room_id/peer. Options are checked last, as in the
// original, but before the room is touched.
func (a *roomAPI) addPeer(c *gin.Context) {
	p := paramsOf(c.Request)
	id := room.ID(c.Param("room_id"))
	kind, ok := p.get("type")
	switch {
	case !ok:
		a.errors.refuseBody(c, peerTypes)
		return
	case kind != any(room.PeerWebRTC) && kind != any(room.PeerAgent):
		a.errors.warn(c, peerTypes)
		writeError(c.Writer, http.StatusBadRequest, "Invalid peer type")
		return
	}
	cfg, err := room.ReadPeerOptions(p.options())
	if err != nil {
		a.peerOptionsFailed(c, id)
		return
	}
	if cfg.Permissions, err = readPermissions(p); err != nil {
		writeError(c.Writer, http.StatusBadRequest, err.Error())
		return
	}
	if cfg.Identity, err = room.ReadIdentity(peerField(p, "identity"), peerField(p, "attributes")); err != nil {
		refuseIdentity(c, err)
		return
	}
	if err := cmp.Or(cfg.ReadHidden(peerField(p, "hidden")), cfg.ReadExempt(peerField(p, "exempt"))); err != nil {
		refuseIdentity(c, err)
		return
	}
	if cfg.Region, err = room.ReadRegion(peerField(p, "region")); err != nil {
		writeError(c.Writer, http.StatusBadRequest, explainInput(err).Error())
		return
	}
	path := peerSocketPath
	if kind == any(room.PeerAgent) {
		cfg.Type, path = room.PeerAgent, agentSocketPath
	}
	options, _ := p.options().(map[string]any)
	if err := cfg.ReadSDKOptions(options); err != nil {
		refuseIdentity(c, err)
		return
	}
	if refuseUnread(c) {
		return
	}

	added, err := a.addresses.addPeerAt(c.Request.Context(), a.Rooms, id, cfg)
	if err != nil {
		a.peerFailed(c, id, "", err)
		return
	}
	a.warnOfRegion(c, cfg.Region)
	writeJSON(c.Writer, http.StatusCreated, data{addedPeerJSON{
		Peer:             peerToJSON(added.Peer),
		PeerWebsocketURL: added.Address + path,
		Token:            a.peerToken(id, added.Peer),
	}.forClient(c.Request)})
}

// refreshToken is POST /room/:room_id/peer/:id/refresh_token.
func (a *roomAPI) refreshToken(c *gin.Context) {
	if r, claims, ok := a.findPeer(c); ok {
		p := r.Peers[slices.IndexFunc(r.Peers, func(p room.Peer) bool { return p.ID == claims.Peer })]
		writeJSON(c.Writer, http.StatusCreated, data{map[string]string{"token": a.peerToken(r.ID, p)}})
	}
}

// peerToken signs one. Another node that signs finds out itself whether the peer is hidden.
func (a *roomAPI) peerToken(id room.ID, p room.Peer) string {
	claims := token.Claims{Room: string(id), Peer: p.ID}
	if own, ok := a.tokens.(*token.Signer); ok && p.Identity.Hidden {
		return own.SignHidden(claims, time.Now())
	}
	return a.tokens.Sign(claims, time.Now())
}

// findPeer responds and reports false unless the peer of the request's path exists.
func (a *roomAPI) findPeer(c *gin.Context) (room.Room, token.Claims, bool) {
	id, peer := room.ID(c.Param("room_id")), c.Param("id")
	r, err := a.Rooms.Get(room.WithAttendingPeers(c.Request.Context(), peer), id)
	if err == nil && !slices.ContainsFunc(r.Peers, func(p room.Peer) bool { return p.ID == peer }) {
		err = room.ErrPeerNotFound
	}
	if err != nil {
		a.peerFailed(c, id, peer, err)
	}
	return r, token.Claims{Room: string(id), Peer: peer}, err == nil
}

// peerOptionsFailed tells of the faults that come before wrong options.
func (a *roomAPI) peerOptionsFailed(c *gin.Context, id room.ID) {
	r, err := a.Rooms.Get(c.Request.Context(), id)
	switch limit := r.Config.MaxPeers; {
	case err != nil:
		a.errors.roomFailed(c, id, err)
	case a.PeersDisabled:
		a.peerFailed(c, id, "", room.ErrPeersDisabled)
	case limit != nil && len(r.Peers) >= *limit:
		a.peerFailed(c, id, "", room.ErrPeerLimit)
	default:
		a.errors.refuseBody(c, "'options' must be an object, and 'options.enableSimulcast' true or false")
	}
}

// deletePeer is DELETE /room/:room_id/peer/:id, perhaps with a reason.
func (a *roomAPI) deletePeer(c *gin.Context) {
	id, peer := room.ID(c.Param("room_id")), c.Param("id")
	given, _ := paramsOf(c.Request).get("reason")
	reason, err := room.ReadRemovalReason(given)
	if err != nil {
		writeError(c.Writer, http.StatusBadRequest, explainInput(err).Error())
		return
	}
	if err := a.Rooms.RemovePeer(c.Request.Context(), id, peer, reason); err != nil {
		a.peerFailed(c, id, peer, err)
		return
	}
	noContent(c)
}

func (a *roomAPI) peerFailed(c *gin.Context, id room.ID, peer string, err error) {
	operations.NoteCause(c.Request.Context(), err)
	if errors.Is(err, room.ErrPeersDisabled) {
		a.errors.warn(c, "unset FJ_WEBRTC_USED on the room's node, and restart it")
	}
	texts := errorTexts{
		{room.ErrNoModeration, fmt.Sprintf("The node that holds room %s runs Fishjam, which has no permissions, muting and messages", id)},
		{admit.ErrNoHostTools, fmt.Sprintf("The node that holds room %s runs Fishjam, which has no host tools", id)},
		{admit.ErrLocked, fmt.Sprintf("Room %s is locked; unlock it, or add the peer with exempt: true", id)},
		{admit.ErrDenied, fmt.Sprintf("A host has denied this identity entry to room %s; admit it, or add the peer with exempt: true", id)},
		{room.ErrNoIdentities, noIdentitiesText(id)},
		{room.ErrNoAgents, fmt.Sprintf("The node that holds room %s runs Fishjam, which has no agents, hidden viewers and manual subscriptions", id)},
		{room.ErrHiddenViewer, fmt.Sprintf("Peer %s is a hidden viewer, which cannot publish", peer)},
		{room.ErrNotManual, fmt.Sprintf("Peer %s was not added with subscribeMode manual", peer)},
		{room.ErrSourceNotFound, fmt.Sprintf("Room %s has no such publisher or track", id)},
		{room.ErrIdentityTaken, fmt.Sprintf("Another peer of room %s has this identity, or one with other options", id)},
		{room.ErrPeerNotFound, fmt.Sprintf("Peer %s does not exist", peer)},
		{room.ErrPeersDisabled, "Peers of type webrtc are disabled on this Fishjam"},
		{room.ErrPeerLimit, fmt.Sprintf("Reached webrtc peers limit in room %s", id)},
	}
	if !texts.refuse(c.Writer, err) {
		a.errors.roomFailed(c, id, err)
	}
}
