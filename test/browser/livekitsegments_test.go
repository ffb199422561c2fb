//go:build e2e

package browser

import (
	"fmt"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
	"github.com/fjord-media/fjord/internal/testkit/hlscheck"
)

var smallVideo = map[string]any{"width": 320, "height": 180}

// complete waits for the end of an egress, and compares its result with the bucket.
func (l *segmentLab) complete(e egressInfo) (*hlscheck.Playlist, egressInfo) {
	l.t.Helper()
	info := l.awaitStatus(l.Nodes[0], e, "COMPLETE")
	result := info.SegmentResults[0]
	p, size := l.stored(result.PlaylistName)

	wrongDuration := math.Abs(p.Duration()-time.Duration(result.Duration).Seconds()) > 0.001
	if !p.Ended || result.SegmentCount != len(p.Segments) || result.Size != size || wrongDuration || result.StartedAt == 0 || result.EndedAt <= result.StartedAt {
		l.t.Errorf("the result is %+v, and the playlist has %d bytes: %+v", result, size, p)
	}
	for i, s := range p.Segments {
		if extension := map[bool]string{true: "ts", false: "m4s"}[s.Map == ""]; !strings.HasSuffix(s.URI, fmt.Sprintf("_%05d.%s", i, extension)) {
			l.t.Errorf("segment %d is %s", i, s.URI)
		}
	}

	if result.LivePlaylistName != "" {
		live, _ := l.stored(result.LivePlaylistName)
		if !live.Ended || len(live.Segments) < min(5, len(p.Segments)) || live.Duration() > float64(6*p.Target) || live.Sequence+len(live.Segments) != len(p.Segments) {
			l.t.Errorf("the live playlist is %+v", live)
		}
	}
	return p, info
}

// checkBeeps expects the page's seconds in their order, without those that a number of seconds may lack.
func checkBeeps(t *testing.T, name string, m avsync.Media, seconds, mayLack int) {
	t.Helper()
	numbers, lacking := slices.Compact(m.BeepNumbers()), 0
	for i := 1; i < len(numbers); i++ {
		lacking += (numbers[i] - numbers[i-1] - 1 + beepPitches) % beepPitches
	}
	t.Logf("%s has %d frames and the beeps %v", name, len(m.Frames), m.BeepNumbers())
	if len(m.Errors) > 0 || lacking > mayLack || len(numbers) < seconds-mayLack {
		t.Errorf("%s lacks %d beeps, and has %d of %d: %q", name, lacking, len(numbers), seconds, m.Errors)
	}
}

// One node has a video beside a file, and audio. The bucket has an outage while they run, and another when they end.
func TestLiveKitSegments(t *testing.T) {
	overlap(t, heavy)
	l := startSegmentLab(t, 1)
	n, store := l.Nodes[0], l.linkToStore("9500")
	_, bucketURL := l.serveBucket()

	video := l.ask(n, "startRoomComposite", map[string]any{
		"room": "talk", "encoding": smallVideo, "file": map[string]any{"filepath": "talk.mp4", "s3": store.s3},
		"segments": map[string]any{
			"filenamePrefix": "live/{room_name}/a b+c", "playlistName": "live/{room_name}/all.m3u8", "livePlaylistName": "now.m3u8", "segmentDuration": 1, "s3": store.s3,
		},
	})
	audio := l.ask(n, "start", map[string]any{"request": map[string]any{
		"roomName": "talk", "template": map[string]any{"audioOnly": true}, "storage": map[string]any{"s3": store.s3},
		"outputs": []any{map[string]any{"segments": map[string]any{"filenamePrefix": "radio/talk", "segmentDuration": 2, "protocol": "HLS_FMP4_PROTOCOL"}}},
	}})

	folder := fmt.Sprint(store.s3["endpoint"], "/", testkit.BucketName, "/live/talk/")
	if r := l.awaitStatus(n, video, "ACTIVE").SegmentResults[0]; r.PlaylistLocation != folder+"all.m3u8" || r.LivePlaylistLocation != folder+"now.m3u8" {
		t.Errorf("the result is %+v", r)
	}
	l.awaitStatus(n, audio, "ACTIVE")
	l.awaitMore("live/talk/all.m3u8", 1)

	d := openOn(t, "chromium", n.Host, n.API+"/dashboard")
	d.fill(testkit.Token)
	d.part("rooms")
	d.says("#rooms", "Stream of an egress")
	d.close()

	store.fail()
	l.await(n, audio, "details has the outage", func(e egressInfo) bool { return strings.Contains(e.Details, "segments are delayed") })
	store.down.Store(false)
	l.awaitMore("live/talk/all.m3u8", 4)

	store.fail()
	for _, e := range []egressInfo{video, audio} {
		l.ask(n, "stop", map[string]any{"egressId": e.EgressID})
	}
	n.WaitLog(t, mediaLimit, "live/talk.*Upload attempt failed")
	l.awaitStatus(n, video, "ENDING")
	store.down.Store(false)

	for _, e := range []egressInfo{video, audio} {
		p, info := l.complete(e)
		name := info.SegmentResults[0].PlaylistName
		m := avsync.Decode(t, bucketURL+"/"+name)
		checkBeeps(t, name, m, int(p.Duration())-1, 1)

		hasVideo := slices.Equal(widths(m), []int{320}) && len(m.Flashes(flashLuma)) > 1
		exact := slices.DeleteFunc(slices.Clone(p.Segments), func(s hlscheck.Segment) bool { return s.Duration != float64(p.Target) })
		if isVideo := e.EgressID == video.EgressID; hasVideo != isVideo || (p.Target == 1) != isVideo || (p.Segments[0].Map == "") != isVideo || 2*len(exact) < len(p.Segments) {
			t.Errorf("%s has the widths %v: %+v", name, widths(m), p)
		}
	}
	checkBeeps(t, "the file", avsync.Decode(t, filepath.Join(l.bucket.Folder, "talk.mp4")), 4, 1)

	if left, _ := os.ReadDir(filepath.Join(n.Env["FJ_RESOURCES_BASE_PATH"], "temporary_hls")); len(left) > 0 {
		t.Errorf("the node has kept %v", left)
	}
}

// hls.js and ffmpeg play the live playlist while both nodes restart. A second egress cannot reach the bucket meanwhile.
func TestLiveKitSegmentsThroughARollingRestart(t *testing.T) {
	overlap(t, heavy)
	l := startSegmentLab(t, 2)
	store, failing := l.linkToStore("9500"), l.linkToStore("9501")
	playersURL, bucketURL := l.serveBucket()

	video := l.ask(l.Nodes[1], "startRoomComposite", map[string]any{
		"room": "talk", "encoding": smallVideo,
		"segments": map[string]any{"playlistName": "all", "livePlaylistName": "live", "segmentDuration": 2, "s3": store.s3},
	})
	audio := l.ask(l.Nodes[0], "start", map[string]any{"request": map[string]any{
		"roomName": "talk", "template": map[string]any{"audioOnly": true},
		"outputs": []any{map[string]any{"segments": map[string]any{"playlistName": "radio", "segmentDuration": 1, "s3": failing.s3}}},
	}})
	l.awaitMore("all.m3u8", 3)
	first := len(flashDelays(l.ana))

	viewer, played := l.runtime("chromium").openProgram(t, "viewer.js", ownSDK, "the viewer"), filepath.Join(t.TempDir(), "played.mkv")
	viewer.call("play", map[string]any{"url": playersURL + "/live.m3u8"}, nil)
	ffmpeg := testkit.Start(t, testkit.Command{Path: "ffmpeg", Args: []string{"-v", "warning", "-nostdin", "-i", bucketURL + "/live.m3u8", "-c", "copy", played}})
	var seen struct {
		Faults                      []string
		Playing, Frames, AudioBytes int
		Stall                       float64
	}
	reaches := func(segment int) {
		t.Helper()
		testkit.Within(t, 2*mediaLimit, fmt.Sprint("hls.js plays segment ", segment), paced(func() bool {
			if viewer.call("look", nil, &seen); len(seen.Faults) > 0 {
				t.Fatalf("hls.js: %q", seen.Faults)
			}
			return seen.Playing >= segment && seen.Frames > 0 && seen.AudioBytes > 0
		}))
	}
	reaches(1)
	viewer.call("watchStalls", nil, nil)

	failing.fail()
	for _, n := range l.Nodes {
		n.Terminate()
		n.Start()
		l.WaitTrunks(mediaLimit)
		l.awaitMore("all.m3u8", 2)
	}
	failing.down.Store(false)
	newest, _ := l.stored("all.m3u8")
	reaches(len(newest.Segments) - 1)
	t.Logf("hls.js has stalled for at most %.1f s", seen.Stall)

	seconds := len(flashDelays(l.ana)) - first
	for _, e := range []egressInfo{video, audio} {
		l.ask(l.Nodes[0], "stop", map[string]any{"egressId": e.EgressID})
	}
	for _, e := range []egressInfo{video, audio} {
		p, info := l.complete(e)
		name := info.SegmentResults[0].PlaylistName
		checkBeeps(t, name, avsync.Decode(t, bucketURL+"/"+name), seconds, p.Target)
		if !slices.ContainsFunc(p.Segments, func(s hlscheck.Segment) bool { return s.Discontinuity }) {
			t.Errorf("%s has not moved", name)
		}
	}

	l.Nodes[0].Status(http.MethodDelete, "/room/talk", "") // spares the nodes a drain
	ffmpeg.WaitExit(t, mediaLimit)
	m := avsync.Decode(t, played)
	if checkBeeps(t, "what ffmpeg has played", m, seconds, 2); len(m.Flashes(flashLuma)) < seconds/2 {
		t.Errorf("ffmpeg has seen %d flashes in %d s", len(m.Flashes(flashLuma)), seconds)
	}
}
