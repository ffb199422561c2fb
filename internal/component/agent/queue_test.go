package agent

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	pb "github.com/fjord-media/fjord/proto"
)

func TestLevelAfterAnOddByte(t *testing.T) {
	audio := bytes.Repeat([]byte{0x70, 0x0c}, 480) // -20 dBov; -1 if shifted by a byte
	for pause, next := range map[time.Duration][]byte{time.Second: audio[1:], 3 * time.Second: audio} {
		synctest.Test(t, func(t *testing.T) {
			q, err := newQueue(&pb.AgentRequest_CodecParameters{Encoding: pb.AgentRequest_ENCODING_PCM16, SampleRate: 16000, Channels: 1})
			if err != nil {
				t.Fatal(err)
			}
			for _, chunk := range [][]byte{audio[:641], next} {
				if err := q.push(chunk); err != nil {
					t.Fatal(err)
				}
				if f, err := q.pop(); err != nil || f.level != 20 {
					t.Errorf("pause of %v: level %d, want 20; error %v", pause, f.level, err)
				}
				time.Sleep(pause)
			}
		})
	}
}
