package auth

import (
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestHasVideoGrant(t *testing.T) {
	with := func(claims string) string { return "h." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".s" }
	for text, want := range map[string]bool{
		with(`{"video":{}}`): true, with(`{"room":"v1"}`): false, with(`{"video":{}}`) + ".x": false, "h.!.s": false, "key": false, "": false,
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/whip/v1", nil)
		r.Header.Set("Authorization", "Bearer "+text)
		if HasVideoGrant(r) != want {
			t.Errorf("%q: want %t", text, want)
		}
	}
}
