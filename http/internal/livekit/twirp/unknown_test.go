package twirp

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func TestUnknownNamesAreNotDroppedInSilence(t *testing.T) {
	var log strings.Builder
	mux := New(func(*http.Request) (claims, error) { return claims{}, nil }, slog.New(slog.NewTextHandler(&log, nil)))
	Handle(mux, "a/B", ServerChange, func(_ context.Context, _ claims, in *lkpb.CreateSIPOutboundTrunkRequest) (*lkpb.CreateSIPOutboundTrunkRequest, error) {
		return in, nil
	})
	for fields, want := range map[string]string{
		`"transport":"SIP_TRANSPORT_TLS","authPassword":"a","headers":{"X-A":"b"}`: `200 \[\] .*kept`,
		`"transport":"hunter2","media_encryption":"hunter2"`:                       `501 .*trunk.media_encryption.*trunk.transport`,
		`"auth_pasword":"hunter2","media":{"encrypt":"hunter2"}`:                   `501 .*trunk.auth_pasword.*auth_password`,
		`"later":"hunter2"`: `200 \[299 .*trunk.later.*kept`,
		`"numbers":1`:       `400 .*malformed`,
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/twirp/a/B", strings.NewReader(`{"trunk":{"name":"kept",`+fields+`}}`))
		r.Header.Set("Content-Type", typeJSON)
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, r)

		got := fmt.Sprint(w.Code, " ", w.Header().Values("Warning"), " ", w.Body)
		if !regexp.MustCompile("^"+want).MatchString(got) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: %s, want %s", fields, got, want)
		}
	}
	if !strings.Contains(log.String(), "trunk.later") || strings.Contains(log.String(), "hunter2") {
		t.Errorf("the log lacks the ignored field, or has a value: %s", &log)
	}
}
