package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/config"
)

// The names are the server's, which the check's own environment need not have.
func TestUnknownVariablesFailOnlyTheStrictCheck(t *testing.T) {
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprint(w, `{"data":{"members":1,"unknownVariables":["FJ_REQUIRE_SIGNED_URL"]}}`)
	}))
	defer api.Close()
	sys := config.Env(map[string]string{"FJ_PORT": api.URL[strings.LastIndex(api.URL, ":")+1:]})

	for flags, want := range map[string]int{"": exitOK, "--peers": exitOK, "--json": exitOK, "--strict": exitFailure, "--json --strict": exitFailure} {
		var out, warnings strings.Builder
		status := dispatch(strings.Fields("fjord check "+flags), call{stdout: &out, stderr: &warnings, sys: sys})
		if status != want || !strings.Contains(warnings.String(), "warning: FJ_REQUIRE_SIGNED_URL is not a variable") {
			t.Errorf("fjord check %s: status %d: %s%s", flags, status, &out, &warnings)
		}
	}
}
