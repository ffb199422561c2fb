package httpapi_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/room"
)

// echoedComponents adds nothing, and shows a component's options as its properties.
type echoedComponents struct{ room.Service }

func (echoedComponents) AddComponent(_ context.Context, _ room.ID, cfg room.ComponentConfig) (room.Component, error) {
	return room.Component{ID: "c", Type: cfg.Type, Properties: cfg.Options}, nil
}

func TestCameraJoinsARoomWithoutACodec(t *testing.T) {
	s := startSurface(t, nil)
	api := surfaceAPI(s, func(o *httpapi.Options) { o.ComponentsUsed, o.Rooms = []string{"rtsp"}, echoedComponents{s.rooms} })
	newRoom(t, s, room.Config{RoomID: "any"})
	newRoom(t, s, room.Config{RoomID: "vp8", VideoCodec: new("vp8")})
	for _, c := range []struct {
		room, option string
		status       int
		warning      string
	}{
		{"any", ``, http.StatusBadRequest, "anyCodec"},
		{"any", `,"anyCodec":false`, http.StatusBadRequest, "anyCodec"},
		{"any", `,"anyCodec":true`, http.StatusCreated, ""},
		{"vp8", `,"anyCodec":true`, http.StatusBadRequest, "enforces VP8"},
	} {
		w, warning := warned(api, "POST /room/"+c.room+"/component", jsonContent, `{"type":"rtsp","options":{"sourceUri":"rtsp://127.0.0.1/a"`+c.option+`}}`)
		refused := w.Body.String() == `{"errors":"Incompatible video codec enforced in room `+c.room+`"}`
		if w.Code != c.status || refused != (c.warning != "") || !strings.Contains(warning, c.warning) {
			t.Errorf("%s%s: %d %s, warning %q", c.room, c.option, w.Code, w.Body, warning)
		}
	}
}
