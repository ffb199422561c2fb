package httpapi_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit"
)

func TestLiveKitsWHIPRefusesMethodsThatDoNotFitThePath(t *testing.T) {
	s := startSurface(t, nil)
	api := surfaceAPI(s, func(o *httpapi.Options) {
		o.Sockets, o.LiveKit = s.sockets, &httpapi.LiveKit{Keys: httpapi.LiveKitKeys{Configured: []httpapi.LiveKitKey{{Name: "key", Secret: "secret"}}}}
		o.Admission = &httpapi.Admission{Rooms: func() room.Service { return s.rooms }}
	})
	jwt := testkit.SignJWT("secret", `{"alg":"HS256"}`, `{"iss":"key","sub":"ana","exp":4e9,"video":{"roomJoin":true,"room":"r"}}`)

	for _, c := range []struct{ method, path, allow string }{
		{http.MethodDelete, "/whip/v1", "GET,HEAD,POST,OPTIONS"},
		{http.MethodPatch, "/whip/v1", "GET,HEAD,POST,OPTIONS"},
		{http.MethodPost, "/whip/v1/PA_a", "GET,HEAD,PATCH,DELETE,OPTIONS"},
	} {
		r, w := httptest.NewRequestWithContext(t.Context(), c.method, c.path, nil), httptest.NewRecorder()
		r.Header.Set("Authorization", "Bearer "+jwt)

		api.ServeHTTP(w, r)
		if w.Code != http.StatusMethodNotAllowed || w.Header().Get("Allow") != c.allow {
			t.Errorf("%s %s: %d %s, Allow %q", c.method, c.path, w.Code, w.Body, w.Header().Get("Allow"))
		}
	}
}

func TestStreamKeyOfARoomNamedV1IsNotForLiveKit(t *testing.T) {
	s := startSurface(t, nil)
	api := surfaceAPI(s, func(o *httpapi.Options) {
		o.Sockets, o.LiveKit = s.sockets, &httpapi.LiveKit{Keys: httpapi.LiveKitKeys{Configured: []httpapi.LiveKitKey{{Name: "key", Secret: "secret"}}}}
		o.Admission = &httpapi.Admission{Rooms: func() room.Service { return s.rooms }}
	})
	key := s.tokens.StreamKey(token.Claims{Room: "v1", Peer: "p"}, true)

	w := fetch(api, "/whip/v1", "Authorization", "Bearer "+key)
	if w.Code != http.StatusNoContent {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}
