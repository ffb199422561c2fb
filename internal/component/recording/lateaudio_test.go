package recording

import (
	"bytes"
	"encoding/binary"
	"os"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sounds"
)

// The publisher's connection stalls twice, and the recording ends during the second stall.
func TestMeetingFileHasLateSpeech(t *testing.T) {
	const packet, stop = 20 * time.Millisecond, 7 * time.Second
	packets := sounds.Scale(int((stop + time.Second) / packet)).Opus(t)
	for _, moves := range []bool{false, true} {
		testkit.Simulate(t, nil, func(t *testing.T) {
			l, began := newLab(t), make(chan int64, 1)
			l.kind.Progress = func(p component.Progress) {
				if p.Stage == component.Active {
					began <- p.Began
				}
			}
			c := l.Start("recorder", l.kind, component.Options{
				"format": "mp4", "meetingFile": true, "audioOnly": true, "participantFiles": false, component.EgressOption: "e",
			})
			time.Sleep(time.Second)
			s, spoken := l.NewSource("ann"), time.Now()
			time.AfterFunc(stop, func() {
				if moves {
					c.Seat.Suspend()
				}
				_ = c.Stop()
			})
			for n, p := range packets {
				due := time.Duration(n) * packet
				if due > time.Second && due < 3*time.Second {
					due = 3 * time.Second
				} else if due > stop-500*time.Millisecond {
					due = stop + 1400*time.Millisecond
				}
				time.Sleep(due - time.Since(spoken))
				s.Speak(time.Duration(n)*packet, p)
			}
			<-c.Done
			notes := sounds.Notes(decodeOpus(t, l.files(ComposedName)[0]), sounds.Rate)
			if want := int(stop / packet); len(notes) < want-1 || len(notes) > want+1 || sounds.Missing(notes) > 0 {
				t.Fatalf("the file has %d of %d packets", len(notes), want)
			}
			start := time.Unix(0, <-began)
			for _, n := range notes {
				heard := start.Add(time.Duration(n.Sample) * time.Second / sounds.Rate)
				if off := heard.Sub(spoken) - time.Duration(n.Packet)*packet; off.Abs() > packet {
					t.Fatalf("by the reported start, packet %d is %v off", n.Packet, off)
				}
			}
		})
	}
}

func decodeOpus(t *testing.T, name string) (pcm []int16) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(name)
	check(err)
	text = text[bytes.Index(text, []byte("moof"))-4:]
	end := 0
	for end < len(text) && string(text[end+4:end+8]) != "mfra" {
		end += int(binary.BigEndian.Uint32(text[end:]))
	}
	var parts fmp4.Parts
	check(parts.Unmarshal(text[:end]))
	decoder, err := sound.NewMonoDecoder(sounds.Rate)
	check(err)
	for _, p := range parts {
		for _, sample := range p.Tracks[0].Samples {
			decoded, err := decoder.Decode(sample.Payload)
			check(err)
			for _, v := range decoded {
				pcm = append(pcm, int16(v*32767))
			}
		}
	}
	return pcm
}
