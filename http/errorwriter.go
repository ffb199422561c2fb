package httpapi

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomerr"
	"github.com/fjord-media/fjord/internal/wire/operations"
)

// errorWriter writes the warnings and error responses that several handler types share.
type errorWriter struct {
	Logger    *slog.Logger
	warnings  *logx.Repeats
	addresses roomAddresses
}

// warn reports a problem with a request in a Warning header, in the log, and in the error of a call from Erlang.
// It does not use the body, which stays Fishjam's. The caller bounds the length of text.
func (e errorWriter) warn(c *gin.Context, text string) {
	operations.NoteDetail(c.Request.Context(), text)
	e.adviseAndLog(c, text)
}

// adviseAndLog is advise for a mistake of the backend, whose SDK may hide the header.
func (e errorWriter) adviseAndLog(c *gin.Context, text string) {
	advise(c.Writer, text)
	route := c.Request.Method + " " + c.FullPath()
	e.warnings.Log(slog.LevelWarn, route+" "+text, route+": "+text, "request_id", c.Writer.Header().Get("X-Request-Id"))
}

// refuseBody responds with Fishjam's text for a wrong body, and gives the cause as a warning.
func (e errorWriter) refuseBody(c *gin.Context, cause string) {
	e.warn(c, cause)
	writeError(c.Writer, http.StatusBadRequest, invalidBody)
}

// refuseTooLarge responds to a room.ErrTooLarge, and reports whether err is one.
func refuseTooLarge(c *gin.Context, err error) bool {
	if !errors.Is(err, room.ErrTooLarge) {
		return false
	}
	writeError(c.Writer, roomerr.Status(room.ErrTooLarge), reason.After("Input too large", err, room.ErrTooLarge))
	return true
}

func (e errorWriter) roomFailed(c *gin.Context, id room.ID, err error) {
	operations.NoteCause(c.Request.Context(), err)
	texts := errorTexts{
		{room.ErrInvalidID, fmt.Sprintf("Invalid room ID: %s", id)},
		{room.ErrCatchingUp, "This node is still copying the rooms of the cluster; retry the request"},
		{room.ErrSuspended, fmt.Sprintf("Room %s is suspended while its node starts, stops or is drained; retry the request", id)},
		{room.ErrUnconfirmed, fmt.Sprintf("No other node has confirmed the change of room %s; retry the request", id)},
		{room.ErrUnreachable, fmt.Sprintf("Unable to reach Fishjam instance holding room %s", id)},
		{room.ErrUnsupported, fmt.Sprintf("A node that serves room %s does not support this request", id)},
	}
	switch {
	case refuseTooLarge(c, err), refuseNotStored(c, id, err):
	case errors.Is(err, room.ErrNotFound):
		e.writeRoomError(c, room.ErrNotFound, "Room "+string(id)+" does not exist", id)
	case texts.refuse(c.Writer, err), refuseDeclared(c.Writer, err):
	default:
		e.internalError(c, err)
	}
}

func (e errorWriter) internalError(c *gin.Context, err error) {
	e.Logger.ErrorContext(c.Request.Context(), "request failed",
		"request_id", c.Writer.Header().Get("X-Request-Id"),
		"method", c.Request.Method, "path", c.Request.URL.Path, "error", err)
	writeDetail(c.Writer, http.StatusInternalServerError)
}

// writeRoomError is writeError that names the other node which has the room. Without request
// routing, a node would otherwise say both that a room exists and that it does not.
func (e errorWriter) writeRoomError(c *gin.Context, err error, text string, id room.ID) {
	var name, address string
	found, advice := false, noRoomAdvice
	if _, fault := callerOf(c.Request); fault == "" { // other clients may not make the node search the cluster
		name, address, found = e.addresses.nodeOf(c.Request.Context(), id)
	}
	if found {
		advice = elsewhereAdvice
	}
	if errors.Is(err, room.ErrNotFound) {
		adviseIfAsked(c.Writer, c.Request, advice)
	}
	adviseOn(c.Writer, err)
	if !found {
		writeError(c.Writer, roomerr.Status(err), text)
		return
	}
	c.Header("Fjord-Room-Address", address)
	writeJSON(c.Writer, roomerr.Status(err), map[string]string{"errors": text, "fishjam_address": address, "node": name})
}

// refuseNotStored responds to a room.ErrNotStored, and reports whether err is one.
func refuseNotStored(c *gin.Context, id room.ID, err error) bool {
	if !errors.Is(err, room.ErrNotStored) {
		return false
	}
	text := reason.After("Cannot store the change of room "+string(id), err, room.ErrNotStored) + "; retry the request"
	advise(c.Writer, "a node cannot write its state file in FJ_RESOURCES_BASE_PATH; see fjord check")
	writeError(c.Writer, roomerr.Status(room.ErrNotStored), text)
	return true
}
