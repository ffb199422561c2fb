//go:build !noaac

package sound

import (
	"bytes"
	"encoding/binary"
	"math"
	"os/exec"
	"testing"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestMonoThenStereo: ffmpeg decodes both channels as they went in, also where they begin to differ.
func TestMonoThenStereo(t *testing.T) {
	testkit.NeedTools(t, "ffmpeg")
	for _, differsAt := range []int{0, 1500, Rate / 2, 2 * Rate} {
		var in []int16
		for i := range Rate {
			left := 8000 * math.Sin(float64(i)*0.09)
			right := left + float64(min(max(i-differsAt, 0), 4000))*math.Sin(float64(i)*0.21)
			in = append(in, int16(left), int16(right))
		}
		out := throughFFmpeg(t, in)
		for i := 4096 * channels; i < len(out)/2; i++ { // after the abrupt start
			if got := int16(binary.LittleEndian.Uint16(out[2*i:])); math.Abs(float64(got)-float64(in[i])) > 800 {
				t.Fatalf("channels differ from %d on: sample %d of channel %d is %d, want %d", differsAt, i/channels, i%channels, got, in[i])
			}
		}
	}
}

// TestAudioAfterSilence: ffmpeg decodes a long silence as such, and the audio after it at its time.
func TestAudioAfterSilence(t *testing.T) {
	testkit.NeedTools(t, "ffmpeg")
	for _, right := range []float64{1, 0} {
		var in []int16
		for i := range 2 * Rate {
			swell := max(0, math.Sin(float64(i)*2*math.Pi/Rate)) // half of each second is silent
			left := 8000 * swell * math.Sin(float64(i)*0.09)
			in = append(in, int16(left), int16(right*left))
		}

		out := throughFFmpeg(t, in)
		for i := range len(out) / 2 {
			if got := int16(binary.LittleEndian.Uint16(out[2*i:])); math.Abs(float64(got)-float64(in[i])) > 800 {
				t.Fatalf("right channel at %v: sample %d of channel %d is %d, want %d", right, i/channels, i%channels, got, in[i])
			}
		}
	}
}

// throughFFmpeg encodes stereo, and returns what ffmpeg decodes after the encoder's delay.
func throughFFmpeg(t *testing.T, in []int16) []byte {
	t.Helper()
	e, err := NewStreamEncoder()
	if err != nil {
		t.Fatal(err)
	}
	var packets mpeg4audio.ADTSPackets
	samples, _ := binary.Append(nil, binary.LittleEndian, in)
	if err := e.Encode(samples, func(unit []byte, _ int) error {
		packets = append(packets, &mpeg4audio.ADTSPacket{Type: mpeg4audio.ObjectTypeAACLC, SampleRate: Rate, ChannelConfig: channels, AU: bytes.Clone(unit)})
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	file, err := packets.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	var faults bytes.Buffer
	cmd := exec.Command("ffmpeg", "-v", "error", "-f", "aac", "-i", "-", "-f", "s16le", "-")
	cmd.Stdin, cmd.Stderr = bytes.NewReader(file), &faults
	out, err := cmd.Output()
	if err != nil || faults.Len() > 0 || len(packets) != len(in)/channels/1024-1 || len(out) != len(packets)*1024*2*channels {
		t.Fatalf("%v: %d packets, %d bytes\n%s", err, len(packets), len(out), &faults)
	}
	return out[e.Delay()*2*channels:]
}
