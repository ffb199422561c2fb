package httpapi

import (
	"fmt"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// meetingRoutes adds each host tool for the backend.
func (a *roomAPI) meetingRoutes(auth gin.IRoutes) {
	const prefix = "/room/:room_id/"
	auth.GET(prefix+"meeting", a.showMeeting)
	auth.PATCH(prefix+"meeting", a.backendTool(admit.Configure))
	auth.POST(prefix+"end", a.endMeeting)
	for tool, below := range toolPaths() {
		auth.POST(prefix+below+string(tool), a.backendTool(tool))
	}
}

func (a *roomAPI) backendTool(tool admit.Tool) gin.HandlerFunc {
	return func(c *gin.Context) {
		command, err := readCommand(tool, c.Param("id"), paramsOf(c.Request))
		if err != nil {
			writeError(c.Writer, http.StatusBadRequest, err.Error())
			return
		}

		if !a.refuseAbsent(c, command.Except) {
			a.apply(c, actionsOf(command)...)
		}
	}
}

// endMeeting is POST /room/:room_id/end.
func (a *roomAPI) endMeeting(c *gin.Context) {
	ctx, id := c.Request.Context(), room.ID(c.Param("room_id"))
	r, err := a.Rooms.Get(room.WithAttendingPeers(ctx), id)
	if err == nil {
		err = meetingEnd{a.Rooms, a.Logger}.carryOut(ctx, r)
	}
	if err != nil {
		a.peerFailed(c, id, "", err)
		return
	}
	noContent(c)
}

// refuseAbsent responds if an entry of except matches no peer, and reports whether it has. With a misspelled
// one, the command would mute the presenter, or unmute a peer that must stay muted.
func (a *roomAPI) refuseAbsent(c *gin.Context, except []string) bool {
	if len(except) == 0 {
		return false
	}

	id := room.ID(c.Param("room_id"))
	r, err := a.Rooms.Get(c.Request.Context(), id)
	if err != nil {
		a.errors.roomFailed(c, id, err)
		return true
	}

	for i, name := range except {
		if indexOfPeer(r, name) < 0 {
			writeError(c.Writer, http.StatusBadRequest, fmt.Sprintf("except[%d] is neither the id nor the identity of a peer in this room", i))
			return true
		}
	}
	return false
}

// backendMeetingJSON is the response to GET /room/:room_id/meeting.
type backendMeetingJSON struct {
	Away   []awayJSON `json:"away"`
	Exempt []string   `json:"exempt,omitempty"` // those who are connected
	meetingJSON
}

func (a *roomAPI) showMeeting(c *gin.Context) {
	id := room.ID(c.Param("room_id"))
	r, err := a.Rooms.Get(room.WithAway(room.WithAttendingPeers(c.Request.Context()), ""), id)
	if err != nil {
		a.errors.roomFailed(c, id, err)
		return
	}

	meeting := backendMeetingJSON{Away: awayToJSON(r), meetingJSON: meetingToJSON(r)}
	for _, p := range r.Peers {
		if p.Exempt && p.Status == room.Connected {
			meeting.Exempt = append(meeting.Exempt, p.ID)
		}
	}
	writeJSON(c.Writer, http.StatusOK, data{meeting})
}
