package httpapi

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/room"
)

// dial is POST /sip/:room_id/:component_id/call. Numbers and null pass, as in
// the original; objects and lists fail there.
func (a *api) dial(c *gin.Context) {
	id, component := room.ID(c.Param("room_id")), c.Param("component_id")
	number, ok := paramsOf(c.Request).get("phoneNumber")
	switch number.(type) {
	case nil, string, json.Number, bool:
	default:
		ok = false
	}
	if !ok {
		a.refuseBody(c, "'phoneNumber' must be a string of digits")
		return
	}
	if err := a.Components.Dial(c.Request.Context(), id, component, inspect(number)); errors.Is(err, room.ErrComponentType) {
		writeError(c.Writer, http.StatusBadRequest, fmt.Sprintf("Component %s is not a SIP component", component))
		return
	} else if errors.Is(err, room.ErrPhoneNumber) {
		writeError(c.Writer, http.StatusBadRequest, "Invalid phone number: "+cmp.Or(inspect(number), "it is empty"))
		return
	} else if errors.Is(err, room.ErrInCall) {
		writeError(c.Writer, http.StatusBadRequest, fmt.Sprintf("Component %s is already in a call", component))
		return
	} else if errors.Is(err, room.ErrCallLimit) {
		writeError(c.Writer, http.StatusServiceUnavailable, "Reached the limit of phone calls on this node"+reasonIn(err, room.ErrCallLimit))
		return
	} else if err != nil {
		a.noComponent(c, http.StatusBadRequest, id, component, err)
		return
	}
	writeText(c.Writer, http.StatusCreated, "Successfully schedule calling phone_number: "+inspect(number))
}

// endCall is DELETE /sip/:room_id/:component_id/call.
func (a *api) endCall(c *gin.Context) {
	id, component := room.ID(c.Param("room_id")), c.Param("component_id")
	if err := a.Components.EndCall(c.Request.Context(), id, component); errors.Is(err, room.ErrComponentType) {
		writeError(c.Writer, http.StatusBadRequest, fmt.Sprintf("Component %s is not SIP component", component))
		return
	} else if err != nil {
		a.noComponent(c, http.StatusBadRequest, id, component, err)
		return
	}
	noContent(c)
}
