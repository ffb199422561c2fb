package access

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestServerWithoutANameAllowsOnlyItsOwnPageOnLoopback(t *testing.T) {
	for _, c := range []struct {
		host, requested, origin string
		want                    bool
	}{
		{"0.0.0.0:8080", "localhost:8080", "http://localhost:8080", true},
		{"[::]:8080", "127.0.0.1:8080", "http://127.0.0.1:8080", true},
		{"0.0.0.0:8080", "localhost:8080", "http://localhost:3000", false},
		{"0.0.0.0:8080", "other.test:8080", "http://other.test:8080", false},
		{"media.test:8080", "localhost:8080", "http://localhost:8080", false},
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+c.requested+"/socket/peer/websocket", nil)
		r.Header.Set("Origin", c.origin)
		if (Origins{Host: c.host}).Allows(r) != c.want {
			t.Errorf("%+v", c)
		}
	}
}
