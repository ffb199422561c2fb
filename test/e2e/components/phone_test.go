//go:build e2e

package components

import (
	"fmt"
	"math"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

var rtpBlocks atomic.Int32

// rtpPorts returns the first of 16 UDP ports for a phone. They lie below the kernel's ephemeral
// range, so that no other test's client takes one.
func rtpPorts() int { return 30000 + int(rtpBlocks.Add(1))%170*16 }

// provider starts sipp as registrar and phone. Its address goes into the credentials.
func provider(t *testing.T, scenario string) string {
	t.Helper()
	testkit.NeedTools(t, "sipp")
	file, err := filepath.Abs(filepath.Join("testdata", scenario+".xml"))
	if err != nil {
		t.Fatal(err)
	}
	ports := testkit.FreePorts(t, 1)
	testkit.Start(t, testkit.Command{Name: "provider", Path: "sipp", Dir: t.TempDir(), Args: []string{
		"-sf", file, "-i", "127.0.0.1", "-p", fmt.Sprint(ports[0]), "-mi", "127.0.0.1", "-mp", fmt.Sprint(rtpPorts()), "-rtp_echo", "-nostdin",
	}})
	return fmt.Sprintf("127.0.0.1:%d", ports[0])
}

func startPhones(t *testing.T) *node {
	t.Helper()
	n := &node{t: t, resources: t.TempDir(), env: map[string]string{
		"FJ_COMPONENTS_USED": "sip file", "FJ_SIP_IP": "127.0.0.1", "FJ_SIP_PORT": fmt.Sprint(testkit.FreePorts(t, 1)[0]),
	}}
	n.restart()
	return n
}

func registrar(address, password string) map[string]any {
	return map[string]any{"registrarCredentials": map[string]any{"address": address, "username": "room", "password": password}}
}

// TestPhone: a phone hears the room, and the room hears the phone, which here repeats what it
// hears. When the call is over, the component is gone.
func TestPhone(t *testing.T) {
	t.Parallel()
	address, n := provider(t, "provider"), startPhones(t)
	n.source("tone.ogg", "-f", "lavfi", "-i", "sine=frequency=1000:duration=60", "-c:a", "libopus")
	room := n.MustPostRoom(t, `{"roomId":"office"}`).ID
	n.add(room, "file", map[string]any{"filePath": "tone.ogg", "loop": true})
	phone := n.add(room, "sip", registrar(address, "secret"))
	if shown := fmt.Sprint(phone.Properties); strings.Contains(shown, "secret") {
		t.Errorf("shows %s", shown)
	}
	ear := n.ear(room)
	call := "/sip/" + room + "/" + phone.ID + "/call"
	for _, number := range []string{`"call me"`, `""`, `null`} {
		n.do(http.MethodPost, call, `{"phoneNumber":`+number+`}`, http.StatusBadRequest)
	}
	if text := n.do(http.MethodPost, call, `{"phoneNumber":"+48 (123) 45-67"}`, http.StatusCreated); text != "Successfully schedule calling phone_number: +48 (123) 45-67" {
		t.Error(text)
	}
	n.do(http.MethodPost, call, `{"phoneNumber":"112"}`, http.StatusBadRequest)
	track := ""
	testkit.Within(t, limit, "the phone is picked up", func() bool {
		c, _ := n.component(room, phone.ID)
		if len(c.Tracks) == 1 {
			track = c.Tracks[0].ID
		}
		return track != ""
	})
	testkit.Within(t, limit, "the room hears from the phone what the phone hears", func() bool { return ear.tone(track, 1000) > 0.8 })
	n.do(http.MethodDelete, call, "", http.StatusNoContent)
	testkit.Within(t, limit, "the component is gone", func() bool { _, there := n.component(room, phone.ID); return !there })
	if strings.Contains(n.Log(), "crashed") {
		t.Error("the component crashed")
	}
}

// TestPhoneNotReached: a busy phone ends the component quietly, a wrong password as a crash.
func TestPhoneNotReached(t *testing.T) {
	t.Parallel()
	address, n := provider(t, "busy"), startPhones(t)
	room := n.MustPostRoom(t, "").ID
	phone := n.add(room, "sip", registrar(address, "secret"))
	n.do(http.MethodPost, "/sip/"+room+"/"+phone.ID+"/call", `{"phoneNumber":"123"}`, http.StatusCreated)
	n.WaitLog(t, limit, "status=486")
	testkit.Within(t, limit, "the component is gone", func() bool { _, there := n.component(room, phone.ID); return !there })
	if strings.Contains(n.Log(), "crashed") {
		t.Error("a busy phone is no crash")
	}
	n.add(room, "sip", registrar(address, "wrong"))
	n.WaitLog(t, limit, "crashed: register with 127.0.0.1: 403")
}

// ear decodes the sound of a room.
type ear struct {
	socket *sfupeer.Socket
	mu     sync.Mutex
	pcm    map[string][]float32 // the newest second, by track
}

func (n *node) ear(room string) *ear {
	n.t.Helper()
	e := &ear{pcm: map[string][]float32{}}
	s, err := sfupeer.Enter(n.API, n.person(room).token, sfupeer.Options{Take: e.take}, nil)
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(s.Leave)
	e.socket = s
	return e
}

func (e *ear) take(id string, t *webrtc.TrackRemote) {
	decoder, err := sound.NewDecoder()
	if err != nil {
		return
	}
	for {
		p, _, err := t.ReadRTP()
		if err != nil {
			return
		}
		pcm, err := decoder.Decode(p.Payload)
		if err != nil {
			continue
		}
		e.mu.Lock()
		all := append(e.pcm[id], pcm...)
		e.pcm[id] = all[max(0, len(all)-2*sound.Rate):]
		e.mu.Unlock()
	}
}

// tone is how much of a second of a track is a tone of so many Hz, from 0 to 1.
func (e *ear) tone(track string, hertz float64) float64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	pcm := e.pcm[track]
	if len(pcm) < 2*sound.Rate {
		return 0
	}
	var sin, cos, all float64
	for i := 0; i < len(pcm); i += 2 {
		v, x := float64(pcm[i]), 2*math.Pi*hertz*float64(i/2)/sound.Rate
		sin, cos, all = sin+v*math.Sin(x), cos+v*math.Cos(x), all+v*v
	}
	return 2 * (sin*sin + cos*cos) / float64(len(pcm)/2) / max(all, 1e-9)
}
