package httpapi_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/room"
)

// roomWithSecrets is every room.
type roomWithSecrets struct{ room.Service }

func (roomWithSecrets) Get(_ context.Context, id room.ID) (room.Room, error) {
	return room.Room{ID: id, Config: room.Config{WebhookURL: new("https://backend.test/secret-path")}, Components: []room.Component{
		{ID: "camera", Type: room.ComponentRTSP, Properties: map[string]any{"sourceUri": "rtsp://camera.test/secret-path"}},
		{ID: "phone", Type: room.ComponentSIP, Properties: map[string]any{"registrarCredentials": map[string]any{"username": "secret-user"}}},
	}}, nil
}

func TestReadOnlyKeySeesNoURLOrAccountOfARoom(t *testing.T) {
	keys := testProjects(t)
	key, err := keys.AddKey(t.Context(), "", true, "")
	if err != nil {
		t.Fatal(err)
	}

	api := httpapi.New(httpapi.Options{Rooms: roomWithSecrets{}, Token: "token", Projects: keys})
	for bearer, want := range map[string]int{"token": 3, key.Secret: 0} {
		w := sendAs(api, bearer, http.MethodGet, "/room/r", "")
		if w.Code != http.StatusOK || strings.Count(w.Body.String(), "secret") != want {
			t.Errorf("%d %s, want %d secrets", w.Code, w.Body, want)
		}
	}
}
