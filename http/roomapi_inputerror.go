package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/operations"
)

// explainInput turns a room.InputError about permissions or a removal into the text of a response.
func explainInput(err error) error {
	var bad *room.InputError
	switch {
	case !errors.As(err, &bad):
		return err
	case bad.Fault == room.FieldUnknown:
		return fmt.Errorf("Unknown permission %.64q, expected one of: %s", bad.Field, bad.Expected)
	}
	return fmt.Errorf("Expected %s to be %s, got: %s", bad.Field, bad.Expected, inspect(bad.Got))
}

// refuseOptions responds to invalid options of a component. Most keep Fishjam's text, which does not
// name the cause.
func (a *roomAPI) refuseOptions(c *gin.Context, err error) {
	operations.NoteCause(c.Request.Context(), err)
	var bad *room.InputError
	switch {
	case !errors.As(err, &bad):
		a.errors.internalError(c, err)
	case bad.Fault == room.FieldMissing:
		advise(c.Writer, fmt.Sprintf("send '%s' within 'options'; /docs has the options of each type", bad.Field))
		writeError(c.Writer, http.StatusBadRequest, fmt.Sprintf("Required field %q missing", bad.Field))
	case slices.Contains([]string{"options.format", "options.framerate", "options.loop"}, bad.Field):
		a.errors.warn(c, err.Error())
		writeError(c.Writer, http.StatusBadRequest, invalidBody+": "+err.Error())
	default:
		a.errors.refuseBody(c, err.Error())
	}
}
