//go:build e2e

package components

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/mapper"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

// The rooms of release 0.7.0 take a moved phone and let it go. Its own calls cannot move.
func TestPhoneMovesBesideAnOlderNode(t *testing.T) {
	t.Parallel()
	binary, ok := testkit.ReleaseBinary(t, "01a4c386")
	if !ok {
		t.Skip("this clone lacks release 0.7.0")
	}

	for _, routing := range []string{"transparent", "spanning"} {
		t.Run(routing, func(t *testing.T) {
			epmd, secret := fmt.Sprint(mapper.Start(t).Port()), strings.Repeat("s", 32)
			envOf := func(name string) map[string]string {
				env := memberEnv(name, epmd)
				env["FJ_ROOM_ROUTING"], env["FJ_SECRET_KEY_BASE"], env["FJ_LIVEKIT_KEYS"] = routing, firstKey, "key: "+secret
				return env
			}
			old := &node{t: t, Fjord: testkit.StartFjord(t, testkit.FjordOptions{Binary: binary, Env: dialInEnv(t, envOf("owner"))}).WaitUp(t)}
			first, second := old.MustPostRoom(t, "").ID, old.MustPostRoom(t, "").ID
			n, provider := startDialIn(t, envOf("called")), telephone.NewProvider(t)
			testkit.Within(t, limit, "the new node finds the rooms", func() bool {
				status, _, _ := n.Do(http.MethodGet, "/room/"+second, "")
				return status == http.StatusOK
			})

			trunk := n.create("trunk", `{"direction":"outbound","address":%q,"numbers":["1"]}`, provider.Address())
			dial := func(at *node, identity, room string, pitch int) *telephone.Phone {
				at.create("call", `{"trunkId":%q,"phoneNumber":"2","roomId":%q,"identity":%q}`, trunk, room, identity)
				phone := telephone.NewPhone(t)
				phone.Play(pitch)
				provider.Answer(phone)
				return phone
			}
			move := func(identity, from, to string, want int, part string) {
				t.Helper()
				grants := fmt.Sprintf(`{"iss":"key","exp":4e9,"video":{"roomAdmin":true,"room":%q,"destinationRoom":%q}}`, from, to)
				status, text, err := n.As(testkit.SignJWT(secret, `{"alg":"HS256"}`, grants)).Do(http.MethodPost, "/twirp/livekit.RoomService/MoveParticipant",
					fmt.Sprintf(`{"room":%q,"identity":%q,"destination_room":%q}`, from, identity, to))
				if err != nil || status != want || !strings.Contains(text, part) {
					t.Fatalf("the move of %s gets %d %s, %v", identity, status, text, err)
				}
			}

			ofOld, ofNew := dial(old, "of-old", first, 600), dial(n, "of-new", second, 1000)
			testkit.Within(t, limit, "the new node lists both phones", func() bool {
				shown := func(room string) bool {
					return strings.Contains(n.do(http.MethodGet, "/room/"+room, "", http.StatusOK), "sip.callStatus")
				}
				return shown(first) && shown(second)
			})
			move("of-old", first, second, http.StatusPreconditionFailed, "upgrade that node")
			move("of-new", second, first, http.StatusOK, "")
			testkit.Within(t, limit, "the phones hear each other", func() bool { return ofOld.Tone(1000) > 0.8 && ofNew.Tone(600) > 0.8 })
			move("of-new", first, second, http.StatusOK, "")
			testkit.Within(t, limit, "the phones are apart", func() bool { return ofOld.Tone(1000) < 0.1 && ofNew.Tone(600) < 0.1 })
		})
	}
}
