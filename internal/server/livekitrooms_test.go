package server

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

type liveKitRoom struct {
	SID, Name, Metadata string
	Rooms               []liveKitRoom
}

// roomService retries after status 503, which a slow node causes.
func (r *running) roomService(t *testing.T, method, body string) (result liveKitRoom) {
	token := testkit.SignJWT("secret", `{"alg":"HS256"}`,
		fmt.Sprintf(`{"iss":"key","exp":%d,"video":{"roomCreate":true,"roomList":true,"roomAdmin":true,"room":"a/b"}}`, time.Now().Unix()+600))
	url := fmt.Sprintf("http://127.0.0.1:%d/twirp/livekit.RoomService/%s?access_token=%s", r.cfg.Port, method, token)
	response, err := http.Post(url, "application/json", strings.NewReader(body))
	if err != nil {
		t.Error(err)
		return result
	}
	defer response.Body.Close()
	if err := json.NewDecoder(response.Body).Decode(&result); err != nil || response.StatusCode != http.StatusOK {
		t.Errorf("%s: status %d: %v", method, response.StatusCode, err)
	}
	return result
}

func TestBurstOfLiveKitCreationsGivesOneRoom(t *testing.T) {
	for name, routing := range map[string]string{"off": "off", "ids": "off", "transparent": "transparent", "spanning": config.RoutingSpanning} {
		simulateAs(t, name, func(t *testing.T) {
			var mu sync.Mutex
			events := map[string][]string{}
			receiver := testkit.HTTPServer(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				var e struct {
					Event string
					Room  liveKitRoom
				}
				_ = json.NewDecoder(r.Body).Decode(&e)
				mu.Lock()
				defer mu.Unlock()
				events[e.Room.SID] = append(events[e.Room.SID], e.Event+" "+e.Room.Metadata)
			}))
			t.Cleanup(receiver.Close)
			nodes := startPairWith(t, routing, map[string]string{
				"FJ_LIVEKIT_KEYS": "key: secret", "FJ_LIVEKIT_WEBHOOK_URL": receiver.URL, "FJ_FEATURE_FLAG_REQUEST_ROUTING_ENABLED": fmt.Sprint(name == "ids"),
			})
			sids := make([]string, 20)
			var burst sync.WaitGroup
			for i := range sids {
				burst.Go(func() { sids[i] = nodes[i%2].roomService(t, "CreateRoom", `{"name":"a/b","metadata":"first"}`).SID })
			}
			burst.Wait()
			if sids = slices.Compact(sids); len(sids) != 1 {
				t.Fatal(sids)
			}
			for i, n := range nodes {
				n.roomService(t, "UpdateRoomMetadata", fmt.Sprintf(`{"room":"a/b","metadata":"%d"}`, i))
				if got := nodes[1-i].roomService(t, "ListRooms", `{}`).Rooms; len(got) != 1 || got[0].Name != "a/b" || got[0].Metadata != fmt.Sprint(i) {
					t.Errorf("%+v", got)
				}
				if all, _ := n.cluster.Service().List(t.Context()); len(all) > 0 {
					n.ask(t, "GET", "/room/"+string(all[0].ID), http.StatusOK)
				}
			}
			nodes[0].roomService(t, "DeleteRoom", `{"room":"a/b"}`)
			wait.For(t, "each webhook has arrived once", func() bool {
				mu.Lock()
				defer mu.Unlock()
				return slices.Equal(events[sids[0]], []string{"room_started first", "room_finished 1"})
			})
			if page := nodes[0].ask(t, "GET", "/events?limit=1000", http.StatusOK); strings.Contains(page, "EV_") {
				t.Errorf("GET /events has LiveKit's webhooks: %s", page)
			}
		})
	}
}
