//go:build e2e

package mixed

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/elixir"
)

func TestFishjamJoinsAClusterWithProjects(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"off", "spanning"} {
		realSubtest(t, mode, func(t *testing.T) {
			w := newWorld(t)
			f := w.fjord("f1@localhost", "FJ_ROOM_ROUTING", mode, "FJ_RESOURCES_BASE_PATH", t.TempDir())
			var created struct{ Data clinic }
			testkit.Within(t, 10*time.Second, "the project is created", func() bool {
				status, text, _ := f.Do(http.MethodPost, "/project", `{"name":"clinic","maxRooms":6}`)
				return status == http.StatusCreated && json.Unmarshal([]byte(text), &created) == nil
			})
			c := created.Data
			w.double("old@localhost", elixir.Fishjam, "f1@localhost")

			const problem = "media servers that do not know them: old@localhost"
			testkit.Within(t, 10*time.Second, "fjord check fails", func() bool {
				code, out := check(t, f)
				return code == 1 && strings.Contains(out, problem)
			})

			backend := f.As(c.Key.Secret)
			for i := range 2 {
				for _, r := range []testkit.Room{
					backend.MustPostRoom(t, `{}`),
					backend.MustPostRoom(t, fmt.Sprintf(`{"roomId":"own-%d"}`, i)),
					f.MustPostRoom(t, fmt.Sprintf(`{"roomId":%q}`, project.ID(c.ID).Room(fmt.Sprint("operators-", i)))),
				} {
					if status, _, _ := backend.Do(http.MethodGet, "/room/"+r.ID, ""); status != http.StatusOK {
						t.Errorf("room %s at %s gets %d", r.ID, r.Address, status)
					}
				}
			}
			if status, text, _ := backend.Do(http.MethodPost, "/room", `{}`); status != http.StatusTooManyRequests {
				t.Errorf("beyond the limit: %d %s", status, text)
			}
			if r := f.MustPostRoom(t, `{}`); r.Address != addressOf("old@localhost") {
				t.Errorf("a room without a project is at %s", r.Address)
			}

			if status, text, _ := f.Do(http.MethodDelete, c.path(), ""); status != http.StatusNoContent {
				t.Fatalf("the deletion of the project: %d %s", status, text)
			}
			if _, out := check(t, f); strings.Contains(out, problem) {
				t.Errorf("without a project:\n%s", out)
			}
		})
	}
}
