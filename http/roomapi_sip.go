package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomerr"
)

// dial is POST /sip/:room_id/:component_id/call. Whole numbers and null pass, as in
// the original; objects and lists fail there.
func (a *roomAPI) dial(c *gin.Context) {
	id, component := room.ID(c.Param("room_id")), c.Param("component_id")
	number, ok := paramsOf(c.Request).get("phoneNumber")
	switch number.(type) {
	case nil, string, bool: // readFields has made a string of a whole number. 1.5 must not dial 15.
	default:
		ok = false
	}
	if !ok {
		a.errors.refuseBody(c, "'phoneNumber' must be a string of digits")
		return
	}
	if refuseUnread(c) {
		return
	}

	if err := a.Rooms.Dial(c.Request.Context(), id, component, inspect(number)); err != nil {
		texts := errorTexts{
			{room.ErrComponentType, fmt.Sprintf("Component %s is not a SIP component", component)},
			{room.ErrPhoneNumber, "Invalid phone number: " + cmp.Or(inspect(number), "it is empty")},
			{room.ErrInCall, fmt.Sprintf("Component %s is already in a call", component)},
			{room.ErrCallLimit, reason.After("Reached the limit of phone calls on this node", err, room.ErrCallLimit)},
		}
		if !texts.refuse(c.Writer, err) {
			a.noComponent(c, http.StatusBadRequest, id, component, err)
		}
		return
	}
	writeText(c.Writer, http.StatusCreated, "Successfully schedule calling phone_number: "+inspect(number))
}

// endCall is DELETE /sip/:room_id/:component_id/call.
func (a *roomAPI) endCall(c *gin.Context) {
	id, component := room.ID(c.Param("room_id")), c.Param("component_id")
	if err := a.Rooms.EndCall(c.Request.Context(), id, component); errors.Is(err, room.ErrComponentType) {
		writeError(c.Writer, roomerr.Status(room.ErrComponentType), fmt.Sprintf("Component %s is not SIP component", component))
		return
	} else if err != nil {
		a.noComponent(c, http.StatusBadRequest, id, component, err)
		return
	}
	noContent(c)
}

// getCall is GET /sip/:room_id/:component_id/call.
func (a *roomAPI) getCall(c *gin.Context) {
	id, component := room.ID(c.Param("room_id")), c.Param("component_id")
	status, err := a.Rooms.Call(c.Request.Context(), id, component)
	if err != nil {
		a.callFailed(c, id, component, err)
		return
	}
	writeJSON(c.Writer, http.StatusOK, map[string]any{"data": status.Fields()})
}

// sendDTMF is POST /sip/:room_id/:component_id/dtmf.
func (a *roomAPI) sendDTMF(c *gin.Context) {
	id, component := room.ID(c.Param("room_id")), c.Param("component_id")
	given, _ := paramsOf(c.Request).get("digits")
	digits, _ := given.(string)
	err := room.ErrDTMF
	if digits != "" {
		err = a.Rooms.SendDTMF(c.Request.Context(), id, component, digits)
	}
	if err != nil {
		a.callFailed(c, id, component, err)
		return
	}
	noContent(c)
}

func (a *roomAPI) callFailed(c *gin.Context, id room.ID, name string, err error) {
	texts := errorTexts{
		{room.ErrComponentType, fmt.Sprintf("Component %s is not a SIP component", name)},
		{room.ErrDTMF, fmt.Sprintf("'digits' must be a string of 1 to %d of the characters 0-9, *, #, A-D and comma", component.MaxDTMF)},
		{room.ErrNoCallAudio, fmt.Sprintf("The call of component %s is not connected, or is on hold", name)},
		{room.ErrDTMFQueue, fmt.Sprintf("At most %d DTMF digits can wait to be sent", component.MaxDTMF)},
		{room.ErrNoPhones, fmt.Sprintf("The node that holds room %s runs Fishjam, which has no call states and DTMF", id)},
	}
	if !texts.refuse(c.Writer, err) {
		a.noComponent(c, http.StatusNotFound, id, name, err)
	}
}
