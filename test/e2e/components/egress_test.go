//go:build e2e

package components

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
	"github.com/fjord-media/fjord/internal/testkit/mapper"
)

const (
	firstSecret  = "the-first-secret-of-at-least-32-characters"
	secondSecret = "the-second-secret-of-at-least-32-characters"
	// smallVideo keeps the encoder cheap.
	smallVideo = `"advanced":{"width":320,"height":180,"framerate":20,"keyFrameInterval":1}`
	// numberedBeeps are options of publishWHIP: a flash and a beep of a higher pitch in each second.
	numberedBeeps = `-g 15 -b:a 128k -vbr off -af aeval=lt(mod(t\,1)\,0.2)*sin(2*PI*(300+50*mod(floor(t)\,60))*t)/2 -vf drawbox=c=white:t=fill:enable=lt(mod(t\,1)\,0.2)`
)

type egressInfo struct {
	ID          string `json:"egress_id"`
	Status      string
	Error       string
	Details     string
	FileResults []struct {
		Filename, Location string
		Size               int64 `json:",string"`
		Duration           int64 `json:",string"`
	} `json:"file_results"`
	StreamResults []struct{ URL, Status, Error string } `json:"stream_results"`
}

// receiver notes each webhook of an egress as "path key event status", if its signature is valid.
type receiver struct {
	*httptest.Server
	mu   sync.Mutex
	seen []string
}

func newReceiver(t *testing.T) *receiver {
	r := &receiver{}
	r.Server = httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		var event struct {
			Event      string
			EgressInfo *struct{ Status string }
		}
		body, _ := io.ReadAll(request.Body)
		token, err := jwt.Parse(request.Header.Get("Authorization"), func(token *jwt.Token) (any, error) {
			issuer, _ := token.Claims.GetIssuer()
			return []byte(map[string]string{"first": firstSecret, "second": secondSecret}[issuer]), nil
		})
		if err = cmp.Or(err, json.Unmarshal(body, &event)); err != nil || strings.Contains(string(body), testkit.BucketSecret) || strings.Contains(string(body), streamKey) {
			t.Errorf("%v: %s", err, body)
		} else if event.EgressInfo != nil {
			issuer, _ := token.Claims.GetIssuer()
			r.mu.Lock()
			defer r.mu.Unlock()
			r.seen = append(r.seen, fmt.Sprint(request.URL.RequestURI(), " ", issuer, " ", event.Event, " ", cmp.Or(event.EgressInfo.Status, "EGRESS_STARTING")))
		}
	}))
	t.Cleanup(r.Close)
	return r
}

// expect waits for the end of an egress at a path, and then compares all its webhooks.
func (r *receiver) expect(t *testing.T, prefix string, want ...string) {
	t.Helper()
	if got := r.untilEnded(t, prefix); !slices.Equal(got, want) {
		t.Errorf("%s has received %q, want %q", prefix, got, want)
	}
}

func (r *receiver) untilEnded(t *testing.T, prefix string) (got []string) {
	t.Helper()
	testkit.Within(t, limit, "egress_ended arrives at "+prefix, func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		got = nil
		for _, line := range r.seen {
			if rest, ok := strings.CutPrefix(line, prefix+" "); ok {
				got = append(got, rest)
			}
		}
		return slices.ContainsFunc(got, func(line string) bool { return strings.HasPrefix(line, "egress_ended") })
	})
	return got
}

func completeWebhooks() []string {
	return []string{"egress_started EGRESS_STARTING", "egress_updated EGRESS_ACTIVE", "egress_updated EGRESS_ENDING", "egress_ended EGRESS_COMPLETE"}
}

// startLiveKit starts one server, or a cluster with a routing mode.
func startLiveKit(t *testing.T, routing string, env ...string) (nodes []*node) {
	t.Helper()
	testkit.NeedTools(t, "ffmpeg", "ffprobe")
	names, epmd := []string{"a@localhost", "b@localhost"}, fmt.Sprint(mapper.Start(t).Port())
	for _, name := range names {
		n := &node{t: t, resources: t.TempDir(), env: map[string]string{
			"FJ_COMPONENTS_USED": "file recording rtmp", "FJ_LIVEKIT_KEYS": "first: " + firstSecret + ", second: " + secondSecret,
		}}
		if routing != "" {
			env = append(env, "FJ_ROOM_ROUTING", routing, "FJ_DIST_ENABLED", "true", "FJ_DIST_NODE_NAME", name, "FJ_DIST_NODES", strings.Join(names, " "), "FJ_DIST_EPMD", "external", "ERL_EPMD_PORT", epmd)
		}
		for pair := range slices.Chunk(env, 2) {
			n.env[pair[0]] = pair[1]
		}
		n.restart()
		if nodes = append(nodes, n); routing == "" {
			return nodes
		}
	}
	testkit.WaitMesh(t, limit, nodes[0].Fjord, nodes[1].Fjord)
	return nodes
}

func (n *node) twirp(method, body string, want int) string {
	n.t.Helper()
	token, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"iss": "first", "exp": time.Now().Add(time.Hour).Unix(), "video": map[string]any{
			"roomRecord": true, "roomCreate": true, "ingressAdmin": true, "roomAdmin": true, "room": "talk",
		},
	}).SignedString([]byte(firstSecret))
	request, _ := http.NewRequestWithContext(n.t.Context(), http.MethodPost, n.API+"/twirp/livekit."+method, strings.NewReader(body))
	request.Header = http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		n.t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	if response.StatusCode != want || strings.Contains(string(text), testkit.BucketSecret) || strings.Contains(string(text), streamKey) {
		n.t.Fatalf("%s %s: %d %s", method, body, response.StatusCode, text)
	}
	return string(text)
}

func (n *node) egress(method, body string) (info egressInfo) {
	n.t.Helper()
	if err := json.Unmarshal([]byte(n.twirp("Egress/"+method, body, http.StatusOK)), &info); err != nil {
		n.t.Fatal(err)
	}
	return info
}

func (n *node) awaitEgress(id string, holds func(egressInfo) bool) (info egressInfo) {
	n.t.Helper()
	defer func() {
		if n.t.Failed() {
			n.t.Logf("the egress is %+v", info)
		}
	}()
	testkit.Within(n.t, limit, "the egress changes", func() bool {
		var list struct{ Items []egressInfo }
		_ = json.Unmarshal([]byte(n.twirp("Egress/ListEgress", `{"egressId":"`+id+`"}`, http.StatusOK)), &list)
		info = list.Items[0]
		return holds(info)
	})
	return info
}

func hasStatus(status string) func(egressInfo) bool {
	return func(info egressInfo) bool { return info.Status == "EGRESS_"+status }
}

// awaitComposed returns when the newest part on a node's disk has some seconds of media.
func (n *node) awaitComposed(room string, parts int, seconds float64) {
	n.t.Helper()
	testkit.Within(n.t, limit, "the part has media", func() bool {
		names, _ := filepath.Glob(filepath.Join(n.resources, "kept_recordings", room, "*", "composed.mp4"))
		if len(names) < parts {
			return false
		}
		data, _ := os.ReadFile(names[len(names)-1])
		_, rest, _ := strings.Cut(string(data), "mehd")
		return len(rest) > 12 && float64(int(rest[9])<<16|int(rest[10])<<8|int(rest[11])) > 1000*seconds
	})
}

// recorderFirst orders a pair by who records a room.
func recorderFirst(t *testing.T, pair []*node, room string) (owner, other *node) {
	t.Helper()
	testkit.Within(t, limit, "a node records", func() bool {
		pair[0], pair[1] = pair[1], pair[0]
		_, err := os.Stat(filepath.Join(pair[0].resources, "kept_recordings", room))
		return err == nil
	})
	return pair[0], pair[1]
}

func s3Of(b *testkit.Bucket) string {
	return fmt.Sprintf(`"s3":{"accessKey":%q,"secret":%q,"bucket":%q,"endpoint":%q,"forcePathStyle":true}`, testkit.BucketKey, testkit.BucketSecret, testkit.BucketName, b.URL)
}

func objects(b *testkit.Bucket) (keys []string) {
	_ = filepath.WalkDir(b.Folder, func(name string, d os.DirEntry, _ error) error {
		if key, _ := filepath.Rel(b.Folder, name); d != nil && !d.IsDir() && !strings.HasPrefix(key, ".") {
			keys = append(keys, key)
		}
		return nil
	})
	return keys
}

// TestEgressThroughARestart: the owner restarts while an encoder on the other node sends numbered beeps.
// It does not run in parallel, because an encoder without enough CPU drops beeps by itself.
func TestEgressThroughARestart(t *testing.T) {
	hooks, bucket := newReceiver(t), testkit.StartBucket(t)
	pair := startLiveKit(t, "spanning", "FJ_LIVEKIT_WEBHOOK_URL", hooks.URL+"/all")
	pair[0].twirp("RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK)
	started := pair[1].egress("StartRoomCompositeEgress", `{"roomName":"talk","layout":"speaker-dark",`+smallVideo+`,
		"fileOutputs":[{"filepath":"calls/12:30-{room_name}",`+s3Of(bucket)+`}],
		"imageOutputs":[{"captureInterval":2,"width":160,"height":90,"filenamePrefix":"calls/still",`+s3Of(bucket)+`}],
		"webhooks":[{"url":"`+hooks.URL+`/own?space=1","signingKey":"second"}]}`)
	if started.Status != "EGRESS_STARTING" || started.FileResults[0].Filename != "calls/12:30-talk.mp4" {
		t.Fatalf("%+v", started)
	}
	owner, other := recorderFirst(t, pair, "talk")
	other.twirp("Egress/StartRoomCompositeEgress", `{"roomName":"talk","file":{}}`, http.StatusPreconditionFailed)
	other.publishWHIP("talk", other.person("talk").token, "black", numberedBeeps)
	other.awaitEgress(started.ID, hasStatus("ACTIVE"))
	owner.awaitComposed("talk", 1, 3)
	owner.Signal(t, syscall.SIGTERM)
	owner.WaitExit(t, limit)
	other.awaitComposed("talk", 1, 3)
	stop := `{"egressId":"` + started.ID + `"}`
	if stopped := other.egress("StopEgress", stop); stopped.Status != "EGRESS_ENDING" {
		t.Errorf("%+v", stopped)
	}
	owner.restart()
	info := owner.awaitEgress(started.ID, hasStatus("COMPLETE"))
	if text := owner.twirp("Egress/StopEgress", stop, http.StatusPreconditionFailed); !strings.Contains(text, "EGRESS_COMPLETE") {
		t.Error(text)
	}
	hooks.expect(t, "/all first", completeWebhooks()...)
	hooks.expect(t, "/own?space=1 second", completeWebhooks()...)

	name := filepath.Join(bucket.Folder, "calls/12:30-talk.mp4")
	m := avsync.Decode(t, name)
	numbers, stat, file := m.BeepNumbers(), must(os.Stat(name)), info.FileResults[0]
	t.Logf("beeps %v at %.2f, skews %v", numbers, m.Beeps(), m.Skews(100))
	if len(numbers) < 4 || numbers[len(numbers)-1]-numbers[0] != len(numbers)-1 || !slices.IsSorted(numbers) || len(m.Errors) > 0 || m.Frames[0].Width != 320 {
		t.Errorf("a beep is missing or repeated, or the file is wrong: %q", m.Errors)
	}
	skews := m.Skews(100)
	for half := range slices.Chunk(skews, len(skews)/2+1) { // a stall of the machine may cost single frames
		if slices.Sort(half); len(skews) < 4 || half[len(half)/2].Abs() > 80*time.Millisecond {
			t.Error("audio and video are out of sync")
		}
	}
	if seconds := float64(len(m.Audio)) / avsync.AudioRate; file.Size != stat.Size() || (time.Duration(file.Duration)-time.Duration(seconds*1e9)).Abs() > 300*time.Millisecond ||
		file.Location != bucket.URL+"/"+testkit.BucketName+"/calls/12:30-talk.mp4" {
		t.Errorf("%+v for %d bytes and %.2f s", file, stat.Size(), seconds)
	}
	keys := objects(bucket)
	for i, key := range keys[1:] {
		if key != fmt.Sprintf("calls/still_%05d.jpeg", i) {
			t.Errorf("the objects are %q", keys)
		}
	}
	if size := tool(t, "ffprobe", "-show_entries", "stream=width,height", "-of", "csv=p=0", filepath.Join(bucket.Folder, "calls/still_00001.jpeg")); strings.TrimSpace(size) != "160,90" {
		t.Errorf("an image has the size %s", size)
	}
	testkit.Within(t, limit, "no disk has a part", func() bool {
		return len(must(filepath.Glob(owner.resources+"/*_recordings/*")))+len(must(filepath.Glob(other.resources+"/*_recordings/*"))) == 0
	})
}

// The composer needs more time to finish than the rest of a room.
func TestStopDuringARecordingSucceeds(t *testing.T) {
	t.Parallel()
	n := startLiveKit(t, "")[0]
	n.publishWHIP(n.room("talk"), n.person("talk").token, "black", numberedBeeps)
	n.add("talk", "recording", map[string]any{"meetingFile": true, "width": 320, "height": 180})
	n.awaitComposed("talk", 1, 1)
	n.Signal(t, syscall.SIGTERM)
	if code := n.WaitExit(t, limit); code != 0 {
		t.Errorf("the server exits with %d", code)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// TestEgressThroughACrash: audio without ffmpeg and without a bucket, in a room whose name is a path.
func TestEgressThroughACrash(t *testing.T) {
	t.Parallel()
	hooks := newReceiver(t)
	n := startLiveKit(t, "", "FJ_LIVEKIT_WEBHOOK_URL", hooks.URL+"/all", "FJ_FFMPEG", "off")[0]
	n.twirp("RoomService/CreateRoom", `{"name":"../../up"}`, http.StatusOK)
	var rooms struct{ Data []struct{ ID string } }
	_ = json.Unmarshal([]byte(n.do(http.MethodGet, "/room", "", http.StatusOK)), &rooms)
	room := rooms.Data[0].ID
	if text := n.twirp("Egress/StartRoomCompositeEgress", `{"roomName":"../../up","fileOutputs":[{}]}`, http.StatusPreconditionFailed); !strings.Contains(text, "ffmpeg") {
		t.Error(text)
	}
	started := n.egress("StartRoomCompositeEgress", `{"roomName":"../../up","audioOnly":true,"fileOutputs":[{"filepath":"/out/{room_name}.mp3"}]}`)
	stop := n.publishWHIP(room, n.person(room).token, "black", numberedBeeps)
	n.awaitComposed(room, 1, 3)
	n.Kill(t)
	stop()
	n.restart()
	n.publishWHIP(room, n.person(room).token, "black", numberedBeeps)
	n.awaitComposed(room, 2, 3)
	n.twirp("RoomService/DeleteRoom", `{"room":"../../up"}`, http.StatusOK)
	info, name := n.awaitEgress(started.ID, hasStatus("COMPLETE")), filepath.Join(n.resources, "meeting_files/out/.._.._up-29b18949100a.ogg")
	hooks.expect(t, "/all first", completeWebhooks()...)
	m := avsync.Decode(t, name)
	if numbers := m.BeepNumbers(); info.FileResults[0].Location != name || len(m.Errors) > 0 || len(numbers) < 4 || slices.IsSorted(numbers) {
		t.Errorf("%+v has the beeps %v, which should begin twice: %q", info, numbers, m.Errors)
	}
	n.Kill(t)
	n.restart()
	n.awaitEgress(started.ID, hasStatus("COMPLETE"))
	list := localRecordings(t, n.do(http.MethodGet, "/local-recording", "", http.StatusOK))
	if len(list) != 1 || list[0].State != "finished" || len(list[0].Files) != 1 {
		t.Fatalf("%+v", list)
	}
	n.do(http.MethodDelete, list[0].Path, "", http.StatusNoContent)
	if _, err := os.Stat(name); err == nil {
		t.Error("the deleted recording's file remains")
	}
}

// TestMeetingFileWithoutAPart: a node returns without its disk.
func TestMeetingFileWithoutAPart(t *testing.T) {
	t.Parallel()
	pair := startLiveKit(t, "spanning")
	pair[0].MustPostRoom(t, `{"roomId":"talk"}`)
	recorder := pair[0].add("talk", "recording", map[string]any{"meetingFile": true, "audioOnly": true})
	owner, other := recorderFirst(t, pair, "talk")
	other.publishWHIP("talk", other.person("talk").token, "black", numberedBeeps)
	owner.awaitComposed("talk", 1, 1)
	owner.Signal(t, syscall.SIGTERM)
	owner.WaitExit(t, limit)
	other.awaitComposed("talk", 1, 3)
	other.do(http.MethodDelete, "/room/talk/component/"+recorder.ID, "", http.StatusNoContent)
	owner.resources = t.TempDir()
	owner.restart()
	var events string
	testkit.Within(t, limit, "the backend is notified", func() bool {
		events = other.do(http.MethodGet, "/events", "", http.StatusOK)
		return strings.Contains(events, "has lost")
	})
	names := must(filepath.Glob(other.resources + "/raw_recordings/talk/*/meeting.ogg"))
	if len(names) != 1 || len(avsync.Decode(t, names[0]).BeepNumbers()) < 2 || !strings.Contains(events, `meeting.ogg"`) || strings.Contains(events, "recording_finished") {
		t.Errorf("%q: %s", names, events)
	}
}
