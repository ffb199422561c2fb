package mixed

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
)

// An invitation works on every node, also after a takeover, until its room is deleted.
func TestInvitationIsBoundToItsRoom(t *testing.T) {
	for _, routing := range []string{"transparent", "spanning"} {
		simlab.Subtest(t, routing, func(t *testing.T) {
			names := []string{"f1@localhost", "f2@localhost"}
			nodes := newWorld(t).fjords(names, "FJ_ROOM_ROUTING", routing, "FJ_SECRET_KEY_BASE", strings.Repeat("a", 64))
			members(t, 10*time.Second, 2, nodes...)
			home, other, name := nodes[0], nodes[1], names[0]
			if home.MustPostRoom(t, `{"roomId":"standup"}`).Address != addressOf(name) {
				home, other, name = other, home, names[1]
			}
			answers := func(f *testkit.Fjord, method, path, body string, want int) (answer string) {
				t.Helper()
				testkit.Within(t, 10*time.Second, method+" "+path+" "+body+": "+http.StatusText(want), func() bool {
					status, text, err := f.Do(method, path, body)
					answer = text
					return err == nil && status == want
				})
				return answer
			}
			var bodies []string
			direct, onNode := "/room/standup/invitation", "/cluster/nodes/"+name+"/room/standup/invitation"
			for _, path := range []string{direct, onNode, direct + "?host=true&permanent=true", onNode + "?host=true&permanent=true"} {
				var made struct{ Data struct{ URL string } }
				if err := json.Unmarshal([]byte(answers(other, http.MethodPost, path, "", http.StatusCreated)), &made); err != nil {
					t.Fatal(err)
				}
				_, invitation, _ := strings.Cut(made.Data.URL, "#")
				bodies = append(bodies, `{"invitation":"`+invitation+`"}`)
			}
			join := func(want int, at ...*testkit.Fjord) {
				t.Helper()
				for _, f := range at {
					for _, body := range bodies {
						answers(f, http.MethodPost, "/call/join", body, want)
					}
				}
			}
			join(http.StatusCreated, nodes...)
			for _, host := range bodies[2:] {
				var joined struct {
					Data struct{ Peer struct{ ID string } }
				}
				if err := json.Unmarshal([]byte(answers(home, http.MethodPost, "/call/join", host, http.StatusCreated)), &joined); err != nil {
					t.Fatal(err)
				}
				answers(other, http.MethodPost, "/call/peer/"+joined.Data.Peer.ID+"/remove", host, http.StatusNoContent)
			}
			answers(other, http.MethodPost, onNode+"?host=true", "", http.StatusCreated)
			var made, joined struct{ Data struct{ URL, Token string } }
			_ = json.Unmarshal([]byte(answers(other, http.MethodPost, direct+"?host=true&validSeconds=3", "", http.StatusCreated)), &made)
			_, invitation, _ := strings.Cut(made.Data.URL, "#")
			short := `{"invitation":"` + invitation + `"}`
			_ = json.Unmarshal([]byte(answers(other, http.MethodPost, "/call/join", short, http.StatusCreated)), &joined)
			session := `{"invitation":"` + invitation + `","token":"` + joined.Data.Token + `"}`
			answers(other, http.MethodPost, "/call/meeting", short, http.StatusGone)
			answers(other, http.MethodPost, "/call/end", session, http.StatusNoContent)
			if routing == "spanning" {
				home.Kill(t)
				nodes = []*testkit.Fjord{other}
			}
			join(http.StatusCreated, other)
			answers(other, http.MethodPost, "/call/recordings", session, http.StatusOK)
			answers(other, http.MethodDelete, "/room/standup", "", http.StatusNoContent)
			answers(other, http.MethodPost, "/room", `{"roomId":"standup"}`, http.StatusCreated)
			for _, f := range nodes {
				answers(f, http.MethodGet, "/room/standup", "", http.StatusOK)
			}
			join(http.StatusNotFound, nodes...)
			answers(other, http.MethodPost, "/call/recordings", session, http.StatusNotFound)
		})
	}
}
