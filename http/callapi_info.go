package httpapi

import (
	"cmp"
	"errors"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/room"
)

// callInfoJSON is the response to POST /call/info.
type callInfoJSON struct {
	Room             string   `json:"room"`
	Chat             bool     `json:"chat"`
	Host             bool     `json:"host"`
	Recordable       bool     `json:"recordable"`
	Recording        bool     `json:"recording"`
	Streaming        bool     `json:"streaming"`
	Name             string   `json:"name,omitempty"`             // of a join token's user
	GuestInvitation  string   `json:"guestInvitation,omitempty"`  // for a host to pass on
	ViewerInvitation string   `json:"viewerInvitation,omitempty"` // likewise
	Viewer           bool     `json:"viewer,omitempty"`
	Expired          bool     `json:"expired,omitempty"` // only its session is valid
	RecordingAdvice  string   `json:"recordingAdvice,omitempty"`
	Revoked          bool     `json:"revoked,omitempty"` // which is why it has Expired
	LastEnd          int64    `json:"lastEnd"`           // in Unix milliseconds; it tells one meeting of the room from the next
	Hosts            []string `json:"hosts,omitempty"`   // the ids of those in the call, for a visitor who has a peer
	entryJSON
}

// callInfo is POST /call/info: what a visitor needs to know before joining.
func (a *callAPI) callInfo(c *gin.Context) {
	if text, isJoinToken := a.joinToken(c); isJoinToken {
		a.joinTokenInfo(c, text)
		return
	}
	invited, r, err := a.caller(c)
	if err != nil {
		a.refuseLink(c, err)
		return
	}

	info := infoOf(r)
	info.Room, info.Chat, info.Host, info.Viewer = invited.Room, invited.Chat, invited.Host, invited.Viewer
	info.Recordable, info.Expired = invited.Host && a.recordable(r), invited.Until.IsZero()
	if link, err := a.linkAtAnyTime(c); err == nil {
		info.Revoked = r.Meeting.Revokes(link.Edition)
	}
	if guest, isGuest := a.guestToken(c); isGuest && guest.Room == invited.Room {
		info.addPeer(r, guest.Peer)
	}

	if invited.Host {
		info.RecordingAdvice = a.recordingAdvice()
	}
	if invited.Host && !info.Expired {
		invited.Host = false
		info.GuestInvitation = a.Tokens.Invite(invited.Invitation)
		invited.Viewer = true
		info.ViewerInvitation = a.Tokens.Invite(invited.Invitation)
	}
	writeJSON(c.Writer, http.StatusOK, data{info})
}

// joinTokenInfo is callInfo for a link with a join token. It creates neither the room nor the peer.
func (a *callAPI) joinTokenInfo(c *gin.Context, text string) {
	request, ok := a.readJoinToken(c, text)
	if !ok {
		return
	}

	r, err := a.Admission.Rooms().Get(room.WithAttendingPeers(c.Request.Context(), request.peer.Identity.Subject), request.room)
	missing := errors.Is(err, room.ErrNotFound)
	switch {
	case missing && request.create == nil:
		a.joinFailed(c, errRoomNotOpen)
		return
	case err != nil && !missing:
		a.joinFailed(c, err)
		return
	}

	identity := request.peer.Identity
	name, _ := identity.Attributes.Map()["name"].(string)
	info := infoOf(r)
	info.Room, info.Name = string(request.room), cmp.Or(name, identity.Subject)
	info.Chat, info.Viewer = request.peer.Permissions.Effective().SendMessages, identity.Hidden
	info.addPeer(r, identity.Subject)
	writeJSON(c.Writer, http.StatusOK, data{info})
}

// addPeer lets the record of a visitor's peer replace what its link says. name is the peer's id or identity.
func (info *callInfoJSON) addPeer(r room.Room, name string) {
	own := indexOfPeer(r, name)
	if own < 0 || r.Peers[own].Waiting {
		return
	}

	info.Viewer = r.Peers[own].Identity.Hidden
	for _, p := range r.Peers {
		if p.Host && p.Status == room.Connected {
			info.Hosts = append(info.Hosts, p.ID)
		}
	}
}

// infoOf has the fields that are the same for every link to a room.
func infoOf(r room.Room) callInfoJSON {
	return callInfoJSON{
		Recording: len(recordingsOf(r)) > 0, Streaming: isStreamed(r), entryJSON: entryOf(r),
		LastEnd: time.UnixMicro(r.Meeting.LastEnd()).UnixMilli(),
	}
}
