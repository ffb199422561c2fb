//go:build e2e

package media

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	pb "github.com/fjord-media/fjord/proto"
)

// The clients of these tests know nothing of permissions, and send whatever they are told.

var extended = sfupeer.Options{Extensions: true}

func (a account) path() string { return "/room/" + a.room + "/peer/" + a.id }

func (n *node) permit(t *testing.T, p *peer, permissions string) {
	t.Helper()
	n.mustDo(t, http.MethodPatch, p.path(), `{"permissions":`+permissions+`}`)
}

// shows waits until REST has a text in the room.
func (n *node) shows(t *testing.T, room, text string) {
	t.Helper()
	testkit.Within(t, limit, "REST shows "+text, func() bool {
		_, body, _ := n.Do(http.MethodGet, "/room/"+room, "")
		return strings.Contains(body, text)
	})
}

// receivesOnly waits until a client knows of these tracks and no others, and they flow.
func receivesOnly(t *testing.T, p *peer, tracks ...string) {
	t.Helper()
	testkit.Within(t, limit, fmt.Sprint("the tracks are ", tracks), func() bool { return slices.Equal(slices.Sorted(maps.Keys(p.Tracks())), tracks) })
	for _, track := range tracks {
		flows(t, p, track, 10)
	}
}

// stops waits until nothing arrives of a track whose publisher goes on sending.
func stops(t *testing.T, p *peer, s *sfupeer.Source) {
	t.Helper()
	testkit.Within(t, limit, s.ID+" stops", func() bool {
		sent, received := s.Sent(), p.Received(s.ID).Packets
		time.Sleep(500 * time.Millisecond)
		return s.Sent() > sent+10 && p.Received(s.ID).Packets == received
	})
}

// told waits for a media event.
func told(t *testing.T, p *peer, kind, part string) {
	t.Helper()
	testkit.Within(t, limit, kind+" "+part, func() bool {
		for _, e := range p.Events() {
			if e.Type == kind && strings.Contains(string(e.Data), part) {
				return true
			}
		}
		return false
	})
}

func tell(t *testing.T, p *peer, kind string, data map[string]any) {
	t.Helper()
	if err := p.Say(kind, false, data); err != nil {
		t.Fatal(err)
	}
}

// roomWithWebhook makes a room; notified waits for a webhook of it.
func roomWithWebhook(t *testing.T, n *node) (room string, notified func(func(*pb.ServerMessage) bool)) {
	var mu sync.Mutex
	var all []*pb.ServerMessage
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		m := &pb.ServerMessage{}
		mu.Lock()
		defer mu.Unlock()
		if proto.Unmarshal(body, m) == nil {
			all = append(all, m)
		}
	}))
	t.Cleanup(server.Close)
	return n.MustPostRoom(t, `{"webhookUrl":"`+server.URL+`/"}`).ID, func(match func(*pb.ServerMessage) bool) {
		t.Helper()
		testkit.Within(t, limit, "the webhook tells", func() bool {
			mu.Lock()
			defer mu.Unlock()
			return slices.ContainsFunc(all, match)
		})
	}
}

func TestPermissionToPublish(t *testing.T) {
	n := start(t)
	room, notified := roomWithWebhook(t, n)
	added, err := n.addPeerAs(room, `{"type":"webrtc","permissions":{"publishVideo":false}}`)
	if err != nil {
		t.Fatal(err)
	}
	n.shows(t, room, `"permissions":{"publishAudio":true,"publishScreen":false,"publishVideo":false,"sendMessages":false,"subscribe":true}`)
	pupil, teacher := n.mustConnect(t, added, sfupeer.Options{}), n.join(t, room, sfupeer.Options{})
	voice, screen, music := audio("voice"), video("screen"), audio("music")
	screen.Metadata, music.Metadata = map[string]any{"type": "screensharing"}, map[string]any{"type": "ScreenShareAudio"}
	publish(t, pupil, video("camera"), screen, music, voice)
	receivesOnly(t, teacher, "voice")

	n.permit(t, pupil, `{"publishScreen":true}`)
	receivesOnly(t, teacher, "music", "screen", "voice")
	n.permit(t, pupil, `{"publishAudio":false,"publishVideo":true}`)
	receivesOnly(t, teacher, "camera", "screen")
	stops(t, teacher, voice)
	notified(func(m *pb.ServerMessage) bool {
		return strings.Contains(m.GetPeerMetadataUpdated().GetPermissions(), `"publishAudio":false`)
	})

	n.permit(t, pupil, `{"publishScreen":false}`)
	tell(t, pupil, "updateTrackMetadata", map[string]any{"trackId": "camera", "trackMetadata": screen.Metadata})
	receivesOnly(t, teacher)

	pupil.Leave()
	n.shows(t, room, `"disconnected"`)
	pupil = n.mustConnect(t, added, sfupeer.Options{})
	publish(t, pupil, audio("second voice"), video("second camera"))
	receivesOnly(t, teacher, "second camera")
	for i := range 11 { // faster than the others negotiate
		n.permit(t, pupil, fmt.Sprintf(`{"publishAudio":%t}`, i%2 == 0))
	}
	receivesOnly(t, teacher, "second camera", "second voice")
	if pupil.Count("permissions")+teacher.Count("trackMuted") > 0 {
		t.Error("clients that have not asked for extensions got some")
	}
}

func TestPermissionToSubscribe(t *testing.T) {
	n := start(t)
	room := n.MustPostRoom(t, "").ID
	speaker, guest := n.join(t, room, sfupeer.Options{}), n.join(t, room, extended)
	voice := audio("voice")
	publish(t, speaker, voice)
	receivesOnly(t, guest, "voice")
	n.permit(t, guest, `{"subscribe":false}`)
	told(t, guest, "permissions", `"subscribe":false`)
	publish(t, speaker, video("camera"))
	n.shows(t, room, `"camera"`)
	tell(t, guest, "pauseTrack", map[string]any{"trackId": "voice", "paused": false})
	stops(t, guest, voice)
	receivesOnly(t, guest)
	for i := range 5 {
		n.permit(t, guest, fmt.Sprintf(`{"subscribe":%t}`, i%2 == 0))
	}
	receivesOnly(t, guest, "camera", "voice")
}

func TestMute(t *testing.T) {
	n := start(t)
	room, notified := roomWithWebhook(t, n)
	a, b := n.join(t, room, extended), n.join(t, room, extended)
	sources := []*sfupeer.Source{video("camera"), audio("voice")}
	publish(t, a, sources...)
	receivesOnly(t, b, "camera", "voice")
	n.shows(t, room, `{"id":"voice","metadata":null,"speaking":true,"type":"audio"}`)
	for _, s := range sources {
		path, gaps := a.path()+"/track/"+s.ID, b.Received(s.ID).Gaps
		n.mustDo(t, http.MethodPatch, path, `{"muted":true}`)
		told(t, a, "trackMuted", s.ID+`","mutedBy":"server"`)
		told(t, b, "trackMuted", s.ID+`","mutedBy":"server"`)
		tell(t, a, "muteTrack", map[string]any{"trackId": s.ID, "muted": false})
		stops(t, b, s)
		n.shows(t, room, `"mutedBy":"server","type":"`+s.Kind)

		tell(t, a, "muteTrack", map[string]any{"trackId": s.ID, "muted": true})
		n.mustDo(t, http.MethodPatch, path, `{"muted":false}`)
		n.shows(t, room, `"mutedBy":"peer","type":"`+s.Kind)
		stops(t, b, s)
		tell(t, a, "muteTrack", map[string]any{"trackId": s.ID, "muted": false})
		flows(t, b, s.ID, 20)

		tell(t, b, "pauseTrack", map[string]any{"trackId": s.ID, "paused": true})
		stops(t, b, s)
		tell(t, b, "pauseTrack", map[string]any{"trackId": s.ID, "paused": false})
		flows(t, b, s.ID, 20)
		if r := b.Received(s.ID); r.Gaps != gaps {
			t.Errorf("%s: what was left out looks like loss: %d gaps", s.ID, r.Gaps-gaps)
		}
	}
	notified(func(m *pb.ServerMessage) bool { return m.GetTrackMetadataUpdated().GetTrack().GetMutedBy() == "server" })

	n.mustDo(t, http.MethodPatch, a.path()+"/track/voice", `{"muted":true}`)
	a.Leave()
	n.shows(t, room, `"disconnected"`)
	again := audio("voice")
	publish(t, n.mustConnect(t, a.account, extended), again)
	told(t, b, "tracksAdded", `"mutedBy":"server"`)
	stops(t, b, again)
}

func TestMessages(t *testing.T) {
	n := start(t)
	room := n.MustPostRoom(t, "").ID
	a, b, c := n.join(t, room, extended), n.join(t, room, extended), n.join(t, room, extended)
	ref := 0
	send := func(to string, message any, result string) {
		t.Helper()
		ref++
		tell(t, a, "sendMessage", map[string]any{"ref": ref, "to": to, "message": message})
		told(t, a, "messageResult", fmt.Sprintf(`{"ref":%d%s}`, ref, result))
	}
	send("", "too early", `,"error":"not-permitted"`)
	n.permit(t, a, `{"sendMessages":true}`)
	send("nobody", 1, `,"error":"no-such-peer"`)
	send("", strings.Repeat("x", 16<<10), `,"error":"message-too-large"`)
	send(b.id, "psst", "")
	send("", "hello", "")
	n.mustDo(t, http.MethodPost, b.path()+"/message", `{"message":{"n":12345678901234567890}}`)
	n.mustDo(t, http.MethodPost, "/room/"+room+"/message", "\ufeff{\"message\":\"<b>Schluß</b>\"}\r\n")
	told(t, b, "message", `{"from":"`+a.id+`","private":true,"message":"psst"}`)
	told(t, b, "message", `{"private":true,"message":{"n":12345678901234567890}}`)
	for p, want := range map[*peer]int{a: 1, b: 4, c: 2} {
		told(t, p, "message", `{"private":false,"message":"<b>Schluß</b>"}`)
		if got := p.Count("message"); got != want {
			t.Errorf("%d messages, want %d", got, want)
		}
	}
	for range 1500 {
		tell(t, a, "sendMessage", map[string]any{"to": c.id})
	}
	told(t, a, "messageResult", "too-many-messages")
}

// A reloaded page is the same peer with new track ids.
func TestMuteOutlastsAReload(t *testing.T) {
	n := start(t)
	room := n.MustPostRoom(t, "").ID
	a, b := n.join(t, room, extended), n.join(t, room, extended)
	load := func(id string) (microphone *sfupeer.Source) {
		microphone, screen := audio(id), audio("screen-"+id)
		microphone.Device, screen.Device = "microphone", "screen"
		publish(t, a, microphone, screen)
		flows(t, b, screen.ID, 10)
		return microphone
	}
	reload := func(id string) *sfupeer.Source {
		a.Leave()
		n.shows(t, room, `"disconnected"`)
		a = n.mustConnect(t, a.account, extended)
		return load(id)
	}
	load("first")
	n.shows(t, room, `"id":"first"`)
	n.mustDo(t, http.MethodPatch, a.path()+"/track/first", `{"muted":true}`)
	second := reload("second")
	told(t, a, "trackMuted", `second","mutedBy":"server"`)
	stops(t, b, second)
	n.mustDo(t, http.MethodPatch, a.path()+"/track/second", `{"muted":false}`)
	flows(t, b, "second", 10)
	flows(t, b, reload("third").ID, 10)
}

func TestMessageRateOutlastsAReconnect(t *testing.T) {
	n := start(t)
	room := n.MustPostRoom(t, "").ID
	added, err := n.addPeerAs(room, `{"type":"webrtc","permissions":{"sendMessages":true}}`)
	if err != nil {
		t.Fatal(err)
	}
	const burst, perSecond = 1024, 64
	began, passed := time.Now(), 0
	for range 2 {
		a := n.mustConnect(t, added, extended)
		for ref := range burst {
			tell(t, a, "sendMessage", map[string]any{"ref": ref + 1})
		}
		testkit.Within(t, limit, "all results arrive", func() bool { return a.Count("messageResult") == burst })
		for _, e := range a.Events() {
			if e.Type == "messageResult" && !strings.Contains(string(e.Data), "error") {
				passed++
			}
		}
		a.Leave()
		n.shows(t, room, `"disconnected"`)
	}
	if most := burst + int(perSecond*time.Since(began).Seconds()) + 1; passed < burst || passed > most {
		t.Errorf("%d messages passed, want %d to %d", passed, burst, most)
	}
}
