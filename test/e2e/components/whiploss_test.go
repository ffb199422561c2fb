//go:build e2e

package components

// Encoders and players of other projects, on a network that loses packets in both directions.

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

// The brightness of the left edge of a frame is its number, modulo noisyCycle. The rest is noise,
// which takes about five packets. The cycle is no multiple of the keyframe interval.
const (
	noisyCycle = 23
	noisyVideo = `color=size=96x64:rate=25,format=yuv420p,geq=lum=if(lt(X\,32)\,20+9*mod(N\,23)\,random(1)*255):cb=128:cr=128`
)

func lossyPath() sfupeer.Impairment { return sfupeer.Impairment{Loss: 0.03} }

func startBehindPath(t *testing.T) (*node, *sfupeer.Path) {
	t.Helper()
	port := testkit.FreePorts(t, 1)[0]
	path := sfupeer.NewPathTo(t, netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(port)))
	n := &node{t: t, resources: t.TempDir(), env: map[string]string{
		"FJ_WEBRTC_TURN_IP": sfupeer.Advertised, "FJ_WEBRTC_TURN_LISTEN_IP": "127.0.0.1", "FJ_WEBRTC_TURN_PORT_RANGE": fmt.Sprintf("%d-%[1]d", port),
	}}
	n.restart()
	return n, path
}

// playsThroughLoss impairs the path once a player writes frames of noisyVideo to a Y4M file, and
// waits for 75 of them in a row. Without retransmissions, one such run in 100,000 would be complete.
func playsThroughLoss(t *testing.T, file string, path *sfupeer.Path, up sfupeer.Impairment) {
	t.Helper()
	decoded := func() (numbers []int) {
		video, _ := os.ReadFile(file)
		for _, frame := range bytes.Split(video, []byte("FRAME\n"))[1:] {
			if len(frame) > 0 {
				numbers = append(numbers, int(math.Round((float64(frame[0])-20)/9)))
			}
		}
		return numbers
	}
	testkit.Within(t, limit, "the player decodes video", func() bool { return len(decoded()) > 0 })
	path.Impair(up, lossyPath())
	before := len(decoded()) + 60 // which may be in the player's buffers
	defer func() {
		if t.Failed() {
			t.Log("decoded:", decoded())
		}
	}()
	testkit.Within(t, limit, "the player decodes every frame", func() bool {
		numbers, run := decoded(), 0
		for i := before; i < len(numbers) && run < 75; i++ {
			if run++; numbers[i] != (numbers[i-1]+1)%noisyCycle {
				run = 0
			}
		}
		return run == 75
	})
}

func mediaMTX(t *testing.T) string {
	t.Helper()
	system, _ := exec.LookPath("mediamtx")
	return cmp.Or(system, filepath.Join(testkit.Cache(t), "tools", "mediamtx", "bin", "mediamtx"))
}

// TestDocsMediaMTX: ffmpeg publishes, and MediaMTX, which offers no RTX, plays.
func TestDocsMediaMTX(t *testing.T) {
	t.Parallel()
	n, path := startBehindPath(t)
	room, folder, rtsp := n.room("stage"), t.TempDir(), "127.0.0.1:"+testkit.FreePortText(t)
	encoder := testkit.WHIPFFmpeg(t)
	testkit.Start(t, testkit.Command{Name: "encoder", Path: encoder, Args: strings.Fields("-v warning -nostdin -re -f lavfi -i " + noisyVideo +
		" -f lavfi -i sine -c:v libx264 -bf 0 -g 25 -sc_threshold 0 -qp 25 -tune zerolatency -threads 1 -c:a libopus -ar 48000 -ac 2" +
		" -handshake_timeout 30000 -f whip -authorization " + n.person(room).token + " " + n.API + "/whip/stage")})
	n.awaitVideo(room)

	key := n.streamKeyWith(room, n.person(room).id, `{"play":true}`)
	config := strings.NewReplacer("localhost:5002", strings.TrimPrefix(n.API, "http://"), "KEY", key).
		Replace(testkit.Block(t, "docs/guides/whip.md", "Play with MediaMTX", "yaml"))
	if err := os.WriteFile(filepath.Join(folder, "mediamtx.yml"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	testkit.Start(t, testkit.Command{
		Name: "MediaMTX (make deps)", Path: mediaMTX(t),
		Args: []string{filepath.Join(folder, "mediamtx.yml")},
		Env: []string{
			"MTX_RTSPADDRESS=" + rtsp, "MTX_RTSPTRANSPORTS=tcp", "MTX_RTMP=no", "MTX_HLS=no", "MTX_WEBRTC=no", "MTX_SRT=no", // no fixed ports
			"MTX_PATHDEFAULTS_WHEPTRACKGATHERTIMEOUT=30s", // after its default of 2 s, a stalled encoder's video is left out for good
		},
	}).WaitLog(t, limit, "stream is available|is ready")
	file := filepath.Join(folder, "stage.y4m")
	testkit.Start(t, testkit.Command{Name: "reader", Path: encoder, Args: strings.Fields(
		"-v error -nostdin -threads 1 -rtsp_transport tcp -i rtsp://" + rtsp + "/stage -an -vf crop=2:2:8:8 -fps_mode passthrough -flush_packets 1 " + file)})

	var up sfupeer.Impairment
	if options, _ := exec.CommandContext(t.Context(), encoder, "-h", "muxer=whip").CombinedOutput(); bytes.Contains(options, []byte("rtp_history")) {
		up = lossyPath() // ffmpeg 8.0 does not retransmit
	}
	playsThroughLoss(t, file, path, up)
}

//fjord:soak CI has TestDocsGStreamer, without loss
func TestGStreamerPublishesAndPlaysWithLoss(t *testing.T) {
	t.Parallel()
	n, path := startBehindPath(t)
	room, folder := n.room("stage"), t.TempDir()
	source, file := filepath.Join(folder, "source.yuv"), filepath.Join(folder, "stage.y4m")
	testkit.EncodeClip(t, "-f", "lavfi", "-i", noisyVideo, "-frames:v", fmt.Sprint(noisyCycle), source)
	launch := func(protocol, pipeline string) {
		testkit.Start(t, testkit.Command{
			Name: protocol, Path: filepath.Join(testkit.Root(t), "examples", "gstreamer", "whip.py"),
			Args: []string{n.API + "/" + protocol + "/stage", n.person(room).token, pipeline},
			Env:  []string{"GST_REGISTRY=" + filepath.Join(folder, "registry")}, // so that it scans its plugins once
		})
	}
	launch("whip", "multifilesrc loop=true location="+source+" ! rawvideoparse width=96 height=64 framerate=25/1 ! clocksync ! "+
		"openh264enc gop-size=25 scene-change-detection=false rate-control=off qp-max=26 ! rtph264pay config-interval=-1 ! application/x-rtp,payload=96 ! webrtcbin name=rtc")
	n.awaitVideo(room)
	// The default latency of 200 ms leaves a busy machine too little time for a retransmission.
	launch("whep", "webrtcbin name=rtc latency=2000 ! rtph264depay ! h264parse ! openh264dec ! y4menc ! filesink location="+file)
	playsThroughLoss(t, file, path, lossyPath())
}

// The RTT is longer than the first DTLS retransmission timer. ffmpeg would slow to about one frame a
// second after a retransmission that reaches it when its handshake is complete.
func TestFFmpegPublishesOverALongPath(t *testing.T) {
	t.Parallel()
	n, path := startBehindPath(t)
	room, far := n.room("stage"), sfupeer.Impairment{Delay: 150 * time.Millisecond}
	path.Impair(far, far)
	const changeCipherSpec = "\x14\xfe\xfd"
	testkit.Within(t, limit, "Fjord sends its last flight once", func() bool { // retried, because a stalled path makes ffmpeg ask again
		var flights, packets atomic.Int32
		path.Watch(func(down bool, datagram []byte) {
			if down && datagram[0]>>6 == 0 && bytes.Contains(datagram, []byte(changeCipherSpec)) {
				flights.Add(1)
			} else if !down && datagram[0]>>6 == 2 && flights.Load() > 0 {
				packets.Add(1)
			}
		})
		defer n.publishWHIP(room, n.person(room).token, "white", "")()
		testkit.Within(t, limit, "ffmpeg sends media", func() bool { return packets.Load() > 50 || flights.Load() > 1 })
		return flights.Load() == 1
	})
}
