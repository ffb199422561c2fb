//go:build e2e

// Package components tests the server's own endpoints of rooms with what people use
// beside them: cameras, ffmpeg, players.
package components

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/hlscheck"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

// limit is for what takes a second or so on a quiet machine.
const limit = 40 * time.Second

const firstKey = "the same at each start, and long enough for any reader of this"

// node is a server with components.
type node struct {
	*testkit.Fjord
	t         *testing.T
	resources string
	env       map[string]string // more variables; "" unsets one
	metrics   int               // port
	client    *http.Client      // validates playlists
}

func start(t *testing.T) *node {
	t.Helper()
	testkit.NeedTools(t, "ffmpeg", "ffprobe")
	n := &node{t: t, resources: t.TempDir()}
	n.restart()
	return n
}

// restart starts the node, after it was killed.
func (n *node) restart() {
	n.t.Helper()
	n.client = &http.Client{Transport: &hlscheck.Transport{T: n.t}}
	n.metrics = testkit.FreePorts(n.t, 1)[0]
	env := map[string]string{
		"FJ_METRICS_PORT":    fmt.Sprint(n.metrics),
		"FJ_COMPONENTS_USED": "hls rtsp file recording", "FJ_RESOURCES_BASE_PATH": n.resources,
		"FJ_SECRET_KEY_BASE": firstKey,
	}
	maps.Copy(env, n.env)
	maps.DeleteFunc(env, func(_, value string) bool { return value == "" })
	n.Fjord = testkit.StartFjord(n.t, testkit.FjordOptions{Env: env}).WaitUp(n.t)
}

// component is one as the API shows it.
type component struct {
	ID, Type   string
	Properties map[string]any
	Tracks     []struct{ ID, Type string }
}

// do expects a status and returns the body.
func (n *node) do(method, path, body string, want int) string {
	n.t.Helper()
	status, text, err := n.Do(method, path, body)
	if err != nil || status != want {
		n.t.Fatalf("%s %s %s: %d %s %v, want %d", method, path, body, status, text, err, want)
	}
	return text
}

func (n *node) room(id string) string {
	n.t.Helper()
	return n.MustPostRoom(n.t, fmt.Sprintf(`{"roomId":%q,"videoCodec":"h264"}`, id)).ID
}

func (n *node) add(room, kind string, options map[string]any) component {
	n.t.Helper()
	if options == nil {
		options = map[string]any{}
	}
	body, err := json.Marshal(map[string]any{"type": kind, "options": options})
	if err != nil {
		n.t.Fatal(err)
	}
	var added struct{ Data component }
	if err := json.Unmarshal([]byte(n.do(http.MethodPost, "/room/"+room+"/component", string(body), http.StatusCreated)), &added); err != nil {
		n.t.Fatal(err)
	}
	return added.Data
}

// component is one as it is now; false: it is gone.
func (n *node) component(room, id string) (component, bool) {
	n.t.Helper()
	var shown struct {
		Data struct{ Components []component }
	}
	if err := json.Unmarshal([]byte(n.do(http.MethodGet, "/room/"+room, "", http.StatusOK)), &shown); err != nil {
		n.t.Fatal(err)
	}
	for _, c := range shown.Data.Components {
		if c.ID == id {
			return c, true
		}
	}
	return component{}, false
}

func (n *node) playable(room string, c component) {
	n.t.Helper()
	testkit.Within(n.t, limit, "the stream is playable", func() bool {
		c, _ := n.component(room, c.ID)
		return c.Properties["playable"] == true
	})
}

// get is a request without a token.
func (n *node) get(path string) (status int, body string, header http.Header) {
	n.t.Helper()
	answer, err := n.client.Get(n.API + path)
	if err != nil {
		n.t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		n.t.Fatal(err)
	}
	return answer.StatusCode, string(text), answer.Header
}

// forPlayer is the URL of a path behind a proxy that validates playlists.
func (n *node) forPlayer(path string) string { return hlscheck.Proxy(n.t, n.API) + path }

// tool runs a program of ffmpeg that must have nothing to complain about.
func tool(t *testing.T, name string, args ...string) string {
	t.Helper()
	var faults strings.Builder
	cmd := exec.Command(name, append([]string{"-v", "error"}, args...)...)
	cmd.Stderr = &faults
	out, err := cmd.Output()
	if err != nil || faults.Len() > 0 {
		t.Fatalf("%s %v: %v\n%s", name, args, err, faults.String())
	}
	return string(out)
}

// source makes a file for the component "file".
func (n *node) source(name string, args ...string) {
	n.t.Helper()
	folder := filepath.Join(n.resources, "file_component_sources")
	if err := os.MkdirAll(folder, 0o755); err != nil {
		n.t.Fatal(err)
	}
	testkit.EncodeClip(n.t, append(args, filepath.Join(folder, name))...)
}

// viewer is a client that counts the frames of each kind of track.
type viewer struct {
	*sfupeer.Socket
	mu     sync.Mutex
	frames map[string]int
	first  map[string]time.Time // when the first frame arrived
}

func (n *node) viewer(room string) *viewer {
	n.t.Helper()
	var added struct{ Data struct{ Token string } }
	if err := json.Unmarshal([]byte(n.do(http.MethodPost, "/room/"+room+"/peer", `{"type":"webrtc"}`, http.StatusCreated)), &added); err != nil {
		n.t.Fatal(err)
	}
	v := &viewer{frames: map[string]int{}, first: map[string]time.Time{}}
	var err error
	if v.Socket, err = sfupeer.Enter(n.API, added.Data.Token, sfupeer.Options{Take: v.take}, nil); err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(v.Leave)
	return v
}

func (v *viewer) take(_ string, t *webrtc.TrackRemote) {
	counted := map[uint32]bool{} // a retransmission arrives between the packets of later frames
	for {
		p, _, err := t.ReadRTP()
		if err != nil {
			return
		}
		if !counted[p.Timestamp] && len(p.Payload) > 0 {
			counted[p.Timestamp] = true
			v.mu.Lock()
			kind := t.Kind().String()
			if v.frames[kind]++; v.frames[kind] == 1 {
				v.first[kind] = time.Now()
			}
			v.mu.Unlock()
		}
	}
}

func (v *viewer) seen(kind string) int {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.frames[kind]
}

// delay is how long after began the first frame of a kind arrived.
func (v *viewer) delay(kind string, began time.Time) time.Duration {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.first[kind].Sub(began)
}
