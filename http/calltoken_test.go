package httpapi_test

import (
	"net/http"
	"testing"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit"
)

func TestCallLinkThatIsOpenedEarly(t *testing.T) {
	s := startSurface(t, nil)
	admission := &httpapi.Admission{Keys: token.JoinKeys{[]byte(testkit.JoinKey)}, Rooms: func() room.Service { return s.rooms }}
	api := surfaceAPI(s, func(o *httpapi.Options) { o.Admission = admission })
	link := func(claims map[string]any) string { return testkit.JoinToken(testkit.JoinKey, "visit", "ana", claims) }

	early := link(map[string]any{"nbf": time.Now().Add(10 * time.Minute).Unix()})
	for range 30 { // more than the limit of wrong links
		wantAsVisitor(t, api, "info", early, http.StatusBadRequest, "not valid yet")
	}
	wantAsVisitor(t, api, "info", link(map[string]any{"nbf": "tomorrow"}), http.StatusBadRequest, "Ask for a new one")

	valid := link(nil)
	wantAsVisitor(t, api, "info", valid, http.StatusNotFound, "has not begun yet")
	newRoom(t, s, room.Config{RoomID: "visit"})
	wantAsVisitor(t, api, "info", valid, http.StatusOK, `"room":"visit"`)
	admission.Deletions.Add("visit", time.Now().Add(time.Second).UnixMilli())
	wantAsVisitor(t, api, "info", valid, http.StatusNotFound, "This call has ended.")
}
