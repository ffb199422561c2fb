package httpapi

import (
	"context"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	roomtype "github.com/fjord-media/fjord/internal/rooms/roomtype"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/room"
)

// revoker revokes the invitations of a room, for the backend and for hosts.
type revoker struct {
	enforced func() bool // Options.RevokesInvitations
}

// revoke returns the edition of the invitations that follow. This node chooses it, because its copy of a
// spanning room may lag behind the owner's response. admit.ErrNoHostTools.
func (v revoker) revoke(ctx context.Context, rooms room.Service, peers room.PeerService, r room.Room) (int64, error) {
	if v.enforced != nil && !v.enforced() {
		return 0, admit.ErrNoHostTools
	}
	edition := r.Meeting.NextEdition(time.Now().UnixMicro())
	if err := room.Moderate(ctx, peers, r.ID, room.HostAction{Command: admit.Command{Tool: admit.Revoke, Edition: edition}}); err != nil {
		return 0, err
	}
	r, err := rooms.Get(roomtype.WithAttendingPeers(ctx), r.ID) // a concurrent revocation may have made a later edition
	return max(edition, r.Meeting.Edition()), err
}

// newLinksJSON is the response to POST /room/:room_id/revoke_invitations.
type newLinksJSON struct {
	invitationJSON
	HostURL string `json:"hostUrl"`
}

// revokeInvitations is POST /room/:room_id/revoke_invitations.
func (a *roomAPI) revokeInvitations(c *gin.Context) {
	grant, fault := readInvitation(paramsOf(c.Request))
	if grant.Host || grant.Viewer { // ignoring them would give a link with other rights than intended
		fault = "Expected neither host nor viewer, because the response has a link for guests and one for hosts"
	}
	if fault != "" {
		writeError(c.Writer, http.StatusBadRequest, fault)
		return
	}
	r, ok := a.roomForInvitations(c)
	if !ok {
		return
	}
	edition, err := a.revoker.revoke(c.Request.Context(), a.Rooms, a.Peers, r)
	if err != nil {
		a.peerFailed(c, r.ID, "", err)
		return
	}
	grant.Room, grant.Edition = c.Param("room_id"), edition
	guests, ok := a.link(c, grant)
	if !ok {
		return
	}
	grant.Host, grant.Chat = true, true
	if hosts, ok := a.link(c, grant); ok {
		writeJSON(c.Writer, http.StatusCreated, data{newLinksJSON{guests, hosts.URL}})
	}
}

// renewedJSON is the response to POST /call/revoke_invitations. It is empty if the host's invitation has expired.
type renewedJSON struct {
	HostInvitation  string `json:"hostInvitation,omitempty"`
	GuestInvitation string `json:"guestInvitation,omitempty"`
}

// revokeInvitations is POST /call/revoke_invitations. The new invitations end when the host's would have,
// so a host cannot extend its own access.
func (a *callAPI) revokeInvitations(c *gin.Context) {
	r, ok := a.hostedRoom(c)
	if !ok {
		return
	}
	edition, err := a.revoker.revoke(c.Request.Context(), a.Rooms, a.Peers, r)
	if err != nil {
		a.joinFailed(c, err)
		return
	}
	a.Logger.Info("Host link used", "action", "revoke the invitations", "room_id", r.ID)
	var renewed renewedJSON
	// An invitation that hostedRoom has not accepted by itself is a revoked one, which may be a guest's or another room's.
	invited, err := a.invitation(c)
	if err == nil && invited.Host && invited.Room == string(r.ID) {
		invited.Edition = edition
		renewed.HostInvitation = a.Tokens.Invite(invited)
		invited.Host = false
		renewed.GuestInvitation = a.Tokens.Invite(invited)
	}
	writeJSON(c.Writer, http.StatusCreated, data{renewed})
}
