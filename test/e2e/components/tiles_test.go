//go:build e2e && linux

package components

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/cliplab"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// presenter is a peer with a simulcast camera that follows dynacast.
type presenter struct {
	*spanlab.Peer
	camera *sfupeer.Source
	speaks atomic.Bool
}

// sendsUpTo stops the layers that the server does not want, and returns the highest of the others.
func (p *presenter) sendsUpTo() string {
	wanted := struct{ Highest string }{"h"}
	for _, e := range p.Events() {
		if e.Type == "layersWanted" {
			_ = json.Unmarshal(e.Data, &wanted) // the test waits for a value
		}
	}
	for i := range 3 {
		p.camera.Disable(i, i > strings.Index("lmh", wanted.Highest))
	}
	return wanted.Highest
}

func announceDynacast(o *sfupeer.Options) {
	o.Change = func(event []byte) []byte {
		return bytes.Replace(event, []byte(`"fjordExtensions":true`), []byte(`"fjordExtensions":true,"fjordAdaptiveUplink":true`), 1)
	}
}

// TestTilesFollowTheSpeaker records two peers of another node. The color of each camera says which
// layer is shown.
//
//fjord:soak waits twice for dynacast in real time
func TestTilesFollowTheSpeaker(t *testing.T) {
	const rate = 10
	resources := t.TempDir()
	var layers []cliplab.Clip
	for i, chroma := range []string{"cb=200:cr=128", "cb=200:cr=200", "cb=128:cr=200"} {
		layers = append(layers, cliplab.Encode(t, fmt.Sprintf(`color=s=16x8:r=%d,geq=lum=80+20*mod(N\,5):%s,scale=%d:%d`, rate, chroma, 80<<i, 44<<i), 5*rate, 100))
	}
	c := spanlab.New(t)
	for _, dir := range []string{t.TempDir(), resources} {
		c.AddNode(map[string]string{
			"FJ_COMPONENTS_USED": "recording", "FJ_RESOURCES_BASE_PATH": dir, "FJ_MAX_COMPOSITIONS": "1", "FJ_DIST_NODES": "n1@10.77.0.1 n2@10.77.0.2", "FJ_PEER_HOST": "",
		}).Start()
	}
	c.WaitTrunks(limit)
	room, owner, other, _ := c.Room("")
	join := func(speaks bool) *presenter {
		p, microphone := &presenter{camera: cliplab.Camera("camera", rate, layers...)}, cliplab.Microphone("microphone", nil)
		p.speaks.Store(speaks)
		microphone.LevelOf = func(int) uint8 { return map[bool]uint8{true: 20, false: 127}[p.speaks.Load()] }
		var account spanlab.Account
		other.Request(http.MethodPost, "/room/"+room+"/peer", `{"type":"webrtc","options":{"enableSimulcast":true},"permissions":{"subscribe":false}}`, &account)
		var err error
		p.Peer, err = c.Connect(other.Address, account, announceDynacast, p.camera, microphone)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	ann, bob := join(true), join(false)
	const recording = `{"type":"recording","options":{"meetingFile":true,"participantFiles":false,"filePath":"call.mp4","layout":"speaker","width":320,"height":240,"framerate":20}}`
	var added component
	owner.Request(http.MethodPost, "/room/"+room+"/component", recording, &added)
	await := func(want string) {
		t.Helper()
		testkit.Within(t, limit, "the highest layers are "+want, func() bool { return ann.sendsUpTo()+bob.sendsUpTo() == want })
	}
	await("hl")
	ann.speaks.Store(false)
	bob.speaks.Store(true)
	await("lh")

	second := owner.MustPostRoom(t, fmt.Sprintf(`{"region":%q}`, owner.Name)).ID
	if status := owner.Status(http.MethodPost, "/room/"+second+"/component", recording); status != http.StatusServiceUnavailable {
		t.Errorf("a recording beyond FJ_MAX_COMPOSITIONS: %d", status)
	}
	owner.Request(http.MethodPost, "/room/"+second+"/component", `{"type":"recording","options":{"meetingFile":true,"audioOnly":true}}`, nil)
	if n := owner.Metric("fjord_composers "); n != 1 {
		t.Errorf("the metric has %v composers", n)
	}

	if err := ann.Say("muteTrack", false, map[string]any{"trackId": "camera", "muted": true}); err != nil {
		t.Fatal(err)
	}
	sent := bob.camera.Frames()
	testkit.Within(t, limit, "bob is alone for 1.5 s", func() bool { return bob.camera.Frames() > sent+3*rate/2 })
	owner.Request(http.MethodDelete, "/room/"+room+"/component/"+added.ID, "", nil)
	file := filepath.Join(resources, "meeting_files", "call.mp4")
	testkit.Within(t, limit, "the file is written", func() bool {
		_, err := os.Stat(file)
		return err == nil
	})
	// The large tile ends with bob, and the small one with the placeholder of ann.
	for y, want := range map[int]string{140: `^(black )?([lmh] )*h$`, 8: `[lmh] off$`} {
		if shown := readTile(t, file, y); !regexp.MustCompile(want).MatchString(shown) {
			t.Errorf("the tile at y=%d shows %q, want %s", y, shown, want)
		}
	}
}

// readTile returns what a pixel in the middle column of a file shows, in order.
func readTile(t *testing.T, file string, y int) string {
	var shown []string
	for p := range slices.Chunk(cliplab.FFmpeg(t, "-i %s -vf crop=2:2:160:%d -fps_mode passthrough -pix_fmt yuv420p -f rawvideo -", file, y), 6) {
		layer := map[[2]bool]string{{true, false}: "l", {true, true}: "m", {false, true}: "h"}[[2]bool{p[4] > 164, p[5] > 164}]
		shown = append(shown, cmp.Or(layer, map[bool]string{true: "off", false: "black"}[p[0] > 40]))
	}
	return strings.Join(slices.Compact(shown), " ")
}
