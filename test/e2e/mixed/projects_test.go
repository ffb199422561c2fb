package mixed

import (
	"errors"
	"fmt"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

func TestRevokedKeyEndsAtANodeThatHasMissedIt(t *testing.T) {
	withClinics(t, 3, "transparent", func(t *testing.T, l *clinicLab) {
		c, far := l.addClinic("clinic", ""), l.node(2)
		leaked := l.addKey(c.path(), "")
		socket, token := l.listen(far, leaked), leaked.sign(`"room":"talk","sub":"eve","create":true`)
		intruder, doctor := l.mustEnter(l.node(0), leaked, "talk", "eve"), l.mustEnter(l.node(0), c.Key, "talk", "ana")
		l.expectRefusal(l.enter(far, l.addKey(c.path(), `{"readOnly":true}`), "talk", "bob"), "read-only")
		l.expectRefusal(l.enter(far, clinicKey{leaked.ID, c.Key.Secret}, "talk", "bob"), "not signed with")

		l.Split(far)
		l.send(l.node(0), clinicKey{}, "DELETE "+c.path()+"/key/"+leaked.Secret, http.StatusServiceUnavailable, far.Name, "is revoked", "!"+leaked.Secret)
		l.send(l.node(1), leaked, "GET /validate", http.StatusUnauthorized)
		l.send(far, clinicKey{}, "PATCH "+c.path()+` {"maxRooms":5}`, http.StatusOK) // an edit at the stale node

		far.Host.Mend()
		testkit.Within(t, time.Minute, "the websocket closes", func() bool { return strings.Contains(socket.String(), "invalid token") })
		l.send(l.node(0), clinicKey{}, "DELETE "+c.path()+"/key/"+leaked.ID, http.StatusNoContent)
		for _, n := range l.Nodes {
			l.send(n, leaked, "GET /validate", http.StatusUnauthorized)
			l.expectRefusal(l.dialWebsocket(n, &attendee{name: "eve", token: token}), "is revoked")
		}

		cause, _ := intruder.ended()
		if _, ended := doctor.ended(); ended || !strings.Contains(cause, "its key is revoked") {
			t.Errorf("the client of the revoked key has ended with %q, and the other one: %t", cause, ended)
		}
		far.WaitLog(t, time.Second, `key=revoked:`+leaked.ID+` .*status=401 \[info\] audit`)
		l.expectNoSecretInLogs(leaked.Secret)
	})
}

func TestDeletedProjectNeverReturns(t *testing.T) {
	withClinics(t, 2, "off", func(t *testing.T, l *clinicLab) {
		old, absent := l.addClinic("clinic", ""), l.node(1)
		for i := range 6 {
			l.send(l.node(0), old.Key, fmt.Sprintf(`POST /room {"roomId":"r%d","persistent":true}`, i), http.StatusCreated)
		}
		l.send(absent, old.Key, "GET /room", http.StatusOK, old.ID)
		client := l.mustEnter(l.node(0), old.Key, "r0", "ana")
		time.Sleep(30 * time.Second)
		client.hangUp()

		absent.Terminate()
		l.send(l.node(0), clinicKey{}, "DELETE /project/clinic", http.StatusServiceUnavailable, "is deleted", absent.Name)
		l.send(l.node(0), clinicKey{}, "GET /room", http.StatusOK, "!"+old.ID)
		l.node(0).Terminate()
		testkit.Idle(90 * 24 * time.Hour)
		l.launch(l.node(0))
		time.Sleep(2 * time.Minute) // for what expires
		l.launch(absent)
		time.Sleep(5 * time.Second)

		next := l.addClinic("clinic", "")
		for _, n := range l.Nodes {
			l.send(n, old.Key, "GET /room", http.StatusUnauthorized)
			l.send(n, clinicKey{}, "GET /room", http.StatusOK, "!"+old.ID)
			l.send(n, clinicKey{}, `POST /room {"roomId":"`+old.ID+`--r0"}`, http.StatusBadRequest, "is deleted")
			l.send(n, clinicKey{}, `POST /room {"roomId":"clinic_pzzzzzzzzzz--r0"}`, http.StatusBadRequest, "does not exist: clinic_pzzzzzzzzzz")
			l.send(n, next.Key, "GET /usage", http.StatusOK, `"days":[]`)
			l.send(n, next.Key, "GET /usage?project="+old.ID, http.StatusNotFound)
			l.send(n, clinicKey{}, "GET /usage.csv?project="+old.ID, http.StatusOK, "date,project,participant_minutes,recorded_minutes\n", ","+old.ID+",0.50,0.00\n")
		}
	})
}

func TestLimitsOfAProject(t *testing.T) {
	for mode, nodes := range map[string]int{standalone: 1, "off": 2, "transparent": 2, "spanning": 2} {
		t.Run(mode, func(t *testing.T) {
			withClinics(t, nodes, mode, func(t *testing.T, l *clinicLab) {
				c, other := l.addClinic("small", `,"maxRooms":2,"maxPeers":3`), l.addClinic("other", "")
				l.send(l.node(0), c.Key, "POST /room", http.StatusCreated, c.ID+"--")
				var clients []*meetingClient
				for i := range 3 {
					clients = append(clients, l.mustEnter(l.node(i), c.Key, "talk", fmt.Sprint("user", i)))
					time.Sleep(settleTime)
				}

				for i := range nodes {
					l.send(l.node(i), c.Key, "POST /room", http.StatusTooManyRequests, "it may have 2 rooms at once")
					l.expectRefusal(l.enter(l.node(i), c.Key, "third", "ana"), "the project has reached its limit of")
					l.expectRefusal(l.enter(l.node(i), c.Key, "talk", "ana"), "the project has reached its limit of peers")
					l.mustEnter(l.node(i), other.Key, fmt.Sprint("room", i), "ana")
				}

				l.mustEnter(l.node(1), c.Key, "talk", "user0") // it reconnects
				clients[1].hangUp()
				time.Sleep(settleTime)
				l.mustEnter(l.node(0), c.Key, "talk", "ana")
				if n := l.node(0).Metric(`fjord_project_peers{project="`+c.ID) + l.node(1).Metric(`fjord_project_peers{project="`+c.ID); n != float64(6/nodes) {
					t.Errorf("the metrics count %v peers", n)
				}
			})
		})
	}
}

func TestJoinBeyondALimitCreatesNoRoom(t *testing.T) {
	for mode, nodes := range map[string]int{standalone: 1, "transparent": 2, "spanning": 2} {
		t.Run(mode, func(t *testing.T) {
			withClinics(t, nodes, mode, func(t *testing.T, l *clinicLab) {
				for limit, setting := range map[string]string{"rooms": `,"maxRooms":1`, "peers": `,"maxPeers":1`} {
					c := l.addClinic(limit, setting)
					home := l.openTalk(c)
					l.mustEnter(home, c.Key, "talk", "ana")
					time.Sleep(settleTime)

					for _, n := range l.Nodes {
						l.refusesEveryJoin(n, n, c.Key, "second", "project has reached its limit of "+limit)
						if limit == "peers" {
							l.refusesEveryJoin(n, home, c.Key, "talk", "project has reached its limit of peers")
						}
						l.send(n, c.Key, "GET /events", http.StatusOK, "room_created", "!second")
					}
				}
			})
		})
	}
}

// refusesEveryJoin tries both websockets and both kinds of WHIP. Fjord's goes to the room's node, because Go's client
// drops the token in a redirect.
func (l *clinicLab) refusesEveryJoin(n, home *spanlab.Node, k clinicKey, room, cause string) {
	l.t.Helper()
	l.expectRefusal(l.enter(n, k, room, "ben"), cause)

	token := tenantKey(k).joinToken(room, "cleo")
	_, response, err := websocket.Dial(l.t.Context(), "ws://"+n.Address+"/rtc?protocol=16&access_token="+token, &websocket.DialOptions{HTTPClient: n.Client()})
	if response == nil || response.StatusCode != http.StatusForbidden {
		l.t.Errorf("LiveKit's websocket at %s: %v", n.Name, err)
	}
	l.expect(n.As(token), apiRequest{http.MethodGet, "/rtc/validate", ""}, http.StatusForbidden, cause)

	l.sendWHIP(n, token, apiRequest{http.MethodPost, "/whip/v1?access_token=" + token, whipOffer}, http.StatusServiceUnavailable, cause)
	token = k.sign(fmt.Sprintf(`"room":%q,"sub":"studio","create":true`, room))
	l.sendWHIP(home, token, apiRequest{http.MethodPost, "/whip/" + room, whipOffer}, http.StatusServiceUnavailable, cause)
}

func TestFloodOfOneProjectGets429(t *testing.T) {
	withClinics(t, 1, standalone, func(t *testing.T, l *clinicLab) {
		loud, quiet := l.addClinic("loud", `,"maxRequestsPerSecond":2`), l.addClinic("quiet", "")
		second := l.addKey(loud.path(), "")
		for range 10 {
			l.send(l.node(0), loud.Key, "GET /room", http.StatusOK)
		}
		l.send(l.node(0), second, "GET /room", http.StatusTooManyRequests, "2 requests per second")
		l.send(l.node(0), quiet.Key, "GET /room", http.StatusOK)
		time.Sleep(time.Second)
		l.send(l.node(0), loud.Key, "GET /room", http.StatusOK)
	})
}

func TestProjectCannotUseTheServersNetworkOrFiles(t *testing.T) {
	withClinics(t, 1, standalone, func(t *testing.T, l *clinicLab) {
		c, n := l.addClinic("clinic", ""), l.node(0)
		l.send(n, c.Key, `POST /room {"roomId":"talk"}`, http.StatusCreated)
		for _, kind := range []string{"rtsp", "file", "sip"} {
			l.send(n, c.Key, `POST /room/talk/component {"type":"`+kind+`"}`, http.StatusForbidden, kind)
		}
	})
}

func TestAuditNamesWhoHasActed(t *testing.T) {
	withClinics(t, 1, standalone, func(t *testing.T, l *clinicLab) {
		c, n := l.addClinic("clinic", ""), l.node(0)
		l.send(n, c.Key, `POST /room {"roomId":"talk"}`, http.StatusCreated)
		l.send(n, c.Key, `POST /room/talk/message {"message":"a diagnosis"}`, http.StatusNoContent)
		l.send(n, c.Key, "GET /room/talk", http.StatusOK)
		l.send(n, c.Key, "GET /backup", http.StatusForbidden)
		l.send(n, c.Key, "DELETE /room/x%0Aforged%20key=api-token", http.StatusNotFound)
		l.send(n, clinicKey{Secret: "wrong-token"}, "DELETE /room/talk", http.StatusUnauthorized)
		_, _, err := n.Do(http.MethodGet, "/backup", "")
		l.must(err)

		type made struct {
			Data struct {
				URL, Token string
				Peer       struct{ ID string }
			}
		}
		_, link, _ := strings.Cut(decodeResponse[made](t, l.send(n, c.Key, `POST /room/talk/invitation {"host":true}`, http.StatusCreated)).Data.URL, "#")
		nobody := clinicKey{Secret: "-"}
		host := decodeResponse[made](t, l.send(n, nobody, fmt.Sprintf(`POST /call/join {"invitation":%q}`, link), http.StatusCreated)).Data
		l.send(n, nobody, fmt.Sprintf(`POST /call/settings?locked=true {"invitation":%q,"token":%q}`, link, host.Token), http.StatusNoContent)
		l.send(n, nobody, fmt.Sprintf(`POST /call/meeting {"invitation":%q}`, link), http.StatusOK)

		own, from := "key="+c.Key.ID+" project="+c.ID, " remote=127.0.0.1"
		want := []string{
			"key=api-token" + from + " method=POST target=/project created=" + c.ID + " status=201",
			own + from + " method=POST target=/room room_id=" + c.ID + "--talk status=201",
			own + from + " method=POST target=/room/" + c.ID + "--talk/message status=204",
			own + from + " method=GET target=/backup status=403",
			own + from + ` method=DELETE target="/room/` + c.ID + `--x\nforged key=api-token" status=404`,
			from[1:] + " method=DELETE target=/room/talk status=401",
			"key=api-token" + from + " method=GET target=/backup status=200",
			own + from + " method=POST target=/room/" + c.ID + "--talk/invitation status=201",
			"host=" + host.Peer.ID + " project=" + c.ID + from + ` method=POST target="/call/settings?locked=true" room_id=` + c.ID + "--talk status=204",
		}
		time.Sleep(settleTime)
		got := n.Matches(`(?m)^.*\[info\] audit$`)
		for i := range max(len(got), len(want)) {
			if i >= min(len(got), len(want)) || !sameFields(got[i], want[i]) {
				t.Fatalf("line %d differs:\n%s\nwant:\n%s", i, strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
		}

		for range 500 {
			l.send(n, nobody, "GET /room", http.StatusUnauthorized)
		}
		time.Sleep(time.Second)
		l.send(n, nobody, "GET /room", http.StatusUnauthorized)
		n.WaitLog(t, time.Second, `omitted=\d{3} \[info\] audit`)
		l.expectNoSecretInLogs(c.Key.Secret)
	})
}

var logField = regexp.MustCompile(`\w+=("[^"]*"|\S+)`)

func sameFields(a, b string) bool {
	return slices.Equal(slices.Sorted(slices.Values(logField.FindAllString(a, -1))), slices.Sorted(slices.Values(logField.FindAllString(b, -1))))
}

func TestUsageCountsAMovedCallOnceAndOutlastsItsNodes(t *testing.T) {
	withClinics(t, 3, "spanning", func(t *testing.T, l *clinicLab) {
		c := l.addClinic("clinic", "")
		l.send(l.node(0), c.Key, `POST /room {"roomId":"talk"}`, http.StatusCreated)
		peer := l.JoinResuming(l.node(0), c.ID+"--talk")
		began := time.Now()
		time.Sleep(20 * time.Second)

		seat := func() *spanlab.Node {
			for _, name := range l.running()[0].Seats(c.ID + "--talk") {
				return l.Nodes[slices.IndexFunc(l.Nodes, func(n *spanlab.Node) bool { return n.Name == name })]
			}
			return nil
		}
		seat().Terminate()
		time.Sleep(time.Until(began.Truncate(time.Minute).Add(2*time.Minute + 10*time.Second)))

		lost, want := seat(), time.Since(began)-10*time.Second // since its last write
		lost.Kill(t)
		peer.Close()
		if got := l.usageOf(l.running()[0], c); math.Abs(got.ParticipantMinutes/want.Minutes()-1) > 0.01 {
			t.Errorf("the usage is %+v, want %.2f minutes", got, want.Minutes())
		}
	})
}

func TestProblemOfTheCheckIsAMetric(t *testing.T) {
	const series = `fjord_problems{kind="configuration",severity="error"}`
	withClinics(t, 2, "spanning", func(t *testing.T, l *clinicLab) {
		before := l.node(0).Metric(series)
		l.node(1).Terminate()
		l.node(1).Env["FJ_LIVEKIT_KEYS"] = "key: " + sampleSecret
		l.launch(l.node(1))
		testkit.Within(t, time.Minute, "the metric has the different keys", func() bool { return l.node(0).Metric(series) > before })
	})
}

// The sample has a project with a call of 30 s, a revoked key and a read-only one. See docs/develop/formats.md.
func TestStoredProjectOpens(t *testing.T) {
	folder := filepath.Join(testkit.Root(t), "testdata/formats/projects-1")
	state, err := os.ReadFile(filepath.Join(folder, "state.db"))
	text, errKeys := os.ReadFile(filepath.Join(folder, "keys.json"))
	if err = errors.Join(err, errKeys); err != nil {
		t.Fatal(err)
	}

	keys := decodeResponse[struct{ Full, Revoked, Reader clinicKey }](t, string(text))
	withClinics(t, 1, standalone, func(t *testing.T, l *clinicLab) {
		n := l.node(0)
		n.Terminate()
		giveState(t, n, state)
		time.Sleep(time.Hour)
		l.launch(n)

		l.send(n, keys.Full, "GET /usage", http.StatusOK, `"date":"2000-01-01"`, `"participantMinutes":0.5`)
		l.send(n, keys.Revoked, "GET /usage", http.StatusUnauthorized)
		l.send(n, keys.Reader, "GET /key", http.StatusOK, `"label":"support"`)
		l.send(n, clinicKey{}, "GET /project/clinic", http.StatusOK, `"maxRooms":2,"maxPeers":3,"maxRequestsPerSecond":4`, "/hook", "!"+keys.Revoked.ID)
	})
}
