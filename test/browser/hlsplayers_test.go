//go:build e2e

package browser

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/hlscheck"
)

// playersPage plays streams with the players' defaults, and notes the colours that they decode.
const playersPage = `<!doctype html><title>players</title><body><script src="/hls.js/dist/hls.min.js"></script>
<script src="/shaka-player/dist/shaka-player.compiled.js"></script><script>
const libraries = {
  "hls.js"(video, url, lowLatencyMode, fail) {
    const log = (...words) => video.log.push(words.join(" "));
    const hls = new Hls({ lowLatencyMode, debug: { log, warn: log, error: log, info: log, debug() {} } });
    hls.on(Hls.Events.ERROR, (_, e) => { if (e.fatal) fail(e.details); });
    hls.loadSource(url);
    hls.attachMedia(video);
  },
  async shaka(video, url, lowLatencyMode, fail) {
    const player = new shaka.Player();
    player.configure({ streaming: { lowLatencyMode } });
    player.addEventListener("error", (e) => fail("error " + e.detail.code));
    await player.attach(video);
    await player.load(url).catch((e) => fail("load " + e.code));
  },
};
const players = {};
const canvas = new OffscreenCanvas(1, 1).getContext("2d", { willReadFrequently: true });
function play(library, url, lowLatency) {
  const video = document.body.appendChild(Object.assign(document.createElement("video"), { autoplay: true, width: 160, log: [] }));
  const state = players[library + (lowLatency ? " with low latency" : "")] = { Colours: [], Faults: [], Waits: [] };
  const fail = (text) => state.Faults.push(text);
  video.onerror = () => fail(video.error.message);
  video.onwaiting = () => state.Waits.push(video.currentTime);
  setInterval(() => {
    if (video.readyState >= 2) canvas.drawImage(video, 0, 0, 1, 1);
    const colour = video.readyState >= 2 && ["red", "lime", "blue"].find((_, i) => canvas.getImageData(0, 0, 1, 1).data[i] > 150);
    if (colour && colour !== state.Colours.at(-1)) state.Colours.push(colour);
    Object.assign(state, { Time: video.currentTime, Ended: video.ended, Audio: video.webkitAudioDecodedByteCount });
  }, 200);
  libraries[library](video, url, lowLatency, fail);
}
</script>`

// TestStreamsPlayToTheirEnd: hls.js and Shaka start when a stream is playable, follow changes of
// resolution and frame rate and a time without video, and reach the end after the room is deleted.
func TestStreamsPlayToTheirEnd(t *testing.T) {
	overlap(t, light)
	testkit.NeedTools(t, "ffmpeg")
	resources := t.TempDir()
	sources := filepath.Join(resources, "file_component_sources")
	if err := os.Mkdir(sources, 0o755); err != nil {
		t.Fatal(err)
	}
	const h264 = " -c:v libx264 -bf 0 -pix_fmt yuv420p"
	for name, args := range map[string]string{
		"red.mp4":  "color=red:size=160x90:rate=30:duration=1" + h264,
		"lime.mp4": "color=lime:size=128x96:rate=1:duration=3" + h264,
		"blue.mp4": "color=blue:size=704x396:rate=5:duration=2 -profile:v baseline" + h264,
		"tone.ogg": "sine=duration=2 -c:a libopus",
	} {
		testkit.EncodeClip(t, append(strings.Fields("-f lavfi -i "+args), filepath.Join(sources, name))...)
	}
	node := startNode(t, map[string]string{"FJ_COMPONENTS_USED": "hls file", "FJ_RESOURCES_BASE_PATH": resources})
	proxy, client := hlscheck.Proxy(t, node.API), &http.Client{Transport: &hlscheck.Transport{T: t}}
	routes := http.NewServeMux()
	routes.Handle("/", http.FileServer(http.Dir(filepath.Join(modules(t), "node_modules"))))
	routes.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, playersPage) })
	pages := httptest.NewServer(routes)
	defer pages.Close()
	d := openDashboard(t, pages.URL)

	add := func(room, kind, options string) string {
		var added struct{ Data struct{ ID string } }
		post(t, node, "/room/"+room+"/component", fmt.Sprintf(`{"type":%q,"options":{%s}}`, kind, options), &added)
		return added.Data.ID
	}
	remove := func(path string) {
		if status, text, err := node.Do(http.MethodDelete, path, ""); status != http.StatusNoContent {
			t.Fatal(status, text, err)
		}
	}
	rooms, videos := []string{"low-latency", "normal"}, map[string]string{}
	hide := func() {
		for _, room := range rooms {
			remove("/room/" + room + "/component/" + videos[room])
		}
	}
	// The index has the largest resolution so far. Black frames of 640×360 may fill any gap between two videos.
	largest := func(resolution string) {
		for _, room := range rooms {
			testkit.Within(t, mediaLimit, room+" has "+resolution, func() bool {
				return hlscheck.Get(t, client, node.API+"/hls/"+room+"/index.m3u8").Variants[0].Resolution == resolution
			})
		}
	}
	show := func(colour string) {
		for _, room := range rooms {
			videos[room] = add(room, "file", `"loop":true,"filePath":"`+colour+`.mp4"`)
		}
	}
	var players map[string]struct {
		Colours, Faults []string
		Waits           []float64
		Time            float64
		Ended           bool
		Audio           int
	}
	defer func() {
		t.Logf("%+v", players)
		var log string
		d.do("evaluate", map[string]any{"code": `[...document.querySelectorAll("video")].flatMap((v) => v.ended ? [] : v.log.slice(-40)).join("\n")`}, &log)
		t.Logf("---- log of the hls.js players that have not ended\n%s", log)
	}()
	reach := func(colour string, ended bool) {
		testkit.Within(t, 2*mediaLimit, "all players show "+colour, func() bool {
			time.Sleep(200 * time.Millisecond)
			d.do("evaluate", map[string]any{"code": "players"}, &players)
			done := 0
			for name, p := range players {
				if len(p.Faults) > 0 {
					t.Fatalf("%s: %q", name, p.Faults)
				}
				if slices.Contains(p.Colours, colour) && p.Ended == ended && p.Audio > 0 {
					done++
				}
			}
			return done == len(players)
		})
	}

	for _, room := range rooms {
		node.MustPostRoom(t, `{"videoCodec":"h264","roomId":"`+room+`"}`)
		add(room, "file", `"loop":true,"filePath":"tone.ogg"`)
	}
	show("red")
	for _, room := range rooms {
		add(room, "hls", fmt.Sprint(`"lowLatency":`, room == "low-latency"))
	}
	for _, room := range rooms {
		testkit.Within(t, mediaLimit, room+" is playable", func() bool {
			_, text, _ := node.Do(http.MethodGet, "/room/"+room, "")
			return strings.Contains(text, `"playable":true`)
		})
		for _, library := range []string{"hls.js", "shaka"} {
			d.do("evaluate", map[string]any{"code": fmt.Sprintf("play(%q, %q, %v)", library, proxy+"/hls/"+room+"/index.m3u8", room == "low-latency")}, nil)
		}
	}
	reach("red", false)
	hide()
	show("lime")
	reach("lime", false)
	hide()
	largest("640x360")
	show("blue")
	largest("704x396")
	for _, room := range rooms {
		folder, first := node.API+"/hls/"+room+"/", 0
		testkit.Within(t, mediaLimit, room+" has two seconds of blue", func() bool {
			blue := hlscheck.Get(t, client, folder+"g2QABXZpZGVv.m3u8")
			first = cmp.Or(first, len(blue.Segments))
			blue.Segments = blue.Segments[first:]
			return blue.Duration() >= 2
		})
		remove("/room/" + room)
	}
	reach("blue", true)
	for name, p := range players {
		if !slices.Equal(p.Colours, []string{"red", "lime", "blue"}) {
			t.Errorf("%s showed %q", name, p.Colours)
		}
	}
}
