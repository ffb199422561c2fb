//go:build e2e

package mixed

import (
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// A host at a current node records in a room of release 0.4.0. What that node cannot do gets 501.
//
//fjord:soak needs a particular release
func TestHostBesideAnOlderNode(t *testing.T) {
	t.Parallel()
	release, found := testkit.ReleaseBinary(t, "24202af3")
	for _, routing := range []string{"transparent", "spanning"} {
		realSubtest(t, routing, func(t *testing.T) {
			c := spanlab.New(t)
			for _, binary := range []string{"", release} {
				n := c.AddNode(map[string]string{"FJ_ROOM_ROUTING": routing, "FJ_PEER_HOST": "", "FJ_COMPONENTS_USED": "recording", "FJ_RESOURCES_BASE_PATH": t.TempDir()})
				delete(n.Env, "FJ_REGION")
				n.Binary = binary
				n.Start()
			}
			awaitSigning(t, c, routing)
			for _, owner := range c.Nodes {
				var l admissionLab
				testkit.Within(t, spanlab.Limit, owner.Name+" has a room", func() bool {
					l = newAdmissionLab(t, c, `{}`)
					_, rooms, _ := owner.Do(http.MethodGet, "/cluster/rooms?search="+l.room, "")
					return strings.Contains(rooms, `[{"node":"`+owner.Name)
				})
				l.hostMeeting(found && owner.Binary != "")
			}
		})
	}
}

func (l admissionLab) hostMeeting(ownerIsOlder bool) {
	t, current, older := l.t, l.Nodes[0], l.Nodes[1]
	var made struct{ URL string }
	current.Request(http.MethodPost, "/room/"+l.room+"/invitation", `{"host":true}`, &made)
	_, invitation, _ := strings.Cut(made.URL, "#")
	host := `{"invitation":"` + invitation + `"}`
	var account spanlab.Account
	current.Request(http.MethodPost, "/call/join", host, &account)
	client := l.enters(older, account.Token, "")
	current.Request(http.MethodPost, "/call/recording/start", host, nil)
	older.Request(http.MethodPost, "/call/recording/stop", host, nil)
	testkit.Within(t, spanlab.Limit, "the host learns how the recording has ended", func() bool {
		_, list, _ := current.Do(http.MethodPost, "/call/recordings", host)
		return strings.Contains(list, `"state":"finished","problem"`)
	})

	permanent, _, _ := current.Do(http.MethodPost, "/room/"+l.room+"/invitation", `{"permanent":true}`)
	end, _, _ := current.Do(http.MethodPost, "/call/end", host)
	switch {
	case ownerIsOlder && permanent == http.StatusNotImplemented && end == http.StatusNotImplemented:
	case ownerIsOlder || permanent != http.StatusCreated || end != http.StatusNoContent:
		t.Errorf("the owner is older: %t; permanent: %d, end: %d", ownerIsOlder, permanent, end)
	default:
		if err := <-client.closed; websocket.CloseStatus(err) != websocket.StatusNormalClosure || !strings.Contains(err.Error(), "the host has ended the call") {
			t.Error(err)
		}
	}
}
