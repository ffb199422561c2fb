//go:build e2e

package browser

import (
	"fmt"
	"math"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const (
	maxSkew = 80 * time.Millisecond
	// These lie between black, and the dark and the white frames of numberedSignal in page.js.
	blackLuma, flashLuma = 30, 120
)

// Chromium sends a numbered beep and a flash in each second, over 60 ms of RTT and 1 % of loss. Each
// of three nodes restarts, if possible while it has the recording and the RTMP stream.
//
//fjord:soak takes a minute, and runs alone
func TestMeetingFileThroughARollingRestart(t *testing.T) {
	c := startNodesWithFile(t, map[string]string{"FJ_REGION": "", "FJ_DRAIN_TIMEOUT": "60"})
	m := &fullMeeting{meeting: &meeting{t: t, node: c.Nodes[0].Fjord}, cluster: c}
	m.room = m.node.MustPostRoom(t, "").ID
	t.Cleanup(func() { m.backend().Status(http.MethodDelete, "/room/"+m.room, "") }) // spares the nodes a drain
	browser := startBridge(t, "chromium", "bridge.mjs", c.AddDistantClients(lossyPath()))
	t.Cleanup(browser.close)
	ana := browser.open(t, ownSDK, "Ana")
	m.invite().enter(ana, map[string]any{"reconnect": true})
	ana.call("publish", map[string]any{"kind": "audio", "flashes": true, "pitches": beepPitches}, nil)
	ana.camera(map[string]any{"flashes": true, "pitches": beepPitches, "width": 160, "height": 90})

	const small = `"width":320,"height":180`
	host, _, _ := net.SplitHostPort(spanlab.Balancer)
	destination := "rtmp://" + host + "/live/stream-key"
	decodeStream := receiveStream(t, c.Clients, destination)
	stream := m.add("rtmp", fmt.Sprintf(`"urls":[%q],%s`, destination, small))
	decodeStream()

	stalls := watchStalls(t)
	recording := m.add("recording", `"meetingFile":true,`+small)
	records := func(n *spanlab.Node) bool { return len(n.Matches(`Added component "`+recording)) > 0 }
	recordsMore := func() {
		count := func() (fragments int) {
			for _, name := range m.onDisks("composed.mp4") {
				data, _ := os.ReadFile(name) // a part that is being closed may be gone
				fragments += strings.Count(string(data), "moof")
			}
			return fragments
		}
		before := count()
		testkit.Within(t, mediaLimit, "the composed files grow", paced(func() bool { return count() > before+6 }))
	}
	recordsMore()
	first := len(flashDelays(ana)) - 1
	for left := slices.Clone(c.Nodes); len(left) > 0; {
		i := max(0, slices.IndexFunc(left, records))
		left[i].Terminate()
		left[i].Start()
		c.WaitTrunks(spanlab.Limit)
		recordsMore()
		left = slices.Delete(left, i, i+1)
	}
	last := len(flashDelays(ana)) - 1
	receiveStream(t, c.Clients, destination)()
	parts := len(m.onDisks("composed.mp4"))
	for _, id := range []string{recording, stream} {
		m.backend().Request(http.MethodDelete, "/room/"+m.room+"/component/"+id, "", nil)
	}
	testkit.Within(t, mediaLimit, "the backend is notified", paced(func() bool { return len(m.outcomes(recording)) > 0 }))
	files := m.onDisks("meeting.mp4")
	if events := m.outcomes(recording); parts < 3 || len(files) != 1 || len(events) != 1 || !strings.Contains(events[0], `"recording_finished"`) {
		t.Fatalf("%d parts have become %q, and the backend got %s", parts, files, events)
	}
	stalled := stalls()

	media := avsync.Decode(t, files[0])
	seconds := checkEveryBeepOnce(t, media, first, last)
	checkSkews(t, media, seconds, flashDelays(ana), len(stalled) > 0)
	lit := func(f avsync.Frame) bool { return f.Luma > blackLuma }
	if black := slices.DeleteFunc(slices.Clone(media.Frames[max(0, slices.IndexFunc(media.Frames, lit)):]), lit); len(black) > 0 {
		t.Errorf("%d frames are black, the first at %.2f s", len(black), black[0].At)
	}
	checkSeek(t, files[0], media)
	var signed struct{ URL string }
	m.backend().Request(http.MethodPost, "/local-recording/"+m.room+"/"+url.PathEscape(filepath.Base(filepath.Dir(files[0])))+"/meeting.mp4/url", "{}", &signed)
	playsToTheEnd(t, ana, signed.URL, media)
}

// onDisks finds a file in all parts of the room's recordings.
func (m *fullMeeting) onDisks(name string) (files []string) {
	for _, n := range m.cluster.Nodes {
		found, _ := filepath.Glob(filepath.Join(n.Env["FJ_RESOURCES_BASE_PATH"], "raw_recordings", m.room, "*", name))
		files = append(files, found...)
	}
	return files
}

func flashDelays(p *page) (millis []int) {
	p.call("flashDelays", nil, &millis)
	return millis
}

// receiveStream has ffmpeg accept one RTMP connection. Its result decodes the first seconds.
func receiveStream(t *testing.T, host *testkit.Host, url string) (decode func()) {
	name := filepath.Join(t.TempDir(), "stream.flv")
	server := testkit.Start(t, testkit.Command{Name: "RTMP server", Host: host, Path: "ffmpeg", Args: strings.Fields(
		"-v warning -nostdin -listen 1 -analyzeduration 500000 -i " + url + " -t 5 -c copy " + name)})
	return func() {
		t.Helper()
		server.WaitExit(t, 2*mediaLimit)
		m := avsync.Decode(t, name)
		t.Logf("the stream has %d frames, the beeps %v and the skews %v", len(m.Frames), m.BeepNumbers(), m.Skews(flashLuma))
		if len(m.Errors) > 0 || len(m.BeepNumbers()) < 2 || len(m.Flashes(flashLuma)) < 2 || !slices.Equal(widths(m), []int{320}) {
			t.Errorf("the stream lacks media or is damaged: %q", m.Errors)
		}
	}
}

// watchStalls notes each time that this process, and so its nodes, had no CPU for longer than maxSkew.
func watchStalls(t *testing.T) (stop func() []time.Duration) {
	done, result := make(chan struct{}), make(chan []time.Duration)
	go func() {
		var stalls []time.Duration
		for {
			before := time.Now()
			select {
			case <-done:
				result <- stalls
				return
			case <-time.After(10 * time.Millisecond):
			}
			if took := time.Since(before); took > maxSkew {
				t.Logf("the machine has stalled for %s from %s", took.Round(time.Millisecond), before.Format("15:04:05.000"))
				stalls = append(stalls, took.Round(time.Millisecond))
			}
		}
	}()
	stop = sync.OnceValue(func() []time.Duration { close(done); return <-result })
	t.Cleanup(func() { stop() })
	return stop
}

// checkEveryBeepOnce expects consecutive beeps that include the page's seconds from first to last.
// It returns the second of the earliest.
func checkEveryBeepOnce(t *testing.T, m avsync.Media, first, last int) (earliest int) {
	t.Helper()
	beeps := m.BeepNumbers()
	t.Logf("%d frames, and the beeps %v at %.2f", len(m.Frames), beeps, m.Beeps())
	if len(m.Errors) > 0 || len(beeps) == 0 || !slices.Equal(widths(m), []int{320}) {
		t.Fatalf("the file has the widths %v: %q", widths(m), m.Errors)
	}
	for i := 1; i < len(beeps); i++ {
		if beeps[i] != (beeps[i-1]+1)%beepPitches {
			t.Errorf("beep %d follows beep %d", beeps[i], beeps[i-1])
		}
	}
	earliest = first - (first-beeps[0]+beepPitches)%beepPitches
	if earliest < 0 || earliest+len(beeps) <= last {
		t.Errorf("the file does not have the seconds %d to %d", first, last)
	}
	return earliest
}

// checkSkews expects each beep within maxSkew of its flash, apart from the time by which the page
// has drawn that late. If the machine has stalled, it expects that of the median of every five.
func checkSkews(t *testing.T, m avsync.Media, earliest int, drawn []int, stalled bool) {
	t.Helper()
	var skews []time.Duration
	flashes, beeps := m.Flashes(flashLuma), m.Beeps()
	for i, beep := range beeps {
		second := earliest + int(math.Round(beep-beeps[0]))
		if i == 0 || i == len(beeps)-1 || second < 0 || second >= len(drawn) || drawn[second] > 100 { // the file's ends may cut a beep
			continue
		}
		skew := time.Second
		for _, flash := range flashes {
			if d := time.Duration((beep-flash)*1000+float64(drawn[second])) * time.Millisecond; d.Abs() < skew.Abs() {
				skew = d
			}
		}
		skews = append(skews, skew)
	}
	t.Logf("audio is later than video by %v; the page has drawn its flashes late by %v ms", skews, drawn)
	window := map[bool]int{false: 1, true: 5}[stalled]
	if len(skews) < max(window, len(beeps)/2) {
		t.Error("the browser has missed most flashes, so the machine is too busy for this test")
	}
	for i := range len(skews) - window + 1 {
		if skew := slices.Sorted(slices.Values(skews[i : i+window]))[window/2]; skew.Abs() > maxSkew {
			t.Errorf("audio is later than video by %v at entry %d", skew, i+window/2)
		}
	}
}

// checkSeek has ffmpeg jump to just before a beep in the second half.
func checkSeek(t *testing.T, file string, m avsync.Media) {
	t.Helper()
	beeps, folder := m.Beeps(), t.TempDir()
	at := beeps[len(beeps)*2/3] - 0.4
	testkit.Terminal{Dir: folder}.Run(t, fmt.Sprintf(`ffmpeg -v error -ss %.3f -i '%s' -t 3 -c:v mjpeg -c:a pcm_s16le cut.mkv`, at, file))
	cut, rest := avsync.Decode(t, filepath.Join(folder, "cut.mkv")), avsync.Media{Audio: m.Audio[int((at-m.AudioStart)*avsync.AudioRate):]}
	if got := cut.BeepNumbers(); len(got) == 0 || got[0] != rest.BeepNumbers()[0] || len(cut.Flashes(flashLuma)) == 0 {
		t.Errorf("after a seek to %.1f s, ffmpeg decodes the beeps %v and flashes at %.1f", at, got, cut.Flashes(flashLuma))
	}
}
