//go:build e2e

package browser

import (
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
	"github.com/fjord-media/fjord/internal/testkit/cliplab"
	"github.com/fjord-media/fjord/internal/testkit/marks"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// lesson has a teacher with a camera and a pupil, who both beep. It is recorded as tracks, as MP4, and as both kinds of segments.
type lesson struct {
	*segmentLab
	store   string // the endpoint
	pupil   *marks.Speaker
	clients []*spanlab.ResumingPeer
	script  marks.Script
	calm    []marks.Mark // were sent between the faults, so every recording must have them
}

// Each recording must have each beep within 0.2 s of the time at which it was sent, by its own started_at.
func TestLiveKitLessonKeepsItsClock(t *testing.T) {
	overlap(t, heavy)
	l := startLesson(t)
	l.talk()

	l.mutePupil(true)
	for _, n := range l.Nodes {
		n.Terminate()
		n.Start()
		l.WaitTrunks(mediaLimit)
		l.awaitCall()
	}
	l.mutePupil(false)
	l.talk()

	l.mutePupil(true)
	l.pauseRecorder()
	l.mutePupil(false)
	l.talk()

	byFFmpeg, playlists := map[string][]marks.Mark{}, map[string][]*lkpb.SegmentsInfo{}
	for _, e := range l.end() {
		for _, f := range e.FileResults {
			kind, _, _ := strings.Cut(l.keyOf(f.Location), "/")
			byFFmpeg[kind] = append(byFFmpeg[kind], l.decode(f.Location, f.StartedAt)...)
		}
		for _, s := range e.SegmentResults {
			kind, _, _ := strings.Cut(l.keyOf(s.PlaylistLocation), "/")
			byFFmpeg[kind], playlists[kind] = append(byFFmpeg[kind], l.decode(s.PlaylistLocation, s.StartedAt)...), append(playlists[kind], s)
		}
	}

	for _, kind := range []string{"tracks", "mp4", "ts", "m4s"} {
		l.expectBeeps(kind+" in ffmpeg", byFFmpeg[kind])
	}
	byPlayer := l.play(playlists)
	for _, kind := range []string{"ts", "m4s"} {
		l.expectBeeps(kind+" in hls.js", byPlayer[kind])
	}
}

func startLesson(t *testing.T) *lesson {
	t.Helper()
	testkit.NeedTools(t, "ffmpeg")
	l := &lesson{segmentLab: &segmentLab{bucket: testkit.StartBucket(t)}}
	l.lkLab = startLiveKit(t, lkSetup{nodes: 2, env: map[string]string{"FJ_COMPONENTS_USED": "hls recording", "FJ_MIN_FREE_DISK": "0", "FJ_DRAIN_TIMEOUT": "60"}})
	l.address, _, _ = net.SplitHostPort(spanlab.Balancer)
	l.store = fmt.Sprint(l.linkToStore("9500").s3["endpoint"])

	s3 := fmt.Sprintf(`"s3":{"endpoint":%q,"bucket":%q,"accessKey":%q,"secret":%q}`, l.store, testkit.BucketName, testkit.BucketKey, testkit.BucketSecret)
	l.request("RoomService/CreateRoom", `{"name":"talk","egress":{"tracks":{"filepath":"tracks/{track_type}",`+s3+`}}}`)

	const frameRate = 10
	teacher, camera := &marks.Speaker{Sent: l.script.Add}, cliplab.Camera("camera", frameRate, cliplab.Encode(t, "testsrc=s=160x90:r=10", 2*frameRate, 50))
	l.pupil = &marks.Speaker{Number: marks.Speakers / 2, DTX: true, Sent: l.script.Add}
	l.clients = []*spanlab.ResumingPeer{
		l.JoinResuming(l.Nodes[0], "talk", teacher.Microphone("voice"), camera), l.JoinResuming(l.Nodes[1], "talk", l.pupil.Microphone("voice")),
	}

	for _, output := range []string{
		`"fileOutputs":[{"filepath":"mp4/lesson.mp4",`,
		`"segmentOutputs":[{"playlistName":"ts/lesson","segmentDuration":1,`,
		`"segmentOutputs":[{"playlistName":"m4s/lesson","segmentDuration":1,"protocol":"HLS_FMP4_PROTOCOL",`,
	} {
		l.request("Egress/StartRoomCompositeEgress", `{"roomName":"talk","advanced":{"width":320,"height":180,"framerate":10},`+output+s3+`}]}`)
	}
	return l
}

// request goes to the second node, which is the one that does not pause.
func (l *lesson) request(method, body string) string {
	l.t.Helper()
	token := lkToken("", "backend", map[string]any{"video": map[string]any{"roomRecord": true, "roomCreate": true}})
	status, text, err := l.Nodes[1].As(token).Do(http.MethodPost, "/twirp/livekit."+method, body)
	if err != nil || status != http.StatusOK {
		l.t.Fatalf("%s: %d %s %v", method, status, text, err)
	}
	return text
}

func (l *lesson) mutePupil(muted bool) {
	l.t.Helper()
	l.pupil.Muted.Store(muted)
	if err := l.clients[1].Client().Say("muteTrack", false, map[string]any{"trackId": "voice", "muted": muted}); err != nil {
		l.t.Fatal(err)
	}
}

// awaitCall returns when both clients are connected, and both playlists have reached the present.
func (l *lesson) awaitCall() {
	l.t.Helper()
	for _, c := range l.clients {
		testkit.Within(l.t, mediaLimit, "a client is connected", paced(func() bool { return c.History().Address != "" && c.Client().Connected() }))
	}

	now := time.Now()
	for _, key := range []string{"ts/lesson.m3u8", "m4s/lesson.m3u8"} {
		testkit.Within(l.t, 2*mediaLimit, key+" grows", paced(func() bool {
			p, _ := l.stored(key)
			return len(p.Segments) > 0 && p.Segments[len(p.Segments)-1].Date.After(now)
		}))
	}
}

// talk lets each speaker who is not muted beep twice.
func (l *lesson) talk() {
	l.t.Helper()
	l.awaitCall()
	began := time.Now()
	time.Sleep(2 * time.Second)
	l.calm = append(l.calm, l.script.Since(began)...)
	time.Sleep(marks.Tolerance) // the last beep ends before a mute can cut it
}

// pauseRecorder stops the first node, which has had the room since the restart of the second, until that has continued the lesson.
func (l *lesson) pauseRecorder() {
	l.t.Helper()
	l.awaitCall() // a pause, like a crash, may lose the last seconds
	resume := l.Freeze(l.Nodes[0], 0)
	for _, c := range l.clients {
		c.Reset() // a browser's pings would time out
	}
	l.Nodes[1].WaitLog(l.t, 3*mediaLimit, "Added component .* of type hls")
	l.talk()

	resume()
	l.WaitTrunks(mediaLimit)
}

// end deletes the room, and returns the results.
func (l *lesson) end() []*lkpb.EgressInfo {
	l.t.Helper()
	l.request("RoomService/DeleteRoom", `{"room":"talk"}`)

	var list lkpb.ListEgressResponse
	testkit.Within(l.t, 2*mediaLimit, "all egresses end", paced(func() bool {
		if err := protojson.Unmarshal([]byte(l.request("Egress/ListEgress", `{}`)), &list); err != nil {
			l.t.Fatal(err)
		}
		return !slices.ContainsFunc(list.Items, func(e *lkpb.EgressInfo) bool { return e.Status < lkpb.EgressStatus_EGRESS_COMPLETE })
	}))

	for _, e := range list.Items {
		l.t.Logf("%s %q %q: %v %v", e.Status, e.Error, e.Details, e.FileResults, e.SegmentResults)
		if e.Status == lkpb.EgressStatus_EGRESS_FAILED {
			l.t.Errorf("%s has failed", e.EgressId)
		}
	}
	return list.Items
}

func (l *lesson) keyOf(location string) string {
	return strings.TrimPrefix(location, l.store+"/"+testkit.BucketName+"/")
}

// decode returns the beeps that ffmpeg finds. The location is empty if an egress has had no media.
func (l *lesson) decode(location string, startedAt int64) []marks.Mark {
	l.t.Helper()
	key := l.keyOf(location)
	if key == "" {
		return nil
	}

	if strings.HasSuffix(key, ".m3u8") {
		if p, _ := l.stored(key); !p.Ended || !strings.HasPrefix(key, strings.TrimPrefix(filepath.Ext(p.Segments[0].URI), ".")+"/") {
			l.t.Fatalf("%s has no end, or the other kind of segments: %+v", key, p)
		}
	}
	m := avsync.Decode(l.t, filepath.Join(l.bucket.Folder, key))
	if hasVideo := !strings.HasSuffix(key, ".ogg"); len(m.Errors) > 0 || hasVideo != (len(m.Frames) > 0) {
		l.t.Errorf("%s has %d frames, and the errors %q", key, len(m.Frames), m.Errors)
	}
	return marks.Hear(m.Audio, time.Unix(0, startedAt))
}

// play returns the beeps that hls.js plays, for each kind of playlist.
func (l *lesson) play(playlists map[string][]*lkpb.SegmentsInfo) map[string][]marks.Mark {
	l.t.Helper()
	const pieceSeconds, overlapSeconds = 12.0, 1.0
	playersURL, _ := l.serveBucket()
	var pieces []map[string]any
	began := map[string]time.Time{}
	for _, list := range playlists {
		for _, s := range list {
			url := playersURL + "/" + l.keyOf(s.PlaylistLocation)
			began[url] = time.Unix(0, s.StartedAt)
			for from := 0.0; from+overlapSeconds < time.Duration(s.Duration).Seconds(); from += pieceSeconds {
				pieces = append(pieces, map[string]any{"url": url, "from": from, "until": from + pieceSeconds + overlapSeconds})
			}
		}
	}

	var heard struct {
		Faults  []string
		Playing int
		Beeps   []struct {
			URL             string
			Position, Hertz float64
		}
	}
	listener := l.runtime("chromium").openProgram(l.t, "listener.js", ownSDK, "the listener")
	listener.call("play", map[string]any{"pieces": pieces}, nil)
	testkit.Within(l.t, 2*mediaLimit, "hls.js plays all pieces", paced(func() bool {
		if listener.call("look", nil, &heard); len(heard.Faults) > 0 {
			l.t.Fatalf("hls.js: %q", heard.Faults)
		}
		return heard.Playing == 0
	}))

	found := map[string][]marks.Mark{}
	for _, b := range heard.Beeps {
		kind, _, _ := strings.Cut(strings.TrimPrefix(b.URL, playersURL+"/"), "/")
		found[kind] = append(found[kind], marks.Beep(b.Hertz, began[b.URL].Add(time.Duration(b.Position*float64(time.Second)))))
	}
	return found
}

func (l *lesson) expectBeeps(name string, found []marks.Mark) {
	l.t.Helper()
	sent := l.script.Since(time.Time{})
	var offsets []time.Duration
	for _, m := range sent {
		if i := slices.IndexFunc(found, m.Matches); i >= 0 {
			offsets = append(offsets, found[i].At.Sub(m.At).Round(time.Millisecond))
		}
	}
	l.t.Logf("%s has %d of %d beeps, off by %v", name, len(offsets), len(sent), offsets)

	if lacking := marks.Lacking(found, l.calm); len(lacking) > 0 {
		l.t.Errorf("%s lacks %q", name, marks.Describe(lacking, found))
	}
	if misplaced := marks.Lacking(sent, found); len(misplaced) > 0 {
		l.t.Errorf("%s has beeps at times at which nobody has sent them: %q", name, marks.Describe(misplaced, sent))
	}
}
