package twirp

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func TestUnknownNamesWarn(t *testing.T) {
	var log strings.Builder
	mux := New(func(*http.Request) (bool, error) { return true, nil }, slog.New(slog.NewTextHandler(&log, nil)))
	Handle(mux, "a/B", func(_ context.Context, _ bool, in *lkpb.CreateSIPOutboundTrunkRequest) (*lkpb.CreateSIPOutboundTrunkRequest, error) {
		return in, nil
	})
	for fields, names := range map[string][]string{
		`"transport":"SIP_TRANSPORT_TLS","authPassword":"a","headers":{"X-A":"b"}`:          nil,
		`"transport":"hunter2","media_encryption":"hunter2","headers":{"X-A":"b"}`:          {"trunk.transport", "trunk.media_encryption"},
		`"auth_pasword":"hunter2","media":{"encrypt":"hunter2"},"transport":3,"numbers":[]`: {"trunk.auth_pasword", "trunk.media.encrypt"},
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/twirp/a/B", strings.NewReader(`{"trunk":{"name":"kept",`+fields+`}}`))
		r.Header.Set("Content-Type", typeJSON)
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, r)
		warnings := w.Header().Values("Warning")
		if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), "kept") || len(warnings) != len(names) {
			t.Errorf("%s: %d %s, warnings %q", fields, w.Code, w.Body, warnings)
		}
		for _, name := range names {
			if !strings.Contains(strings.Join(warnings, ""), name) || !strings.Contains(log.String(), name) {
				t.Errorf("%s is not in %q, or not in the log", name, warnings)
			}
		}
	}
	if strings.Contains(log.String(), "hunter2") {
		t.Errorf("the log has a value: %s", &log)
	}
}
