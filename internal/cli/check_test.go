package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/config"
)

func TestCheckFailsOnTheErrorsThatItPrints(t *testing.T) {
	const (
		warning = `{"severity":"warning","text":"W."}`
		setting = `{"severity":"error","setting":"FJ_JOIN_KEY","text":"S."}`
		down    = `{"severity":"error","kind":"link","about":"c","text":"D."}`
		unknown = `{"severity":"error","kind":"link","about":"d","text":"U."}`
		apart   = `{"severity":"error","kind":"link","about":"b","text":"A."}`
		upload  = `{"severity":"error","kind":"upload","text":"R."}`
		bucket  = `{"severity":"error","kind":"upload","setting":"FJ_S3_BUCKET","text":"B."}`
		silent  = `{"severity":"error","kind":"no_media","text":"M."}`
		busy    = `{"severity":"error","kind":"overload","text":"O."}`
		disk    = `{"severity":"error","kind":"disk","text":"F."}`
	)
	for _, c := range []struct {
		problems, flags string
		view, status    int
		want            string
	}{
		{warning, "", http.StatusOK, exitOK, "W."},
		{warning + "," + setting, "", http.StatusOK, exitFailure, "error on a: S."},
		{setting, "--changing=FJ_WEBHOOK_URL,FJ_JOIN_KEY_FILE", http.StatusOK, exitOK, "warning on a: S."},
		{setting, "--changing=FJ_WEBHOOK_URL", http.StatusOK, exitFailure, "error on a: S."},
		{setting, "--changing=FJ_JOINKEY", http.StatusOK, exitUsage, "FJ_JOINKEY is not a variable"},
		{down, "", http.StatusOK, exitOK, "warning: D."},
		{down, "--peers", http.StatusOK, exitFailure, "error: D."},
		{down, "--peers --expect=2", http.StatusOK, exitOK, "warning: D."},
		{unknown, "--peers", http.StatusOK, exitFailure, "warning: U."}, // the status is that of c
		{apart, "--expect=2", http.StatusOK, exitFailure, "error: A."},
		{upload + "," + silent + "," + busy, "", http.StatusOK, exitOK, "warning on a: R."},
		{upload + "," + bucket, "", http.StatusOK, exitFailure, "error on a: B."},
		{disk, "", http.StatusOK, exitFailure, "error on a: F."},
		{"", "--strict", http.StatusOK, exitOK, "ready"},
		{warning, "--strict", http.StatusOK, exitFailure, "warning on a: W."},
		{upload, "--strict", http.StatusOK, exitFailure, "warning on a: R."},
		{down, "--strict", http.StatusOK, exitFailure, "warning: D."},
		{setting, "--strict --changing=FJ_JOIN_KEY", http.StatusOK, exitOK, "warning on a: S."},
		{setting, "--json", http.StatusOK, exitFailure, `"S."`},
		{setting, "--json --changing=FJ_JOIN_KEY", http.StatusOK, exitOK, `"S."`},
		{warning, "--json", http.StatusOK, exitOK, `"W."`},
		{down, "--json", http.StatusOK, exitOK, `"D."`},
		{down, "--json --peers", http.StatusOK, exitFailure, `"D."`},
		{`{"severity":"warning","kind":"folder","text":"B."}`, "--strict", http.StatusOK, exitFailure, "warning on a: B."},
		{`{"severity":"warning","kind":"panic","text":"B."}`, "--strict", http.StatusOK, exitOK, "warning on a: B."},
		{`{"severity":"warning","kind":"address_certificate","text":"B."}`, "--strict", http.StatusOK, exitOK, "warning on a: B."},
		{`{"severity":"warning","kind":"socket_buffers","text":"B."}`, "--strict", http.StatusOK, exitOK, "warning on a: B."},
		{`{"severity":"warning","kind":"ffmpeg","text":"B."}`, "--strict", http.StatusOK, exitOK, "warning on a: B."},
		{warning, "--json --strict", http.StatusOK, exitFailure, `"W."`},
		{"", "--json", http.StatusInternalServerError, exitFailure, "fjord check: status 500"},
		{"", "", http.StatusInternalServerError, exitFailure, "error: The server has not reported its problems"},
	} {
		api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/cluster" {
				_, _ = fmt.Fprint(w, `{"data":{"node":"a","members":2,"nodes":[{"node":"c","missing":true}]}}`)
				return
			}
			w.WriteHeader(c.view)
			_, _ = fmt.Fprintf(w, `{"data":{"nodes":[{"node":"a","state":"up"},{"node":"b","state":"up"},{"node":"c","state":"down"},{"node":"d","state":"down"}],"problems":[%s]}}`,
				strings.ReplaceAll(c.problems, `"text"`, `"node":"a","text"`))
		}))
		var out strings.Builder
		sys := config.Env(map[string]string{"FJ_PORT": api.URL[strings.LastIndex(api.URL, ":")+1:]})
		status := dispatch(strings.Fields("fjord check "+c.flags), call{stdout: &out, stderr: &out, sys: sys})
		if api.Close(); status != c.status || !strings.Contains(out.String(), c.want) {
			t.Errorf("%+v: status %d: %s", c, status, &out)
		}
	}
}
