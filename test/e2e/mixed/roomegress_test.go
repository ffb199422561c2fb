package mixed

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

type listedEgress struct {
	ID            string `json:"egress_id"`
	RoomID        string `json:"room_id"`
	Status, Error string
	Files         []struct {
		Location string
		Size     int64         `json:",string"`
		Duration time.Duration `json:",string"`
	} `json:"file_results"`
}

func (l *serviceLab) egresses(n *spanlab.Node) []listedEgress {
	l.t.Helper()
	return decodeResponse[struct{ Items []listedEgress }](l.t, l.twirp(n, "Egress/ListEgress", `{"roomName":"talk"}`, http.StatusOK)).Items
}

func audioFile(path string) string {
	return fmt.Sprintf(`{"roomName":"talk","audioOnly":true,"file":{"filepath":%q}}`, path)
}

func tokenWithEgress(identity, egress string) string {
	return testkit.SignJWT(sampleSecret, `{"alg":"HS256"}`,
		fmt.Sprintf(`{"iss":"key","sub":%q,"exp":4e9,"video":{"roomJoin":true,"room":"talk"},"roomConfig":{"egress":%s}}`, identity, egress))
}

func TestSeveralEgressesInARoom(t *testing.T) {
	withServices(t, 1, standalone, nil, func(t *testing.T, l *serviceLab) {
		n := l.Nodes[0]
		l.twirp(n, "RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK)
		forged := apiRequest{http.MethodPost, "/room/talk/component", `{"type":"recording","options":{"format":"mp4","egress":"{}"}}`}
		l.expect(n.Fjord, forged, http.StatusBadRequest, "unknown field 'options.egress'")
		rest := apiRequest{http.MethodPost, "/room/talk/component", `{"type":"recording","options":{"format":"mp4"}}`}
		added := decodeResponse[struct{ Data struct{ ID string } }](t, l.expect(n.Fjord, rest, http.StatusCreated))
		for _, path := range []string{"", "a", "b"} {
			l.twirp(n, startEgress, audioFile(path), http.StatusOK)
			time.Sleep(time.Second)
		}
		for _, path := range []string{"", "a", "/b.ogg"} {
			l.twirp(n, startEgress, audioFile(path), http.StatusPreconditionFailed, "already has a recording")
		}
		l.twirp(n, startEgress, `{"roomName":"talk","audioOnly":true,"file":{"fileType":"MP4"},"advanced":{"audioCodec":"OPUS"}}`, http.StatusOK)
		l.expect(n.Fjord, rest, http.StatusBadRequest, "components limit")
		n.Terminate()
		l.launch(n)
		if text := l.expect(n.Fjord, apiRequest{http.MethodGet, "/room/talk", ""}, http.StatusOK); strings.Count(text, `"type":"recording"`) != 5 {
			t.Errorf("after a restart: %s", text)
		}
		l.expect(n.Fjord, apiRequest{http.MethodDelete, "/room/talk/component/" + added.Data.ID, ""}, http.StatusNoContent)
		l.expect(n.Fjord, rest, http.StatusBadRequest, "components limit")
	})
}

func TestEgressBesideARESTRecording(t *testing.T) {
	withServices(t, 1, standalone, nil, func(t *testing.T, l *serviceLab) {
		n := l.Nodes[0]
		l.twirp(n, "RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK)
		const options = `{"format":"mp4","meetingFile":true,"audioOnly":true,"filePath":"{room_name}"}`
		l.expect(n.Fjord, apiRequest{http.MethodPost, "/room/talk/component", `{"type":"recording","options":` + options + `}`}, http.StatusCreated)
		l.twirp(n, startEgress, audioFile("talk.ogg"), http.StatusPreconditionFailed, "already has a recording")
		l.twirp(n, startEgress, audioFile("other.ogg"), http.StatusOK)
	})
}

// In simulated time, both egresses begin each of their parts at the same instant.
func TestSeveralEgressesOutlastTheRestartOfEachNode(t *testing.T) {
	withServices(t, 2, "spanning", nil, func(t *testing.T, l *serviceLab) {
		l.twirp(l.Nodes[0], "RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK)
		l.JoinResuming(l.Nodes[0], "talk", spanlab.Audio("voice"))
		for i, n := range l.Nodes {
			l.twirp(n, startEgress, audioFile(fmt.Sprint("file", i)), http.StatusOK)
		}
		began := time.Now()
		for _, n := range l.Nodes {
			time.Sleep(4 * time.Second)
			n.Terminate()
			l.launch(n)
		}
		time.Sleep(4 * time.Second)
		recorded, n, locations := time.Since(began), l.Nodes[0], map[string]bool{}
		for _, e := range l.egresses(n) {
			l.twirp(n, "Egress/StopEgress", `{"egressId":"`+e.ID+`"}`, http.StatusOK)
			l.awaitEgress(n, `{"egressId":"`+e.ID+`"}`, "COMPLETE")
		}
		for _, e := range l.egresses(n) {
			file := e.Files[0]
			stat, err := os.Stat(file.Location)
			if locations[file.Location] = true; err != nil || stat.Size() != file.Size || file.Duration < recorded-time.Second {
				t.Errorf("%+v after %s: %v", e, recorded, err)
			}
		}
		if len(locations) != 2 {
			t.Errorf("the files are %v", locations)
		}
	})
}

func TestEgressStartsOnceWithItsRoom(t *testing.T) {
	const egress = `{"room":{"roomName":"other","audioOnly":true,"fileOutputs":[{"filepath":"{room_name}-{room_id}"}]}}`
	for _, routing := range []string{"off", "by id", "spanning"} {
		for _, delay := range []float64{testkit.LANDelay, 125} {
			t.Run(fmt.Sprint(routing, " ", delay), func(t *testing.T) {
				withServices(t, 2, routing, nil, func(t *testing.T, l *serviceLab) {
					a, b := l.Nodes[0], l.Nodes[1]
					a.Host.Simulated.SetLink(b.Host.Simulated, netem.Shape{Delay: delay})
					b.Host.Simulated.SetLink(a.Host.Simulated, netem.Shape{Delay: delay})
					var joins sync.WaitGroup
					sids := make([]string, 2)
					for i, n := range l.Nodes {
						joins.Go(func() {
							sids[i] = dialRTC(t, n, tokenWithEgress(fmt.Sprint("p", i), egress)).await("join").GetJoin().GetRoom().GetSid()
						})
					}
					joins.Wait()
					l.twirp(b, "RoomService/CreateRoom", `{"name":"talk","egress":`+egress+`}`, http.StatusOK, `"active_recording":true`)
					l.expectWebhooks("egress_started STARTING")
					if list := l.egresses(a); len(list) != 1 || list[0].RoomID != sids[0] || sids[0] != sids[1] {
						t.Errorf("the rooms %q have %+v", sids, list)
					}
					l.twirp(a, "Egress/ListEgress", `{}`, http.StatusOK, `"talk-`+sids[0]+`.ogg"`)
				})
			})
		}
	}
}

func TestReconnectStartsTheEgressUnlessItWasStopped(t *testing.T) {
	withServices(t, 1, standalone, nil, func(t *testing.T, l *serviceLab) {
		n := l.Nodes[0]
		returnAfter := func(away time.Duration, client rtcSocket, token string) rtcSocket {
			_ = client.ws.CloseNow()
			time.Sleep(away)
			l.expect(n.Fjord, apiRequest{http.MethodGet, "/room/talk", ""}, http.StatusNotFound)
			client = dialRTC(t, n, token)
			client.await("join")
			return client
		}

		client := dialRTC(t, n, tokenWithEgress("ana", `{"room":{"audioOnly":true,"file":{"filepath":"talk"}}}`))
		early := client.await("refresh_token").GetRefreshToken()
		client = returnAfter(6*time.Minute, client, early)
		list := l.egresses(n)
		if len(list) != 2 || list[1].Status != "EGRESS_STARTING" {
			t.Fatalf("the rest is not recorded: %+v", list)
		}

		l.twirp(n, "Egress/StopEgress", `{"egressId":"`+list[1].ID+`"}`, http.StatusOK)
		client = returnAfter(6*time.Minute, client, early)
		late := client.await("refresh_token").GetRefreshToken()
		if list = l.egresses(n); len(list) != 2 {
			t.Errorf("a stopped egress has started again: %+v", list)
		}

		returnAfter(26*time.Hour, client, late)
		if list = l.egresses(n); len(list) != 0 {
			t.Errorf("a stopped egress has started again after its record has expired: %+v", list)
		}
	})
}

func TestEgressOfANewRoomFailsVisibly(t *testing.T) {
	withServices(t, 1, standalone, nil, func(t *testing.T, l *serviceLab) {
		n := l.Nodes[0]
		create := func(egress string, status int, parts ...string) {
			t.Helper()
			l.twirp(n, "RoomService/CreateRoom", `{"name":"talk","egress":`+egress+`}`, status, parts...)
		}
		for egress, status := range map[string]int{
			`{"tracks":{"azure":{}}}`: 501, `{"room":{"file":{}},"participant":{}}`: 400, `{"tracks":{"filepath":"../a"}}`: 400,
			`{"room":{"file":{"gcp":{}}}}`: 501, `{"room":{}}`: 400, `{"room":{"file":{"filepath":"../a"}}}`: 400,
		} {
			create(egress, status)
			l.expect(n.As(tokenWithEgress("ana", egress)), apiRequest{http.MethodGet, "/rtc/validate", ""}, http.StatusBadRequest, "roomConfig: egress")
		}
		l.expect(n.Fjord, apiRequest{http.MethodGet, "/room/talk", ""}, http.StatusNotFound)

		const video = `{"room":{"file":{}}}` // the node has no ffmpeg
		dialRTC(t, n, tokenWithEgress("ana", video)).await("join")
		l.expectWebhooks("egress_started STARTING", "egress_ended FAILED")
		l.twirp(n, "RoomService/DeleteRoom", `{"room":"talk"}`, http.StatusOK)
		create(video, http.StatusPreconditionFailed, "ffmpeg")
		l.expectWebhooks("egress_started STARTING", "egress_ended FAILED")
		list := l.egresses(n)
		if text, _ := json.Marshal(list); len(list) != 2 || strings.Count(string(text), "needs ffmpeg") != 2 || len(n.Matches("Cannot start the egress")) != 2 {
			t.Errorf("the list is %s, and the log:\n%s", text, n.Log())
		}
		l.twirp(n, "RoomService/DeleteRoom", `{"room":"talk"}`, http.StatusOK)
		create(`{"room":{"audioOnly":true,"file":{}}}`, http.StatusOK, `"active_recording":true`)
	})
}
