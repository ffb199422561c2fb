package mixed

import (
	"bytes"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

func TestRemovedUserLeavesNoNameAndStaysOut(t *testing.T) {
	const identity, name, retention = "ana@example.com", "Ana Example", 30 * time.Second
	for mode, nodes := range map[string]int{"off": 1, "spanning": 2} {
		simlab.Subtest(t, mode, func(t *testing.T) {
			c := startSigningWith(t, nodes, mode, func(n *spanlab.Node) {
				n.Env["FJ_RESOURCES_BASE_PATH"], n.Env["FJ_EVENT_RETENTION"] = t.TempDir(), retention.String()
			})
			l := newAdmissionLab(t, c, `{"roomId":"weekly","persistent":true}`)
			token := l.sign(identity, claims{"iat": time.Now().Unix() - 5, "exp": time.Now().Unix() + 86400, "attributes": claims{"name": name}})
			client := l.enters(l.entry, token, "")
			testkit.Within(t, spanlab.Limit, "the user is stored", func() bool { return bytes.Contains(backupOf(t, l.owner), []byte(name)) })
			l.owner.Request(http.MethodDelete, l.firstPeer(), "", nil)
			_ = client.Close(websocket.StatusNormalClosure, "")
			time.Sleep(2 * retention)
			for range 2 {
				for _, n := range l.Nodes {
					for _, path := range []string{"/backup", "/events", "/room/weekly", "/room/weekly/report"} {
						status, body, err := n.Do(http.MethodGet, path, "")
						if status != http.StatusOK || strings.Contains(body, identity) || strings.Contains(body, name) {
							t.Errorf("%s of %s has the user, or fails: %d %v", path, n.Name, status, err)
						}
					}
				}
				l.refuses(token, "", "peer not found")
				for _, n := range l.Nodes {
					n.Signal(t, syscall.SIGTERM)
				}
				for _, n := range l.Nodes {
					n.WaitExit(t, spanlab.Limit)
				}
				for _, n := range l.Nodes {
					n.Start()
				}
				awaitSigning(t, c, mode)
			}
			l.enters(l.entry, l.sign(identity, claims{}), "")
		})
	}
}

func TestUsersWhoTimeOutLeaveNoName(t *testing.T) {
	const retention = 30 * time.Second
	for mode, nodes := range map[string]int{"off": 1, "spanning": 2} {
		simlab.Subtest(t, mode, func(t *testing.T) {
			c := startSigningWith(t, nodes, mode, func(n *spanlab.Node) {
				n.Env["FJ_RESOURCES_BASE_PATH"], n.Env["FJ_EVENT_RETENTION"] = t.TempDir(), retention.String()
			})
			l := newAdmissionLab(t, c, `{"roomId":"weekly","persistent":true,"peerDisconnectedTimeout":120}`)
			sign := func(name string) string {
				more := validForADay(time.Now().Add(-5 * time.Second))
				more["attributes"] = claims{"name": name + " Example"}
				return l.sign(name+"@example.com", more)
			}
			restricted := sign("ana")
			ana := l.enters(l.entry, restricted, "")
			l.owner.Request(http.MethodPatch, l.firstPeer(), `{"permissions":{"publishVideo":false}}`, nil)
			ben := l.enters(l.entry, sign("ben"), "")
			_, _ = ana.Close(websocket.StatusNormalClosure, ""), ben.Close(websocket.StatusNormalClosure, "")
			time.Sleep(4 * time.Minute)
			for range 2 {
				for _, n := range l.Nodes {
					for _, path := range []string{"/backup", "/events", "/room/weekly", "/room/weekly/report"} {
						status, body, err := n.Do(http.MethodGet, path, "")
						if status != http.StatusOK || strings.Contains(body, "@example.com") || strings.Contains(body, " Example") {
							t.Errorf("%s of %s has a user, or fails: %d %v", path, n.Name, status, err)
						}
					}
				}
				l.refuses(restricted, "", "peer not found")
				stopAll(t, c)
				for _, n := range l.Nodes {
					n.Start()
				}
				awaitSigning(t, c, mode)
			}
			l.enters(l.entry, sign("ben"), "")
		})
	}
}
