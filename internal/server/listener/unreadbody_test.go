package listener

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestSmallUnreadBodyIsDiscarded(t *testing.T) {
	for size, left := range map[int]int{5: 0, maxUnread + 1: maxUnread + 1} {
		body := strings.NewReader(strings.Repeat("x", size))
		r := httptest.NewRequest(http.MethodGet, "/", body)
		r.ProtoMajor = 2
		takingStreams(http.NotFoundHandler(), time.Minute).ServeHTTP(httptest.NewRecorder(), r)
		if body.Len() != left {
			t.Errorf("%d of %d bytes are unread, want %d", body.Len(), size, left)
		}
	}
}
