//go:build e2e

package components

import (
	"bytes"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/webrtc/v4/pkg/media/ivfreader"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

// beeper is a peer that follows moves, which ffmpeg cannot. It sends what numberedBeeps describes, and
// its video has a square that moves to the right.
type beeper struct {
	*sfupeer.Network
	entry atomic.Pointer[url.URL] // of its load balancer
	began time.Time
}

func startBeeper(t *testing.T, n *node, room string) *beeper {
	t.Helper()
	const opusBytes = 160 // in 20 ms at a constant 64 kbit/s
	audioFile, videoFile := filepath.Join(t.TempDir(), "opus"), filepath.Join(t.TempDir(), "vp8.ivf")
	testkit.EncodeClip(t, strings.Fields(`-f lavfi -i aevalsrc=lt(mod(t\,1)\,0.2)*sin(2*PI*(300+50*floor(t))*t)/2:s=8000:d=60 -map 0 `+
		"-c:a libopus -compression_level 0 -b:a 64k -vbr off -f data "+audioFile)...)
	testkit.EncodeClip(t, strings.Fields(`-f lavfi -i color=black:size=160x90:rate=25:d=4,drawbox=c=white:t=fill:enable=lt(mod(t\,1)\,0.2) -f lavfi -i color=red:size=8x8 `+
		"-filter_complex overlay=x=38*t:y=40:shortest=1 -c:v libvpx -deadline realtime -g 1 -qmin 30 "+videoFile)...)
	voice := slices.Collect(slices.Chunk(must(os.ReadFile(audioFile)), opusBytes))
	var frames [][]byte
	reader, _, err := ivfreader.NewWith(bytes.NewReader(must(os.ReadFile(videoFile))))
	for err == nil {
		var frame []byte
		if frame, _, err = reader.ParseNextFrame(); err == nil {
			frames = append(frames, append([]byte{0x10}, frame...)) // each fits into one packet
		}
	}

	b := &beeper{Network: must(sfupeer.NewNetwork(0)), began: time.Now()}
	b.enterAt(n)
	balancer := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(b.entry.Load()) }})
	t.Cleanup(balancer.Close)
	// A source's timestamps follow the clock, so its payloads must too.
	play := func(packets [][]byte, each time.Duration) func(int) []byte {
		return func(int) []byte { return packets[int(time.Since(b.began)/each)%len(packets)] }
	}
	session := sfupeer.NewSession([]string{balancer.Listener.Addr().String()}, n.person(room).token, b.Through(sfupeer.Options{Relay: true}),
		&sfupeer.Source{ID: "voice", Kind: "audio", Codec: "opus", NoLevel: true, Payload: play(voice, 20*time.Millisecond)},
		&sfupeer.Source{ID: "camera", Kind: "video", Codec: "VP8", Packets: 1, Interval: 20 * time.Millisecond, Payload: play(frames, 40*time.Millisecond)})
	t.Cleanup(session.Close)
	return b
}

func (b *beeper) enterAt(n *node) { b.entry.Store(must(url.Parse(n.API))) }

// awaitSilence returns just after the next beep, and gives its number.
func (b *beeper) awaitSilence() int { return b.await(250 * time.Millisecond) }

// stallBeforeBeep stalls the link just before the next beep and its flash, which then arrive as late as any packet.
func (b *beeper) stallBeforeBeep(d time.Duration) {
	b.await(-50 * time.Millisecond)
	b.Stall(d)
}

// await returns at the next time that has an offset from the start of a beep, and gives that beep's number.
func (b *beeper) await(offset time.Duration) int {
	number := (time.Since(b.began)-offset)/time.Second + 1
	time.Sleep(time.Until(b.began.Add(number*time.Second + offset)))
	return int(number)
}
