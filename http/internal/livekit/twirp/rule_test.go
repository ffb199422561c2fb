package twirp

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/http/internal/audit"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

type claims project.Caller

func (c claims) Backend() project.Caller { return project.Caller(c) }

// serve returns the status of a request, and its audit log.
func serve(t *testing.T, c claims, rule Rule, body string) (int, string) {
	t.Helper()
	var log strings.Builder
	mux := New(func(*http.Request) (claims, error) { return c, nil }, slog.New(slog.DiscardHandler))
	mux.Audit = audit.New(slog.New(slog.NewJSONHandler(&log, nil)))
	Handle(mux, "a/B", rule, func(_ context.Context, _ claims, in *lkpb.UpdateParticipantRequest) (*lkpb.UpdateParticipantRequest, error) {
		return in, nil
	})

	r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/twirp/a/B", strings.NewReader(body))
	r.Header.Set("Content-Type", typeJSON)
	w := httptest.NewRecorder()
	mux.ServeHTTP(w, r)
	return w.Code, log.String()
}

func TestRulesAndTheirAuditLines(t *testing.T) {
	const unknown Rule = -1
	all := []Rule{ServerChange, ServerRead, ProjectChange, ProjectRead, unknown}
	for c, takes := range map[claims][]Rule{
		{Key: "configured"}:                             all,
		{Key: "own", Project: "a"}:                      {ProjectChange, ProjectRead},
		{Key: "reader", Project: "a", ReadOnly: true}:   {ProjectRead},
		{Key: "support", SeesAll: true, ReadOnly: true}: {ProjectRead},
	} {
		for _, rule := range all {
			status, log := serve(t, c, rule, "{}")
			isTaken := slices.Contains(takes, rule)
			needsLine := !isTaken || rule != ServerRead && rule != ProjectRead
			if (status == http.StatusOK) != isTaken || strings.Contains(log, c.Key) != needsLine {
				t.Errorf("%s with the rule %d: %d %s", c.Key, rule, status, log)
			}
		}
	}
}

func TestAuditLineHasOnlyTheTarget(t *testing.T) {
	_, log := serve(t, claims{Key: "key"}, ProjectChange, `{"room":"talk","identity":"ana room=other","name":"private","metadata":"private"}`)
	if !strings.Contains(log, `"target":"identity=\"ana room=other\" room=talk"`) || strings.Contains(log, "private") {
		t.Error(log)
	}
}

func TestChangeThatPanicsHasAnAuditLine(t *testing.T) {
	var log strings.Builder
	mux := New(func(*http.Request) (claims, error) { return claims{Key: "key"}, nil }, slog.New(slog.DiscardHandler))
	mux.Audit = audit.New(slog.New(slog.NewJSONHandler(&log, nil)))
	Handle(mux, "a/B", ProjectChange, func(context.Context, claims, *lkpb.UpdateParticipantRequest) (*lkpb.UpdateParticipantRequest, error) {
		panic("after the change")
	})

	defer func() {
		if recover() == nil || !strings.Contains(log.String(), `"target":"room=talk","status":500`) {
			t.Errorf("the log is %q", log.String())
		}
	}()
	r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/twirp/a/B", strings.NewReader(`{"room":"talk"}`))
	r.Header.Set("Content-Type", typeJSON)
	mux.ServeHTTP(httptest.NewRecorder(), r)
}
