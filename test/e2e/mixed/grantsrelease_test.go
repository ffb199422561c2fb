//go:build e2e

package mixed

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// Release 24202af3 keeps LiveKit's further grants only in the session. They must hold whichever node
// owns the room, admits the token and takes the backend's request.
func TestLiveKitGrantsBesideARelease(t *testing.T) {
	t.Parallel()
	for _, ownerIsOlder := range []bool{false, true} {
		realSubtest(t, fmt.Sprint("older owner ", ownerIsOlder), func(t *testing.T) {
			release, found := testkit.ReleaseBinary(t, "24202af3")
			if !found {
				t.Log("this clone lacks the commit, so both nodes run the current version")
			}
			c, env := spanlab.New(t), map[string]string{"FJ_LIVEKIT_KEYS": "key: " + grantsSecret}
			owner, other := c.AddNode(env), c.AddNode(env)
			map[bool]*spanlab.Node{true: owner, false: other}[ownerIsOlder].Binary = release
			owner.Env["FJ_DIST_NODES"] = owner.Name // it creates the room alone
			owner.Start()
			testkit.Within(t, spanlab.Limit, "the owner is ready", func() bool { return owner.Status(http.MethodGet, "/readyz", "") == http.StatusOK })
			var created struct{ Room struct{ ID string } }
			owner.Request(http.MethodPost, "/room", `{}`, &created)
			other.Start()
			c.WaitTrunks(spanlab.Limit)
			l := &grantsLab{layoutLab: &layoutLab{Cluster: c, t: t}, room: created.Room.ID}
			for _, nodes := range [][2]*spanlab.Node{{owner, other}, {other, owner}} {
				l.entry, l.backend = nodes[0], nodes[1]
				ana := l.join(l.token("ana", `,"canUpdateOwnMetadata":true,"canPublishSources":["screen_share_audio"]`))
				if ana.publishes("MICROPHONE") || !ana.publishes("SCREEN_SHARE_AUDIO") || !ana.renames() {
					t.Errorf("by its token at %s: %v", l.entry.Name, ana.may)
				}
				if l.permit(noMicrophone); ana.publishes("MICROPHONE") || !ana.publishes("CAMERA") || ana.renames() {
					t.Errorf("a withdrawal at %s has no effect", l.backend.Name)
				}
				if l.permit(mayPublish + `,"canUpdateMetadata":true`); !ana.publishes("MICROPHONE") || !ana.renames() {
					t.Errorf("a grant at %s has no effect", l.backend.Name)
				}
				l.call("RemoveParticipant", "")
				time.Sleep(time.Second) // the next token must be of a later second
			}
		})
	}
}
