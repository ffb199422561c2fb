//go:build e2e

package components

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"
	"github.com/pion/webrtc/v4/pkg/media"

	"github.com/fjord-media/fjord/internal/testkit"
)

// noiseSize is less than a frame of sendNoise, and more than a part of black frames, in bytes.
const noiseSize = 8000

// sendNoise publishes H.264 keyframes and Opus silence by WHIP until the test ends.
func (n *node) sendNoise(room string, from person) {
	n.t.Helper()
	frame := tool(n.t, "ffmpeg", "-f", "lavfi", "-i", "testsrc=size=160x112,noise=alls=80", "-frames:v", "1",
		"-c:v", "libx264", "-profile:v", "baseline", "-pix_fmt", "yuv420p", "-qp", "20", "-f", "h264", "-")
	encoder := h264Connection(n.t)
	samples := map[*webrtc.TrackLocalStaticSample][]byte{}
	for mime, data := range map[string][]byte{webrtc.MimeTypeH264: []byte(frame), webrtc.MimeTypeOpus: {0xf9, 0xff, 0xfe, 0xff, 0xfe}} {
		track, err := webrtc.NewTrackLocalStaticSample(webrtc.RTPCodecCapability{MimeType: mime}, mime, "encoder")
		if err == nil {
			_, err = encoder.AddTrack(track)
		}
		if err != nil {
			n.t.Fatal(err)
		}
		samples[track] = data
	}
	n.offer(encoder, "/whip/"+room, from.token)
	var sending sync.WaitGroup
	n.t.Cleanup(sending.Wait)
	sending.Go(func() {
		const period = 40 * time.Millisecond
		for ; n.t.Context().Err() == nil; time.Sleep(period) {
			for track, data := range samples {
				_ = track.WriteSample(media.Sample{Data: data, Duration: period}) // the receivers show a failure
			}
		}
	})
}

func h264Connection(t *testing.T) *webrtc.PeerConnection {
	t.Helper()
	var settings webrtc.SettingEngine
	settings.SetIncludeLoopbackCandidate(true)
	settings.SetInterfaceFilter(func(name string) bool { return name == "lo" })
	settings.SetNetworkTypes([]webrtc.NetworkType{webrtc.NetworkTypeUDP4})
	pc, err := webrtc.NewAPI(webrtc.WithSettingEngine(settings)).NewPeerConnection(webrtc.Configuration{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = pc.Close() })
	return pc
}

// lastPartSize is that of the newest part of a room's stream that starts with a keyframe, or 0.
func (n *node) lastPartSize(room string) int {
	_, playlist, _ := n.get("/hls/" + room + "/" + mediaPlaylist)
	parts := regexp.MustCompile(`URI="([^"]+)",INDEPENDENT`).FindAllStringSubmatch(playlist, -1)
	if len(parts) == 0 {
		return 0
	}
	_, part, _ := n.get("/hls/" + room + "/" + parts[len(parts)-1][1])
	return len(part)
}

// recordedSize is that of all MP4 recordings.
func (n *node) recordedSize() (size int64) {
	found, _ := filepath.Glob(filepath.Join(n.resources, "raw_recordings", "*", "*", "*.mp4*")) // the pattern is valid
	for _, name := range found {
		if info, err := os.Stat(name); err == nil {
			size += info.Size()
		}
	}
	return size
}

// A player that cannot negotiate again, and components, receive what a permission has kept away.
func TestTracksReturnWithThePermission(t *testing.T) {
	t.Parallel()
	n := start(t)
	room := n.room("stage")
	studio, fan := n.person(room), n.person(room)
	n.add(room, "hls", map[string]any{"lowLatency": true})
	recording := n.add(room, "recording", map[string]any{"format": "mp4"})
	n.sendNoise(room, studio)

	player := h264Connection(t)
	var packets [3]atomic.Int64 // by webrtc.RTPCodecType
	var jumps atomic.Int64
	player.OnTrack(func(track *webrtc.TrackRemote, _ *webrtc.RTPReceiver) {
		for last, begun := uint16(0), false; ; begun = true {
			p, _, err := track.ReadRTP()
			if err != nil {
				return
			}
			if step := int16(p.SequenceNumber - last); begun && max(step, -step) > 200 {
				jumps.Add(1)
			}
			last = p.SequenceNumber
			packets[track.Kind()].Add(1)
		}
	})
	kinds := []webrtc.RTPCodecType{webrtc.RTPCodecTypeVideo, webrtc.RTPCodecTypeAudio}
	for _, kind := range kinds {
		if _, err := player.AddTransceiverFromKind(kind, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionRecvonly}); err != nil {
			t.Fatal(err)
		}
	}
	testkit.Within(t, limit, "the stream shows the encoder", func() bool { return n.lastPartSize(room) > noiseSize })
	n.offer(player, "/whep/"+room, fan.token)
	flows := func(when string) {
		t.Helper()
		for _, kind := range kinds {
			before := packets[kind].Load()
			testkit.Within(t, limit, fmt.Sprint(kind, " flows ", when), func() bool { return packets[kind].Load() > before+10 })
		}
	}
	stops := func() {
		t.Helper()
		testkit.Within(t, limit, "the player receives nothing", func() bool {
			before := packets[kinds[0]].Load() + packets[kinds[1]].Load()
			time.Sleep(300 * time.Millisecond)
			return packets[kinds[0]].Load()+packets[kinds[1]].Load() == before
		})
	}
	permit := func(p person, format string, allowed bool) {
		n.do(http.MethodPatch, "/room/"+room+"/peer/"+p.id, `{"permissions":{`+fmt.Sprintf(format, allowed)+`}}`, http.StatusNoContent)
	}
	const publish, subscribe = `"publishAudio":%[1]t,"publishVideo":%[1]t`, `"subscribe":%t`
	flows("at first")

	permit(fan, subscribe, false)
	stops()
	permit(fan, subscribe, true)
	flows("after subscribe has returned")

	permit(studio, publish, false)
	stops()
	testkit.Within(t, limit, "the stream is black", func() bool { return n.lastPartSize(room) < noiseSize })
	if c, there := n.component(room, recording.ID); !there || c.Properties["waiting"] != nil {
		t.Errorf("the recording is about to end: %+v", c)
	}
	before := n.recordedSize()
	permit(fan, subscribe, false)
	permit(studio, publish, true)
	testkit.Within(t, limit, "the recording grows again", func() bool { return n.recordedSize() > before+10*noiseSize })
	testkit.Within(t, limit, "the stream shows the encoder again", func() bool { return n.lastPartSize(room) > noiseSize })
	stops()
	permit(fan, subscribe, true)
	flows("after both permissions have returned")

	for i := range 10 {
		permit(studio, publish, i%2 == 1)
	}
	flows("after quick changes")
	if jumps.Load() > 0 {
		t.Errorf("the player's sequence numbers jumped %d times", jumps.Load())
	}
}
