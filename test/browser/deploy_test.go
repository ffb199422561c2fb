//go:build e2e

package browser

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4/pkg/media/oggwriter"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
	"github.com/fjord-media/fjord/internal/testkit/camera"
	"github.com/fjord-media/fjord/internal/testkit/sounds"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// A meeting with all that a room can hold continues through a rolling restart, and then through the
// kill of its owner. TestBenchDeploy prints the times, which depend on the machine's load.
func TestSpanningDeploy(t *testing.T) {
	m := startFullMeeting(t, true)
	m.rollingRestart()
	m.killOwner()
}

// fullMeeting has two browsers, a camera, a file, an agent, and a stream that hls.js plays. Its
// browsers are 60 ms of RTT and 1 % of loss away from three nodes and their balancer.
type fullMeeting struct {
	*meeting
	cluster          *spanlab.Cluster
	bucket           *testkit.Bucket
	ana, ben, viewer *page
	file, agentToken string
	agent            *agentlab.Agent
	filePackets      [][]byte
	recordings       []string
	tracks           []string // that Ben decodes
}

// startNodesWithFile starts three nodes with a disk each, which holds beeps.ogg. The nodes reach
// the services, which listen on the test's loopback interface, at the same URLs.
func startNodesWithFile(t *testing.T, env map[string]string, services ...string) *spanlab.Cluster {
	testkit.NeedTools(t, "ffmpeg")
	sources := t.TempDir()
	testkit.Terminal{Dir: sources}.Run(t, `ffmpeg -v error -f lavfi -i 'aevalsrc=lt(mod(t\,0.5)\,0.2)*sin(2*PI*(300+50*floor(2*t))*t)/2:s=8000:d=30' -c:a libopus beeps.ogg`)
	c := spanlab.New(t)
	for range 3 {
		n, disk := c.AddNode(env), t.TempDir()
		n.Env["FJ_RESOURCES_BASE_PATH"], n.Env["FJ_MIN_FREE_DISK"], n.Env["FJ_COMPONENTS_USED"] = disk, "0", "rtsp file hls recording rtmp"
		if err := os.CopyFS(filepath.Join(disk, "file_component_sources"), os.DirFS(sources)); err != nil {
			t.Fatal(err)
		}
		for _, service := range services {
			u, err := url.Parse(service)
			if err != nil {
				t.Fatal(err)
			}
			listener, err := n.Host.Listen("tcp", u.Host)
			if err != nil {
				t.Fatal(err)
			}
			startLink(t, listener, func() (net.Conn, error) { return new(net.Dialer).DialContext(t.Context(), "tcp", u.Host) })
		}
		n.Start()
	}
	c.WaitTrunks(spanlab.Limit)
	c.StartBalancer(nil)
	return c
}

// beeps.ogg and the numbered microphone of page.js beep at so many pitches in turn.
const beepPitches = 60

const beepsFile = `"filePath":"beeps.ogg","loop":true`

func startFullMeeting(t *testing.T, lowLatency bool) *fullMeeting {
	m := &fullMeeting{meeting: &meeting{t: t}, bucket: testkit.StartBucket(t)}
	rtsp := camera.Start(t, camera.Options{GOP: 10, Encoding: []string{"-s", "96x54", "-r", "10"}}).URL()
	m.cluster = startNodesWithFile(t, map[string]string{"FJ_REGION": ""}, rtsp, m.bucket.URL)
	m.node = m.backend().Fjord
	m.room = m.node.MustPostRoom(t, `{"videoCodec":"h264"}`).ID
	t.Cleanup(func() { m.backend().Status(http.MethodDelete, "/room/"+m.room, "") }) // spares the nodes a drain
	browser := startBridge(t, "chromium", "bridge.mjs", m.cluster.AddDistantClients(lossyPath()))
	t.Cleanup(browser.close)
	join := func(name string) *page {
		p := browser.openProgram(t, "audiopackets.js", ownSDK, name)
		m.invite().enter(p, map[string]any{"reconnect": true})
		return p
	}
	m.ana = join("Ana")
	m.ana.call("publish", map[string]any{"kind": "audio", "samples": unrepeatedNoise(), "rate": sounds.Rate}, nil)
	m.ana.camera(map[string]any{"width": 160, "height": 90})
	// A stream of one video needs no encoder.
	stream := m.add("hls", fmt.Sprint(`"subscribeMode":"manual","lowLatency":`, lowLatency))
	m.backend().Request(http.MethodPost, "/room/"+m.room+"/component/"+stream+"/subscribe", fmt.Sprintf(`{"origins":[%q]}`, m.ana.id()), nil)
	m.addNumberedFile()
	m.add("rtsp", fmt.Sprintf(`"sourceUri":%q`, rtsp))
	_, m.agentToken = agentlab.Add(t, m.node, m.room, `{}`)
	m.connectAgent()
	m.ben, m.viewer = join("Ben"), browser.openProgram(t, "viewer.js", ownSDK, "the viewer")
	m.ben.call("playComponents", nil, nil)
	for id := range m.ben.until(mediaLimit, "has all tracks", func(v view) bool { return len(v.Tracks) == 5 }).Tracks {
		m.tracks = append(m.tracks, id)
	}
	testkit.Within(t, mediaLimit, "the stream is playable", paced(func() bool {
		return strings.Contains(m.rest(http.MethodGet, "/room/"+m.room, http.StatusOK), `"playable":true`)
	}))
	m.viewer.call("play", map[string]any{"url": "http://" + spanlab.Balancer + "/hls/" + m.room + "/index.m3u8"}, nil)
	m.streamPlaysOn()
	m.viewer.call("watchStalls", nil, nil)
	return m
}

func (m *fullMeeting) backend() *spanlab.Node { return m.cluster.Nodes[0] }

func (m *fullMeeting) add(kind, options string) string {
	var added struct{ ID string }
	m.backend().Request(http.MethodPost, "/room/"+m.room+"/component", fmt.Sprintf(`{"type":%q,"options":{%s}}`, kind, options), &added)
	return added.ID
}

// addNumberedFile plays ten minutes of audio in which no two packets are equal.
func (m *fullMeeting) addNumberedFile() {
	scale := sounds.Scale(2 * sounds.ScaleNotes).Opus(m.t)[sounds.ScaleNotes:] // without the onset
	var file bytes.Buffer
	ogg, err := oggwriter.NewWith(&file, 48000, 1)
	for i := 0; i < int(10*time.Minute/audioPacketTime) && err == nil; i++ {
		m.filePackets = append(m.filePackets, sounds.Numbered(scale[i%len(scale)], i))
		err = ogg.WriteRTP(&rtp.Packet{Timestamp: uint32(i) * 960, Payload: m.filePackets[i]})
	}
	for _, n := range m.cluster.Nodes {
		err = errors.Join(err, os.WriteFile(filepath.Join(n.Env["FJ_RESOURCES_BASE_PATH"], "file_component_sources", "numbered.ogg"), file.Bytes(), 0o600))
	}
	if err != nil {
		m.t.Fatal(err)
	}
	m.file = m.add("file", `"filePath":"numbered.ogg"`)
}

func (m *fullMeeting) connectAgent() {
	m.agent = agentlab.Connect(m.t, m.backend().Fjord, m.agentToken)
	m.agent.Speak("voice", 800)
}

// ids are those of the room's peers and components.
func (m *fullMeeting) ids() (ids []string) {
	var room struct{ Peers, Components []struct{ ID string } }
	m.backend().Request(http.MethodGet, "/room/"+m.room, "", &room)
	for _, e := range slices.Concat(room.Peers, room.Components) {
		ids = append(ids, e.ID)
	}
	slices.Sort(ids)
	return ids
}

// owns relies on a node giving up the room only when it stops, which also ends its log.
func (m *fullMeeting) owns(n *spanlab.Node) bool {
	return len(n.Matches(`Added component "`+m.file)) > 0
}

// continues waits until the agent and Ben have decoded more of the same tracks.
func (m *fullMeeting) continues() {
	ana := m.ana.id()
	before := m.agent.Loud(ana)
	testkit.Within(m.t, mediaLimit, "the agent hears Ana", paced(func() bool {
		if m.agent.Closed() {
			m.connectAgent()
			before = 0
		}
		return m.agent.Loud(ana) > before+10
	}))
	m.ben.progress(m.tracks...)
}

// streamState is the result of look in viewer.js.
type streamState struct {
	Faults             []string
	Newest, Playing    int // segment numbers
	Frames, AudioBytes int
	Stall              float64
}

// streamPlaysOn waits until hls.js decodes a segment that it does not know yet, and returns its
// longest stall so far in seconds.
func (m *fullMeeting) streamPlaysOn() float64 {
	var before, now streamState
	m.viewer.call("look", nil, &before)
	testkit.Within(m.t, 2*mediaLimit, "hls.js plays on", paced(func() bool {
		if m.viewer.call("look", nil, &now); len(now.Faults) > 0 {
			m.t.Fatalf("hls.js has failed: %q", now.Faults)
		}
		return now.Playing > before.Newest && now.Frames > before.Frames+5 && now.AudioBytes > before.AudioBytes
	}))
	return now.Stall
}

func (m *fullMeeting) restart(n *spanlab.Node) {
	n.Start()
	m.cluster.WaitTrunks(spanlab.Limit)
	m.continues()
}

// rollingRestart takes the owner next if it can, for the most moves. It returns the longest stall.
func (m *fullMeeting) rollingRestart() float64 {
	parts, stall := m.record(func() {
		for left := slices.Clone(m.cluster.Nodes); len(left) > 0; {
			i := max(0, slices.IndexFunc(left, m.owns))
			left[i].Terminate()
			m.restart(left[i])
			left = slices.Delete(left, i, i+1)
		}
	})
	for name, source := range map[string]string{"Ana": m.ana.id(), "the file": m.file} {
		if missing := m.missingAudio(parts, source); missing.received > 0 || missing.longest > maxHole {
			m.t.Errorf("of %s, the recording lacks %s", name, missing)
		}
	}
	for _, p := range []*page{m.ana, m.ben} {
		p.bridge.checkRecoveries(m.t, p.number, p.name)
	}
	return stall
}

// killOwner returns the longest stall, and how much of Ana the recording lacks, in seconds.
func (m *fullMeeting) killOwner() (stall, lost float64) {
	provokes(m.t, sessionLost, mediaFailed)
	parts, stall := m.record(func() {
		owner := m.cluster.Nodes[slices.IndexFunc(m.cluster.Nodes, m.owns)]
		owner.Kill(m.t)
		testkit.Within(m.t, spanlab.Limit, "another node has the room", paced(func() bool {
			return slices.ContainsFunc(m.cluster.Nodes, func(n *spanlab.Node) bool { return n != owner && m.owns(n) })
		}))
		m.restart(owner)
	})
	return stall, m.missingAudio(parts, m.ana.id()).sent.Seconds()
}

// record records the meeting during an event. It returns the bucket's folders of the parts, and the longest stall.
func (m *fullMeeting) record(happen func()) (parts []string, stall float64) {
	t := m.t
	id := m.add("recording", fmt.Sprintf(`"format":"mp4","credentials":{"accessKeyId":%q,"secretAccessKey":%q,"region":"us-east-1","bucket":%q,"endpoint":%q}`,
		testkit.BucketKey, testkit.BucketSecret, testkit.BucketName, m.bucket.URL))
	ids := m.ids()
	m.continues()
	m.awaitRecordedAudio()
	happen()
	stall = m.streamPlaysOn()
	t.Logf("hls.js has stalled for at most %.2f s", stall)
	if now := m.ids(); !slices.Equal(now, ids) {
		t.Errorf("the ids were %q, and are %q", ids, now)
	}
	m.backend().Request(http.MethodDelete, "/room/"+m.room+"/component/"+id, "", nil)
	testkit.Within(t, mediaLimit, "the backend is notified", paced(func() bool { return len(m.outcomes(id)) > 0 }))
	var recording struct {
		Parts []struct{ State, Location string }
	}
	m.backend().Request(http.MethodGet, "/local-recording/"+m.room+"/"+id, "", &recording)
	for _, p := range recording.Parts {
		if p.State != "uploaded" {
			t.Fatalf("the parts are %+v", recording.Parts)
		}
		parts = append(parts, filepath.Join(m.bucket.Folder, strings.TrimPrefix(p.Location, "s3://"+testkit.BucketName)))
	}
	if len(parts) < 2 || slices.Contains(m.ids(), id) {
		t.Fatalf("the recording %s has the parts %q, and the room has %q", id, parts, m.ids())
	}
	m.recordings = append(m.recordings, id)
	for _, id := range m.recordings { // also the earlier one, for a second notification to show
		if events := m.outcomes(id); len(events) != 1 || !strings.Contains(events[0], `"recording_finished"`) {
			t.Errorf("the backend got %s", events)
		}
	}
	return parts, stall
}

// awaitRecordedAudio waits until a disk has enough of Ana that a kill leaves some of it.
func (m *fullMeeting) awaitRecordedAudio() {
	owner, ana := m.cluster.Nodes[slices.IndexFunc(m.cluster.Nodes, m.owns)], m.ana.id()
	testkit.Within(m.t, mediaLimit, "Ana is recorded", paced(func() bool {
		files, _ := filepath.Glob(filepath.Join(owner.Env["FJ_RESOURCES_BASE_PATH"], "raw_recordings", m.room, "*", ana+"_*.mp4"))
		return slices.ContainsFunc(files, func(name string) bool {
			data, _ := os.ReadFile(name) // that of an earlier recording may be gone
			return strings.Count(string(data), "moof") >= 3
		})
	}))
}

// outcomes are a recording's notifications, and the crash events of the room and all its components.
func (m *fullMeeting) outcomes(recording string) (events []string) {
	var log struct{ Events []json.RawMessage }
	m.backend().Request(http.MethodGet, "/events?limit=1000&room="+m.room, "", &log)
	for _, e := range log.Events {
		has := func(text string) bool { return strings.Contains(string(e), text) }
		if has(`_crashed"`) || has(`"recording_f`) && has(recording) {
			events = append(events, string(e))
		}
	}
	return events
}

// missingAudio compares the packets of a source's files with those that it has sent, and with those that Ben
// has received. Each part must have some.
func (m *fullMeeting) missingAudio(parts []string, source string) missingAudio {
	var recorded []packetSum
	for _, part := range parts {
		files, _ := filepath.Glob(filepath.Join(part, source+"_*.mp4"))
		if len(files) != 1 {
			m.t.Fatalf("%s has these files of %s: %q", part, source, files)
		}
		media, packets := avsync.Decode(m.t, files[0]), recordedPackets(m.t, files[0])
		m.t.Logf("%.8s in %s: %d frames and %d audio packets", source, filepath.Base(part), len(media.Frames), len(packets))
		if len(media.Errors) > 0 || len(media.Audio) == 0 || len(packets) == 0 || len(media.Frames) == 0 && source != m.file {
			m.t.Errorf("this part lacks media or is damaged: %q", media.Errors)
		}
		recorded = append(recorded, packets...)
	}
	sent := m.filePackets
	if source != m.file {
		sent = m.ana.audioPackets("sent")
	}
	missing, err := compareAudio(sumsOf(sent), sumsOf(m.ben.audioPackets("received")), recorded)
	if err != nil {
		m.t.Errorf("%.8s: %v", source, err)
	}
	m.t.Logf("of %.8s, the recording lacks %s", source, missing)
	return missing
}
