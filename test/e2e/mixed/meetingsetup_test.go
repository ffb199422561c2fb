package mixed

// What a backend sets up for a meeting, and takes back after it.

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// createsLockedRooms makes several, so that each node gets one.
func createsLockedRooms(t *testing.T, n *spanlab.Node, count int) {
	t.Helper()
	for range count {
		id := n.MustPostRoom(t, `{"locked":true,"joinMutedAbove":3}`).ID
		respondsWith(t, n, http.MethodPost, "/room/"+id+"/peer", `{"type":"webrtc"}`, http.StatusLocked, "")
		respondsWith(t, n, http.MethodGet, "/room/"+id+"/meeting", "", http.StatusOK, `"joinMutedAbove":3`)
	}
}

func TestRoomIsCreatedWithItsSettings(t *testing.T) {
	for _, mode := range []string{"transparent", "spanning"} {
		simlab.Subtest(t, mode, func(t *testing.T) {
			l := newAdmissionLab(t, startSigningWith(t, 2, mode, func(*spanlab.Node) {}), `{}`)
			createsLockedRooms(t, l.entry, 4)
			respondsWith(t, l.entry, http.MethodPost, "/room", `{"waitingRoom":"maybe"}`, http.StatusBadRequest, "waitingRoom")
			respondsWith(t, l.entry, http.MethodPost, "/room", `{"joinMutedAbove":-1}`, http.StatusBadRequest, "joinMutedAbove")

			l.room = "practice"
			create := claims{"waitingRoom": true, "peerlessPurgeTimeout": 10}
			for range 2 { // the second token finds the room timed out
				l.refuses(l.sign("ana", claims{"create": create}), "tab", "waiting for the host")
				time.Sleep(15 * time.Second)
				respondsWith(t, l.entry, http.MethodGet, "/room/practice", "", http.StatusNotFound, "")
			}
		})
	}
}

func TestRoomInUseIsNotHandedOverAfterARestart(t *testing.T) {
	for _, mode := range []string{standalone, "spanning"} {
		t.Run(mode, func(t *testing.T) {
			withServices(t, 1, mode, nil, func(t *testing.T, l *serviceLab) {
				n := l.Nodes[0]
				options := `{"roomId":%q,"maxPeers":5,"locked":true,"webhookUrl":"http://` + l.Clients.Addr() + `:9/maths"}`
				for _, id := range []string{"maths", "art"} {
					n.MustPostRoom(t, fmt.Sprintf(options, id))
				}
				class := admissionLab{l.Cluster, t, "maths", n, n}
				var teacher spanlab.Account
				n.Request(http.MethodPost, "/call/join", class.linkWith(`{"host":true}`), &teacher)
				class.enters(n, teacher.Token, "")

				n.Kill(t)
				l.launch(n)
				class.enters(n, teacher.Token, "")
				respondsWith(t, n, http.MethodPost, "/room", `{"roomId":"maths"}`, http.StatusBadRequest, "already exists")
				respondsWith(t, n, http.MethodGet, "/room/maths", "", http.StatusOK, `"maxPeers":5`)
				respondsWith(t, n, http.MethodPost, "/room", fmt.Sprintf(options, "maths"), http.StatusCreated, "/maths")

				testkit.Idle(15 * time.Minute)
				respondsWith(t, n, http.MethodPost, "/room", fmt.Sprintf(options, "art"), http.StatusBadRequest, "already exists")
				respondsWith(t, n, http.MethodGet, "/room/art/meeting", "", http.StatusOK, `"locked":true`)
			})
		})
	}
}

func TestRemovalOfAParticipantWhoHasLeft(t *testing.T) {
	for mode, nodes := range map[string]int{standalone: 1, "transparent": 2, "spanning": 2} {
		t.Run(mode, func(t *testing.T) {
			withServices(t, nodes, mode, meetingsEnv, func(t *testing.T, services *serviceLab) {
				l := newMeetingsLab(services, 1)
				t.Cleanup(l.tasks.Wait)
				l.createRoom(mainRoom)
				for _, absence := range []time.Duration{settleTime, 70 * time.Second} { // the second outlasts its peer
					for _, revokes := range []bool{false, true} {
						l.removeAbsent(fmt.Sprint("ana-", absence, revokes), absence, revokes)
					}
				}

				token := liveKitToken("stranger")
				time.Sleep(2 * settleTime)
				l.removeParticipant("stranger", true)
				if got := l.dialLiveKit(l.anyNode(), token); got.outcome != isRefused {
					t.Errorf("a revoked token that the room has never seen: %s %s", got.outcome, got.detail)
				}
			})
		})
	}
}

func (l *meetingsLab) removeParticipant(identity string, revokes bool) {
	at := map[bool]int64{true: time.Now().Unix()}[revokes]
	status, text := l.roomService("RemoveParticipant", mainRoom, "", fmt.Sprintf(`{"room":%q,"identity":%q,"revokeTokenTs":%d}`, mainRoom, identity, at))
	if status != http.StatusNotFound {
		l.t.Fatalf("the removal of %s gets %d %s", identity, status, text)
	}
	time.Sleep(2 * settleTime)
}

func (l *meetingsLab) removeAbsent(identity string, absence time.Duration, revokes bool) {
	comes := func(token string, want outcomes) {
		l.t.Helper()
		got := l.dialLiveKit(l.anyNode(), token)
		if got.outcome != want {
			l.t.Fatalf("%s %s (%s); want: it %s", identity, got.outcome, got.detail, want)
		}
		if time.Sleep(2 * settleTime); got.client != nil {
			got.client.hangUp()
		}
	}
	lock := func(on bool) {
		l.backend(http.MethodPatch, "/meeting", fmt.Sprintf(`{"locked":%t}`, on), nil)
		time.Sleep(settleTime)
	}
	isAway := func() bool {
		_, text := l.request(http.MethodGet, "/room/"+mainRoom+"/meeting", "", nil)
		return strings.Contains(text, `"identity":"`+identity+`"`)
	}

	token := liveKitToken(identity)
	comes(token, getsIn)
	lock(true)
	testkit.Idle(absence)

	wasAway := isAway()
	if l.removeParticipant(identity, revokes); !wasAway || isAway() {
		l.t.Fatalf("%s is away before its removal: %t, and after: %t", identity, wasAway, isAway())
	}
	comes(liveKitToken(identity), isRefused)

	lock(false)
	comes(token, map[bool]outcomes{false: getsIn, true: isRefused}[revokes])
	comes(liveKitToken(identity), getsIn)
}
