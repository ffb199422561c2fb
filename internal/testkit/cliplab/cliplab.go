// Package cliplab makes the sources of a participant whose video and audio can be decoded.
package cliplab

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pion/rtp/codecs"

	"github.com/fjord-media/fjord/internal/cli/mediaclient"
	"github.com/fjord-media/fjord/internal/testkit"
)

// FFmpeg runs the program with arguments that have no spaces, and returns its output.
func FFmpeg(t testing.TB, format string, args ...any) []byte {
	t.Helper()
	testkit.NeedTools(t, "ffmpeg")
	var log bytes.Buffer
	cmd := exec.Command("ffmpeg", strings.Fields("-v error -nostdin "+fmt.Sprintf(format, args...))...)
	cmd.Stderr = &log
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s", cmd.Args, err, &log)
	}
	return out
}

// Clip is VP8 frames, of which only the first is a keyframe.
type Clip [][]byte

// Encode makes a clip of a filter graph, as a browser's encoder would. bitrate is in kbit/s.
func Encode(t testing.TB, graph string, frames, bitrate int) (c Clip) {
	t.Helper()
	data := testkit.EncodeClip(t, strings.Fields(fmt.Sprintf("-f lavfi -i %s -frames:v %d -pix_fmt yuv420p -c:v libvpx -deadline realtime -cpu-used -6 -threads 1 -g 9999 -keyint_min 9999 "+
		"-b:v %[3]dk -minrate %[3]dk -maxrate %[3]dk -qmin 2 -qmax 56 -f ivf -", graph, frames, bitrate))...)
	const fileHeader, frameHeader = 32, 12
	for data = data[fileHeader:]; len(data) > 0; {
		end := frameHeader + binary.LittleEndian.Uint32(data)
		c, data = append(c, data[frameHeader:end]), data[end:]
	}
	return c
}

// Camera repeats one clip, or three as the simulcast layers l, m and h. A request for a keyframe
// starts that layer's clip again.
func Camera(id string, frameRate int, layers ...Clip) *mediaclient.Source {
	s := &mediaclient.Source{ID: id, Kind: "video", Codec: "VP8", Device: "camera", Interval: time.Second / time.Duration(frameRate)}
	if len(layers) > 1 {
		s.RIDs = []string{"l", "m", "h"}
	}
	next, payloaders := make([]int, len(layers)), make([]codecs.VP8Payloader, len(layers))
	s.Video = func(i int, key bool) [][]byte {
		if key || next[i] == len(layers[i]) {
			next[i] = 0
		}
		next[i]++
		payloaders[i].EnablePictureID = true
		return payloaders[i].Payload(1100, layers[i][next[i]-1])
	}
	return s
}

// Tone is a second of Opus packets of 20 ms, which can be repeated without a gap.
func Tone(t testing.TB) [][]byte {
	t.Helper()
	const packetSize = 80 // at a constant 32 kbit/s
	data := testkit.EncodeClip(t, strings.Fields("-f lavfi -i sine=400:r=48000:d=3 -map 0:a -c:a libopus -vbr off -b:a 32k -f data -")...)
	return slices.Collect(slices.Chunk(data, packetSize))[50:100]
}

// Microphone repeats packets at the level of speech. Without packets it sends silence.
func Microphone(id string, packets [][]byte) *mediaclient.Source {
	s := &mediaclient.Source{ID: id, Kind: "audio", Codec: "opus", Device: "microphone", Level: 20, Gapless: true}
	if packets == nil {
		s.Level, packets = 127, [][]byte{{0xf8, 0xff, 0xfe}}
	}
	s.Payload = func(frame int) []byte { return packets[frame%len(packets)] }
	return s
}
