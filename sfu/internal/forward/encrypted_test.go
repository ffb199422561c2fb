package forward

import (
	"bytes"
	"encoding/json"
	"math"
	"testing"

	"github.com/fjord-media/fjord/sfu/rtp"
)

func TestEncryptedAudioGetsNoRED(t *testing.T) {
	for _, encrypted := range []bool{false, true} {
		s := newSubscriber(t, Audio, "opus")
		s.track.config.Encrypted = encrypted
		s.codec = Format{Name: "opus", PayloadType: 111, RED: 63}.forTrack(s.track)
		s.audio.distance.Store(2)
		s.deliver(0, s.packet(1, 0, false, opus(1)))
		if got := s.deliver(0, s.packet(2, 960, false, opus(2))); bytes.Equal(got.Payload, opus(2)) != encrypted {
			t.Errorf("encrypted %v: got %v", encrypted, got)
		}
	}
}

func TestEncryptedAudioIsRankedBySize(t *testing.T) {
	s, queue := newSubscriber(t, Audio, "opus"), make(levelQueue, 2)
	s.track.config.Encrypted = true
	s.track.loudness.contested.Store(true)
	for i, size := range []int{3, 80} {
		queue.measure(s.track, []*rtp.Packet{s.packet(i, 0, false, make([]byte, size+encryptionOverhead))})
		if len(queue) > 0 || (Level(s.track) > 0) != (size > silentPayload) {
			t.Errorf("%d bytes: level %v, %d to decode", size, Level(s.track), len(queue))
		}
	}
}

func TestLevel(t *testing.T) {
	s, remote := newSubscriber(t, Audio, "opus"), newSubscriber(t, Audio, "opus").track
	NoteLevel(s.track, 20, s.packet(1, 0, false, opus(1)))
	var facts loudnessFacts
	if err := json.Unmarshal(RawJSON(s.track.loudness.facts(s.now)), &facts); err != nil {
		t.Fatal(err)
	}
	remote.loudness.takeFacts(&facts, s.now)
	if got := Level(remote); math.Abs(float64(got)-0.1) > 1e-6 || got != Level(s.track) {
		t.Errorf("-20 dBov is %v here and %v there", Level(s.track), got)
	}
	if SetMuted(remote, MutedByPeer); Level(remote) != 0 || s.track.loudness.peakAt(s.now+peakLife+1) != 0 {
		t.Error("the level outlasts a mute or the last packet")
	}
}
