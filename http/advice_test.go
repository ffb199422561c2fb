package httpapi_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/operations"
)

// Erlang programs match these texts, and the reason {invalid, Field, Text} depends on the names in them.
func TestAdviceStaysOutOfTheErrorsOfOperations(t *testing.T) {
	s := startSurface(t, nil)
	newRoom(t, s, room.Config{RoomID: "r"})
	runner := operations.Runner{Token: "token", Handler: surfaceAPI(s, func(o *httpapi.Options) { o.ComponentsUsed = []string{"recording", "file"} })}
	disabled := func(kind string) string {
		return "Components of type " + kind + " are disabled on this Fishjam: add " + kind + " to FJ_COMPONENTS_USED on the room's node, and restart it"
	}
	const add = "/room/r/component"
	for _, c := range []struct {
		path   string
		fields map[string]any
		want   string
	}{
		{add, map[string]any{"type": "recording", "options": map[string]any{"format": "msr"}}, "Incompatible video codec enforced in room r"},
		{add, map[string]any{"type": "file"}, `Required field "filePath" missing`},
		{add, map[string]any{"type": "hls"}, disabled("hls")},
		{add, map[string]any{"type": "sip"}, disabled("sip")},
		{add, map[string]any{"type": "rtmp"}, disabled("rtmp")},
		{"/room", map[string]any{"maxPeers": "5"}, "Expected maxPeers to be a number, got: 5"},
	} {
		_, err := runner.Run(t.Context(), operations.Request{Method: http.MethodPost, Path: c.path, InBody: true, Fields: c.fields})
		if err == nil || err.Error() != c.want {
			t.Errorf("%v: %v, want %s", c.fields, err, c.want)
		}
	}
}

func sendWithHeader(api http.Handler, method, path string, header http.Header) http.Header {
	r, w := httptest.NewRequest(method, path, nil), httptest.NewRecorder()
	r.Header = header
	api.ServeHTTP(w, r)
	return w.Header()
}

func TestOtherOriginsCanAskForAdviceAndReadIt(t *testing.T) {
	s := startSurface(t, nil)
	api := s.Config.Handler
	for path, exposed := range map[string]string{"/room/r/peer": "Warning", "/whip/r": "Location, Link, ETag, Accept-Post, Accept-Patch, Retry-After, Warning"} {
		for asked, want := range map[string]bool{"authorization": false, "authorization,prefer": true} {
			h := sendWithHeader(api, http.MethodOptions, path, http.Header{"Access-Control-Request-Method": {"POST"}, "Access-Control-Request-Headers": {asked}})
			if allowed := h.Get("Access-Control-Allow-Headers"); strings.Contains(allowed, "Prefer") != want {
				t.Errorf("%s with %s allows %s", path, asked, allowed)
			}
		}
		h := sendWithHeader(api, http.MethodPost, path, http.Header{"Authorization": {"Bearer wrong"}, "Prefer": {"advice"}})
		if h.Get("Warning") == "" || h.Get("Access-Control-Expose-Headers") != exposed {
			t.Errorf("%s: %v", path, h)
		}
	}
}

func TestLiveKitsKeysAreAdvisedOnlyIfMissing(t *testing.T) {
	s := startSurface(t, nil)
	keys := httpapi.LiveKitKeys{Configured: []httpapi.LiveKitKey{{Name: "key", Secret: "secret"}}}
	for liveKit, want := range map[*httpapi.LiveKit]string{{}: "FJ_LIVEKIT_KEYS", {Keys: keys}: "no such route"} {
		api := surfaceAPI(s, func(o *httpapi.Options) {
			o.LiveKit, o.Admission = liveKit, &httpapi.Admission{Rooms: func() room.Service { return s.rooms }}
		})
		if warning := sendWithHeader(api, http.MethodGet, "/rtc/other", http.Header{}).Get("Warning"); !strings.Contains(warning, want) {
			t.Errorf("got %s, want %s", warning, want)
		}
	}
}
