package httpapi_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/room"
)

func TestGuestIsToldOfIgnoredFields(t *testing.T) {
	s := startSurface(t, nil)
	api := surfaceAPI(s, nil)
	link, _ := invite(t, api, newRoom(t, s, room.Config{}), "")
	_, invitation, _ := strings.Cut(link, "#")

	const form = "application/x-www-form-urlencoded"
	for _, c := range []struct{ contentType, body, warning string }{
		{jsonContent, `{"invitation":"` + invitation + `","name":"Ana"}`, ""},
		{jsonContent, `{"invitation":"` + invitation + `","name":7}`, `299 - "'name' is ignored, because it is not a string"`},
		{form, "invitation=" + url.QueryEscape(invitation) + "&names=Ana", `299 - "unknown field 'names'; did you mean 'name'?"`},
	} {
		w := send(api, "", "/call/join", c.contentType, strings.NewReader(c.body))
		if warning := strings.Join(w.Header().Values("Warning"), "\n"); w.Code != http.StatusCreated || warning != c.warning {
			t.Errorf("%s: %d %q, want %q", c.body, w.Code, warning, c.warning)
		}
	}
}
