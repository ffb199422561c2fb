//go:build e2e

package components

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

type ingressInfo struct {
	ID    string `json:"ingress_id"`
	Key   string `json:"stream_key"`
	URL   string
	State struct{ Status, Error string }
}

func (n *node) createIngress(input string) (info ingressInfo) {
	n.t.Helper()
	text := n.twirp("Ingress/CreateIngress", `{"inputType":"`+input+`_INPUT","roomName":"talk","participantIdentity":"studio","participantName":"Studio",
		"participantMetadata":"on air","enableTranscoding":true,"video":{"preset":1}}`, http.StatusOK)
	if err := json.Unmarshal([]byte(text), &info); err != nil || !strings.HasPrefix(info.ID, "IN_") || info.Key == "" || strings.Contains(info.URL, info.Key) {
		n.t.Fatal(text, err)
	}
	return info
}

func (n *node) awaitIngress(status string) ingressInfo {
	n.t.Helper()
	var list struct{ Items []ingressInfo }
	testkit.Within(n.t, limit, "the ingress is "+status, func() bool {
		_ = json.Unmarshal([]byte(n.twirp("Ingress/ListIngress", `{"roomName":"talk"}`, http.StatusOK)), &list)
		return len(list.Items) == 1 && list.Items[0].State.Status == "ENDPOINT_"+status
	})
	return list.Items[0]
}

// awaitStudio waits for the participant of an ingress, with both tracks.
func (n *node) awaitStudio(id string) {
	n.t.Helper()
	var text string
	testkit.Within(n.t, limit, "the participant has its tracks", func() bool {
		text = strings.ReplaceAll(n.twirp("RoomService/ListParticipants", `{"room":"talk"}`, http.StatusOK), " ", "")
		return strings.Contains(text, `"source":"CAMERA"`) && strings.Contains(text, `"source":"MICROPHONE"`)
	})
	for _, want := range []string{`"video/H264"`, `"audio/opus"`, `"identity":"studio"`, `"name":"Studio"`, `"metadata":"onair"`, `"kind":"INGRESS"`, `"attributes":{"ingress.ingressID":"` + id + `"}`} {
		if !strings.Contains(text, want) {
			n.t.Errorf("no %s in %s", want, text)
		}
	}
}

// ingressWebhooks returns a URL, and what waits until that has received exactly some webhooks, apart from repetitions.
func ingressWebhooks(t *testing.T) (url string, expect func(want ...string)) {
	var mu sync.Mutex
	var ids, seen []string
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var e struct {
			ID, Event   string
			IngressInfo *struct{ State struct{ Status string } }
		}
		body, _ := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		if json.Unmarshal(body, &e) != nil || strings.Contains(string(body), "streamKey") {
			t.Errorf("%s", body)
		} else if e.IngressInfo != nil && !slices.Contains(ids, e.ID) {
			ids, seen = append(ids, e.ID), append(seen, strings.TrimPrefix(e.Event, "ingress_")+strings.TrimPrefix(e.IngressInfo.State.Status, "ENDPOINT"))
		}
	}))
	t.Cleanup(server.Close)
	return server.URL, func(want ...string) {
		t.Helper()
		testkit.Within(t, limit, "the webhooks arrive", func() bool { mu.Lock(); defer mu.Unlock(); return len(seen) >= len(want) })
		mu.Lock()
		defer mu.Unlock()
		if !slices.Equal(seen, want) {
			t.Errorf("the webhooks are %q, want %q", seen, want)
		}
	}
}

// startIngress starts a pair whose second node has a port for RTMP.
func startIngress(t *testing.T, routing, hooks string) (a, b *node) {
	port := testkit.FreePortText(t)
	pair := startLiveKit(t, routing, "FJ_LIVEKIT_WEBHOOK_URL", hooks, "FJ_RTMP_URL", "rtmp://127.0.0.1:"+port+"/live")
	a, b = pair[0], pair[1]
	b.Stop(t)
	b.env["FJ_RTMP_PORT"] = port
	return a, b
}

// TestIngressOverRTMP: the encoder's node is absent when the ingress is created, and later crashes.
func TestIngressOverRTMP(t *testing.T) {
	t.Parallel()
	for _, routing := range []string{"off", "spanning"} {
		t.Run(routing, func(t *testing.T) {
			t.Parallel()
			hooks, expect := ingressWebhooks(t)
			a, b := startIngress(t, routing, hooks)
			info := a.createIngress("RTMP")
			if text := a.do(http.MethodGet, "/room", "", http.StatusOK); strings.Contains(text, "talk") || info.URL+"/"+info.Key != b.rtmpURL(info.Key) {
				t.Errorf("%+v: %s", info, text)
			}
			a.twirp("RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK)
			b.restart()
			testkit.WaitMesh(t, limit, a.Fjord, b.Fjord)
			b.refusesRTMP(info.Key[:len(info.Key)-1]+"0", "invalid stream key")
			b.publishRTMP(info.Key)
			a.awaitStudio(info.ID)
			a.recordsInSync("talk")
			a.awaitIngress("PUBLISHING")

			b.Kill(t)
			b.restart()
			a.awaitIngress("ERROR")
			expect("started_PUBLISHING", "ended_ERROR")
			encoder := b.publishRTMP(info.Key, "-bf", "0")
			a.awaitIngress("PUBLISHING")
			a.awaitStudio(info.ID)
			a.twirp("Ingress/DeleteIngress", `{"ingressId":"`+info.ID+`"}`, http.StatusOK)
			encoder.WaitExit(t, limit)
			expect("started_PUBLISHING", "ended_ERROR", "started_PUBLISHING", "ended")
			b.refusesRTMP(info.Key, "invalid stream key")
			b.twirp("Ingress/ListIngress", `{"ingressId":"`+info.ID+`"}`, http.StatusNotFound)
		})
	}
}

func TestIngressOverWHIP(t *testing.T) {
	t.Parallel()
	hooks, expect := ingressWebhooks(t)
	n := startLiveKit(t, "", "FJ_LIVEKIT_WEBHOOK_URL", hooks)[0]
	info := n.createIngress("WHIP")
	if !strings.HasSuffix(info.URL, n.API[strings.LastIndex(n.API, ":"):]+"/whip/talk") {
		t.Error(info.URL)
	}
	n.publishWHIP("talk", info.Key, "white", "")
	n.awaitStudio(info.ID)
	player := n.playWHEP("talk")
	player.shows(white)
	n.publishWHIP("talk", info.Key, "black", "")
	player.shows(black)
	n.awaitStudio(info.ID)
	n.twirp("RoomService/UpdateParticipant", `{"room":"talk","identity":"studio","name":"x"}`, http.StatusPreconditionFailed)
	n.twirp("RoomService/DeleteRoom", `{"room":"talk"}`, http.StatusOK)
	n.awaitIngress("INACTIVE")

	pc := sfupeer.NewConnection(t, "H264")
	must(pc.AddTransceiverFromKind(webrtc.RTPCodecTypeVideo))
	session := n.offer(pc, "/whip/talk", info.Key)
	n.awaitIngress("PUBLISHING")
	if response, text := n.send(http.MethodDelete, session, info.Key, "", ""); response.StatusCode != http.StatusOK {
		t.Error(text)
	}
	expect("started_PUBLISHING", "ended", "started_PUBLISHING", "ended")
	if strings.Contains(n.Log(), info.Key) {
		t.Error(n.Log())
	}
}

// TestStoredIngress: a server with one ingress has left the sample. See docs/develop/formats.md.
func TestStoredIngress(t *testing.T) {
	t.Parallel()
	n := startLiveKit(t, "", "FJ_RTMP_PORT", testkit.FreePortText(t))[0]
	n.Kill(t)
	sample := must(os.ReadFile(filepath.Join(testkit.Root(t), "testdata/formats/ingress-1/state.db")))
	if err := os.WriteFile(must(filepath.Glob(n.resources + "/state/*.db"))[0], sample, 0o600); err != nil {
		t.Fatal(err)
	}
	n.restart()
	info := n.awaitIngress("ERROR") // its stream was running
	n.publishRTMP(info.Key, "-bf", "0")
	n.awaitStudio(info.ID)
}
