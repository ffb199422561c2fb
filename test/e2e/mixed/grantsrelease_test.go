//go:build e2e

package mixed

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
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

// Release f99d79c3 takes the reason only from the relay, so the leave has to wait for it.
func TestLiveKitLeaveHasItsReasonBesideARelease(t *testing.T) {
	t.Parallel()
	for older := range 2 {
		realSubtest(t, fmt.Sprint("older node ", older), func(t *testing.T) {
			release, found := testkit.ReleaseBinary(t, "f99d79c3")
			if !found {
				t.Log("this clone lacks the commit, so both nodes run the current version")
			}
			binaries := []string{"", ""}
			binaries[older] = release
			l := startBackendLab(t, layout{"spanning", "spanning", 2}, func(n *spanlab.Node) {
				ownRegion(n)
				n.Binary, binaries = binaries[0], binaries[1:]
			})
			l.Nodes[0].MustPostRoom(t, `{"roomId":"r"}`)
			for i, n := range l.Nodes {
				observer, _ := l.activate(l.Nodes[1-i], "observer")
				ana, sid := l.activate(n, "ana")
				ana.say("leave {reason: USER_REJECTED}")
				observer.seesLeave(sid, lkpb.DisconnectReason_USER_REJECTED)
				l.receives("participant_left ana DISCONNECTED USER_REJECTED")
				observer.leave()
				l.receives("participant_left observer DISCONNECTED CLIENT_INITIATED")
			}
		})
	}
}
