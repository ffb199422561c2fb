package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// createdJSON is the answer to POST /room. Both address keys are given so that
// Fishjam's and Jellyfish's clients find theirs.
type createdJSON struct {
	FishjamAddress   string   `json:"fishjam_address"`
	JellyfishAddress string   `json:"jellyfish_address"`
	Room             roomJSON `json:"room"`
}

// createRoom is POST /room.
func (a *roomAPI) createRoom(c *gin.Context) {
	cfg, err := roomConfig(paramsOf(c.Request), a.IgnoreRoomID)
	if err != nil {
		advise(c.Writer, roomFieldAdvice(paramsOf(c.Request), err))
		writeError(c.Writer, http.StatusBadRequest, err.Error())
		return
	}
	if caller, _ := callerOf(c.Request); cfg.RoomID != "" {
		cfg.RoomID = room.ID(caller.Project.Room(string(cfg.RoomID)))
	}
	if refuseUnread(c) || refuseTooLarge(c, cfg.CheckLimits()) || a.refuseWebhook(c, cfg) {
		return
	}
	created, err := a.Rooms.Create(c.Request.Context(), cfg)
	if err != nil {
		if cfg.RoomID == "" {
			cfg.RoomID = created.Room.ID
		}
		a.createFailed(c, cfg.RoomID, err)
		return
	}
	a.warnOfRegion(c, cfg.Region)
	notesOf(c).room = string(created.Room.ID)
	writeJSON(c.Writer, http.StatusCreated, data{createdJSON{
		FishjamAddress:   created.Address,
		JellyfishAddress: created.Address,
		Room:             toJSON(created.Room, a.Webhooks).forClient(c.Request),
	}})
}

// refuseWebhook tells a project at once of an address that no webhook would reach. The sender checks each connection.
func (a *roomAPI) refuseWebhook(c *gin.Context, cfg room.Config) bool {
	caller, _ := callerOf(c.Request)
	owner := cmp.Or(caller.Project, project.Of(cfg.RoomID))
	if owner == "" {
		return false
	}

	to, err := url.Parse(cfg.Webhook())
	isRefused := err == nil && owner.Addresses(a.WebhookAllow).RefusesLiteral(to.Hostname())
	if isRefused {
		writeError(c.Writer, http.StatusBadRequest, "webhookUrl: "+owner.AddressRefusal(to.Hostname(), "FJ_WEBHOOK_ALLOW"))
	}
	return isRefused
}

func (a *roomAPI) warnOfRegion(c *gin.Context, region string) {
	if text := room.RegionWarning(a.Rooms, region); text != "" {
		a.errors.warn(c, text)
	}
}

// createErrors are the endings of the texts that refuse a creation.
var createErrors = errorTexts{
	{room.ErrExists, "room already exists"},
	{room.ErrCatchingUp, room.ErrCatchingUp.Error()},
	{room.ErrMessageBacklog, room.ErrMessageBacklog.Error()},
	{room.ErrSuspended, room.ErrSuspended.Error()},
	{room.ErrUnconfirmed, room.ErrUnconfirmed.Error()},
	{room.ErrUnreachable, "unable to communicate with designated Fishjam instance"},
	{room.ErrDraining, "this Fishjam instance takes no new rooms"},
}

func (a *roomAPI) createFailed(c *gin.Context, id room.ID, err error) {
	if refuseNotStored(c, id, err) {
		return
	}
	for cause, status := range map[error]int{room.ErrProjectLimit: http.StatusTooManyRequests, room.ErrNoProject: http.StatusBadRequest} {
		if errors.Is(err, cause) {
			writeError(c.Writer, status, "Cannot add the room, because "+err.Error())
			return
		}
	}

	status, ending := createErrors.find(err)
	switch text := fmt.Sprintf("Cannot add room with id %q - %s", string(id), ending); {
	case ending == "":
		a.errors.internalError(c, err)
	case errors.Is(err, room.ErrExists):
		a.errors.writeRoomError(c, room.ErrExists, text, id)
	default:
		adviseOn(c.Writer, err)
		writeError(c.Writer, status, text)
	}
}

// listRooms is GET /room.
func (a *roomAPI) listRooms(c *gin.Context) {
	rooms, err := a.Rooms.List(c.Request.Context())
	if errors.Is(err, room.ErrUnreachable) && !errors.Is(err, room.ErrCatchingUp) {
		writeError(c.Writer, http.StatusServiceUnavailable, "A node has not listed its rooms; retry the request")
		return
	}
	if err != nil {
		a.errors.roomFailed(c, "", err)
		return
	}
	writeJSON(c.Writer, http.StatusOK, data{roomList{rooms, c.Request, a.Webhooks}})
}

// showRoom is GET /room/:room_id.
func (a *roomAPI) showRoom(c *gin.Context) {
	id := room.ID(c.Param("room_id"))
	r, err := a.Rooms.Get(c.Request.Context(), id)
	if err != nil {
		a.errors.roomFailed(c, id, err)
		return
	}
	writeJSON(c.Writer, http.StatusOK, data{toJSON(r, a.Webhooks).forClient(c.Request)})
}

// deleteRoom is DELETE /room/:room_id. It answers when the room has ended.
func (a *roomAPI) deleteRoom(c *gin.Context) {
	id := room.ID(c.Param("room_id"))
	if err := a.Rooms.Delete(c.Request.Context(), id); err != nil {
		a.errors.roomFailed(c, id, err)
		return
	}
	noContent(c)
}
