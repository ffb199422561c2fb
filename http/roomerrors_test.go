package httpapi

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomerr"
)

func TestErrorsWithoutATextOfTheRoute(t *testing.T) {
	for _, c := range []struct {
		err  error
		want string
	}{
		{room.ErrUnsupported, `501 {"errors":"A node that serves room r does not support this request"}`},
		{&roomerr.Error{Code: "later", Status: http.StatusConflict, Text: "the poll has ended"}, `409 {"errors":"the poll has ended"}`},
	} {
		w := httptest.NewRecorder()
		ctx, _ := gin.CreateTestContext(w)
		ctx.Request = httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", nil)
		new(roomAPI).peerFailed(ctx, "r", "p", fmt.Errorf("room r: %w", c.err))
		if got := fmt.Sprint(w.Code, " ", w.Body); got != c.want {
			t.Errorf("%s, want %s", got, c.want)
		}
	}
}
