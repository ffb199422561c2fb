package listener

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestRedirectStaysOnTheHost(t *testing.T) {
	for target, want := range map[string]string{
		"/dashboard?a=b%20c":          "/dashboard?a=b%20c",
		"//other.example.com/":        "//other.example.com/",
		"http://other.example.com/up": "/up",
		"*":                           "/",
	} {
		w := httptest.NewRecorder()
		RedirectTo("call.example.com:8443/media").ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodPost, target, nil))
		if got := w.Header().Get("Location"); w.Code != http.StatusPermanentRedirect || got != "https://call.example.com:8443"+want {
			t.Errorf("%s: %d %s", target, w.Code, got)
		}
	}
}
