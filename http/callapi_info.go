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
	AdviceCode       string   `json:"recordingAdviceCode,omitempty"`
	RecordsAudioOnly bool     `json:"recordsAudioOnly,omitempty"`
	Revoked          bool     `json:"revoked,omitempty"` // which is why it has Expired
	LastEnd          int64    `json:"lastEnd"`           // in Unix milliseconds; it tells one meeting of the room from the next
	Hosts            []string `json:"hosts,omitempty"`   // the ids of those in the call, for a visitor who has a peer
	FrameOrigins     []string `json:"frameOrigins"`      // those that the page may exchange messages with

	Appearance appearanceJSON `json:"appearance,omitzero"`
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

	info := a.infoOf(invited.Room, r)
	info.Chat, info.Host, info.Viewer = invited.Chat, invited.Host, invited.Viewer
	info.Recordable, info.Expired = invited.Host && a.recordable(r), invited.Until.IsZero()
	if link, err := a.linkAtAnyTime(c); err == nil {
		info.Revoked = r.Meeting.Revokes(link.Edition)
	}
	if guest, isGuest := a.guestToken(c); isGuest && guest.Room == invited.Room {
		info.addPeer(r, guest.Peer)
	}

	if invited.Host {
		info.RecordingAdvice, info.AdviceCode = a.recordingAdvice()
		info.RecordsAudioOnly = a.Recorder.NoFFmpeg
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
	info := a.infoOf(string(request.room), r)
	info.Name = cmp.Or(name, identity.Subject)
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

// infoOf has the fields that are the same for every link to a room. r is zero before a join token creates it.
func (a *callAPI) infoOf(id string, r room.Room) callInfoJSON {
	return callInfoJSON{
		Room: id, Appearance: a.brands.appearance(id),
		Recording: isRecorded(r), Streaming: isStreamed(r), entryJSON: entryOf(r),
		LastEnd: time.UnixMicro(r.Meeting.LastEnd()).UnixMilli(), FrameOrigins: a.frameOrigins,
	}
}
