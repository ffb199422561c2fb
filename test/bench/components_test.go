//go:build bench && linux

package bench

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bluenviron/gortsplib/v5"
	"github.com/bluenviron/gortsplib/v5/pkg/base"
	"github.com/bluenviron/gortsplib/v5/pkg/description"
	"github.com/bluenviron/gortsplib/v5/pkg/format"
	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/camera"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

// stampMark begins the time, in nanoseconds since 1970, in the pictures of stampedCamera.
var stampMark = []byte("\xf1\xf2\xf3when")

func stamped(filler int) []byte {
	b := binary.BigEndian.AppendUint64(bytes.Clone(stampMark), uint64(time.Now().UnixNano()))
	return append(b, bytes.Repeat([]byte{0x55}, filler)...)
}

// age is how old the newest picture in some bytes is; false: there is none.
func age(b []byte) (time.Duration, bool) {
	at := bytes.LastIndex(b, stampMark)
	if at < 0 || len(b) < at+len(stampMark)+8 {
		return 0, false
	}
	return time.Since(time.Unix(0, int64(binary.BigEndian.Uint64(b[at+len(stampMark):])))), true
}

// stampedCamera is an RTSP server whose pictures say when they were made: 30 a second, of
// 1 Mbit/s, with a key frame each second. No decoder could show them.
type stampedCamera struct {
	server *gortsplib.Server
	stream *gortsplib.ServerStream
}

func (c *stampedCamera) OnDescribe(*gortsplib.ServerHandlerOnDescribeCtx) (*base.Response, *gortsplib.ServerStream, error) {
	return &base.Response{StatusCode: base.StatusOK}, c.stream, nil
}
func (c *stampedCamera) OnSetup(*gortsplib.ServerHandlerOnSetupCtx) (*base.Response, *gortsplib.ServerStream, error) {
	return &base.Response{StatusCode: base.StatusOK}, c.stream, nil
}
func (c *stampedCamera) OnPlay(*gortsplib.ServerHandlerOnPlayCtx) (*base.Response, error) {
	return &base.Response{StatusCode: base.StatusOK}, nil
}

func startStampedCamera(t *testing.T) string {
	t.Helper()
	h264 := &format.H264{
		PayloadTyp: 96, PacketizationMode: 1,
		SPS: []byte{0x67, 0x42, 0xc0, 0x1e, 0xdc, 0x0a, 0x02, 0xff, 0x97, 0x01, 0x10, 0x00, 0x00, 0x03, 0x00, 0x10, 0x00, 0x00, 0x03, 0x00, 0x40, 0xf1, 0x62, 0xf8},
		PPS: []byte{0x68, 0xce, 0x04, 0x4b, 0x20},
	}
	media := &description.Media{Type: description.MediaTypeVideo, Formats: []format.Format{h264}}
	c := &stampedCamera{}
	address := fmt.Sprintf("127.0.0.1:%d", testkit.FreePorts(t, 1)[0])
	c.server = &gortsplib.Server{Handler: c, RTSPAddress: address}
	if err := c.server.Start(); err != nil {
		t.Fatal(err)
	}
	c.stream = &gortsplib.ServerStream{Server: c.server, Desc: &description.Session{Medias: []*description.Media{media}}}
	if err := c.stream.Initialize(); err != nil {
		t.Fatal(err)
	}
	encoder, err := h264.CreateEncoder()
	if err != nil {
		t.Fatal(err)
	}
	stop := make(chan struct{})
	t.Cleanup(func() { close(stop); c.server.Close() })
	go func() {
		tick := time.NewTicker(time.Second / 30)
		defer tick.Stop()
		for frame := 0; ; frame++ {
			select {
			case <-stop:
				return
			case <-tick.C:
			}
			unit := [][]byte{append([]byte{0x61, 0x80}, stamped(4000)...)}
			if frame%30 == 0 {
				unit = [][]byte{h264.SPS, h264.PPS, append([]byte{0x65, 0x80}, stamped(4000)...)}
			}
			packets, err := encoder.Encode(unit)
			if err != nil {
				return
			}
			for _, p := range packets {
				p.Timestamp = uint32(frame * 3000)
				_ = c.stream.WritePacketRTP(media, p)
			}
		}
	}()
	return "rtsp://" + address + "/camera"
}

var nextPart = regexp.MustCompile(`PRELOAD-HINT:TYPE=PART,URI="(muxed_segment_(\d+)_\w+?_(\d+)_part\.m4s)"`)

// watchStream is a player with low latency. It tells how old each part's newest picture is.
func watchStream(folder string, client *http.Client, stop <-chan struct{}, told func(time.Duration)) {
	get := func(name string) []byte {
		answer, err := client.Get(folder + name)
		if err != nil {
			return nil
		}
		defer answer.Body.Close()
		text, _ := io.ReadAll(answer.Body)
		return text
	}
	playlist := get("g2QABXZpZGVv.m3u8")
	for {
		select {
		case <-stop:
			return
		default:
		}
		next := nextPart.FindSubmatch(playlist)
		if next == nil {
			time.Sleep(100 * time.Millisecond)
			playlist = get("g2QABXZpZGVv.m3u8")
			continue
		}
		if late, ok := age(get(string(next[1]))); ok && told != nil {
			told(late)
		}
		playlist = get(fmt.Sprintf("g2QABXZpZGVv.m3u8?_HLS_msn=%s&_HLS_part=%s", next[2], next[3]))
	}
}

// TestBenchComponents: what cameras, streams and recordings cost, and how late they are.
func TestBenchComponents(t *testing.T) {
	stamps := startStampedCamera(t)
	f := testkit.StartFjord(t, testkit.FjordOptions{Env: map[string]string{
		"FJ_COMPONENTS_USED": "rtsp hls recording", "FJ_RESOURCES_BASE_PATH": t.TempDir(), "FJ_LOG_LEVEL": "error", "FJ_MIN_FREE_DISK": "0", "FJ_FFMPEG": "off",
	}}).WaitUp(t)
	add := func(room, kind, options string) {
		t.Helper()
		if status, text, err := f.Do(http.MethodPost, "/room/"+room+"/component", `{"type":"`+kind+`","options":{`+options+`}}`); err != nil || status != http.StatusCreated {
			t.Fatal(status, text, err)
		}
	}
	cost := func(what, target string) {
		t.Helper()
		time.Sleep(3 * time.Second)
		before, start := cpuTime(t, f.Pid), time.Now()
		time.Sleep(10 * time.Second)
		row(what, fmt.Sprintf("%.1f %%, %.0f MB", 100*float64(cpuTime(t, f.Pid)-before)/float64(time.Since(start)), float64(rss(t, f.Pid))/1e6), target)
	}
	cost("idle node", "of a core, memory of the node")

	// Noise makes the audio as expensive to decode and encode as it gets.
	publisher := camera.Start(t, camera.Options{Sound: "libopus", GOP: 60, Encoding: strings.Fields("-r 30 -vf noise=alls=30:allf=t -b:v 1M -af aeval=val(0)+random(0)/4")})
	show := f.MustPostRoom(t, `{"videoCodec":"h264"}`).ID
	add(show, "rtsp", `"sourceUri":"`+publisher.URL()+`"`)
	cost("one publisher of H.264 and Opus", "")
	add(show, "hls", "")
	cost("one HLS room with that publisher", "≤ 3 %")
	_, _, _ = f.Do(http.MethodDelete, "/room/"+show, "")
	show = f.MustPostRoom(t, `{"videoCodec":"h264"}`).ID
	add(show, "rtsp", `"sourceUri":"`+publisher.URL()+`"`)
	add(show, "hls", `"lowLatency":true,"persistent":true`)
	cost("one HLS room with that publisher, low latency, stored", "≤ 3 %")
	_, _, _ = f.Do(http.MethodDelete, "/room/"+show, "")
	publisher.Close()

	room := f.MustPostRoom(t, `{"roomId":"bench","videoCodec":"h264"}`).ID
	add(room, "rtsp", `"sourceUri":"`+stamps+`"`)
	cost("one camera of 1 Mbit/s", "")

	var mu sync.Mutex
	var late []time.Duration
	var cached int
	var replay time.Duration
	var added struct{ Data struct{ Token string } }
	_, text, err := f.Do(http.MethodPost, "/room/"+room+"/peer", `{"type":"webrtc"}`)
	if err != nil || json.Unmarshal([]byte(text), &added) != nil {
		t.Fatal(text, err)
	}
	viewer, err := sfupeer.Enter(f.API, added.Data.Token, sfupeer.Options{Take: func(_ string, track *webrtc.TrackRemote) {
		subscribed := time.Now()
		for {
			var p *rtp.Packet
			var err error
			if p, _, err = track.ReadRTP(); err != nil {
				return
			}
			if d, ok := age(p.Payload); ok {
				mu.Lock()
				if d > time.Since(subscribed) { // the frame is older than the subscription
					cached, replay = cached+1, time.Since(subscribed)
				} else {
					late = append(late, d)
				}
				mu.Unlock()
			}
		}
	}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(5 * time.Second)
	viewer.Leave()
	mu.Lock()
	row("camera to a peer, p50 / p99", millis(quantile(slices.Clone(late), 0.5))+" / "+millis(quantile(late, 0.99)), "≤ 300 ms")
	row("frames from the keyframe cache before those", fmt.Sprintf("%d in %s", cached, millis(replay)), "")
	late = nil
	mu.Unlock()

	add(room, "hls", `"lowLatency":true`)
	cost("the same, streamed with low latency, nobody watches", "")
	stop := make(chan struct{})
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 1000}}
	for viewers := range 500 {
		if viewers == 1 {
			cost("1 player", "")
			mu.Lock()
			row("camera to a player's buffer, p50 / p99", millis(quantile(slices.Clone(late), 0.5))+" / "+millis(quantile(late, 0.99)), "players keep 1.65 s in it")
			mu.Unlock()
		}
		told := func(d time.Duration) {
			mu.Lock()
			late = append(late, d)
			mu.Unlock()
		}
		if viewers > 0 {
			told = nil
		}
		go watchStream(f.API+"/hls/"+room+"/", client, stop, told)
	}
	cost("500 players", "")
	close(stop)
	_, _, _ = f.Do(http.MethodDelete, "/room/"+room, "")

	archive := f.MustPostRoom(t, `{"roomId":"archive","videoCodec":"h264"}`).ID
	for range 20 {
		add(archive, "rtsp", `"sourceUri":"`+stamps+`"`)
	}
	cost("20 cameras", "")
	add(archive, "recording", `"format":"mp4"`)
	cost("20 cameras that are recorded", "")
}
