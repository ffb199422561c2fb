package forward

import (
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/sfu/rtp"
)

// talker feeds audio levels into a track on simulated time.
type talker struct {
	*Track
	packet rtp.Packet
}

func newTalker(id string) *talker {
	return &talker{Track: newTrack(id, TrackConfig{ID: id, Kind: Audio}, nil), packet: rtp.Packet{Extended: 1000}}
}

// say sends a packet every 20 ms from a time on, and returns the time after the last.
func (v *talker) say(at int64, levels ...uint8) int64 {
	for _, level := range levels {
		v.packet.Extended, v.packet.Timestamp, v.packet.Arrival = v.packet.Extended+1, uint32(at*48/int64(time.Millisecond)), at
		NoteLevel(v.Track, level, &v.packet)
		at += opusFrame
	}
	return at
}

func TestLoudnessLeadsIntoOnset(t *testing.T) {
	v := newTalker("a")
	now := v.say(int64(time.Minute), 127, 127, 127, 127, 127, 10, 127, 127, 127, 127)
	if AudibleUntil(v.Track, now) > now {
		t.Error("a click is audible")
	}
	first := v.packet.Extended + 1
	now = v.say(now, 50, 45, 30, 20, 20)
	if got := v.loudness.lead(0, now); got != first-leadFrames {
		t.Errorf("the syllable begins at %d, the slot at %d", first, got)
	}
	if v.loudness.lead(now, now) != 0 || v.loudness.lead(0, now+onsetLife) != 0 {
		t.Error("a slot begins with audio from before its permission, or with an old onset")
	}

	now = v.say(now+int64(5*time.Second), 127) // DTX
	first = v.packet.Extended + 1
	now = v.say(now+int64(300*time.Millisecond), 20, 20)
	if got := v.loudness.lead(0, now); got != first {
		t.Errorf("after DTX the syllable begins at %d, the slot at %d", first, got)
	}
}

// Agents, files and some WHIP encoders send no audio levels.
func TestLoudnessWithoutLevels(t *testing.T) {
	v, pool, now := newTalker("a"), new(rtp.Pool), int64(time.Minute)
	audibleAfter := func(packets, size int) bool {
		for range packets {
			p, err := pool.New(rtp.Header{Timestamp: uint32(now * 48 / int64(time.Millisecond))}, make([]byte, size))
			if err != nil {
				t.Fatal(err)
			}
			v.packet.Extended++
			p.Extended, p.Arrival = v.packet.Extended, now
			v.Write(0, []*rtp.Packet{p})
			p.Release()
			now += opusFrame
		}
		return AudibleUntil(v.Track, now) > now
	}
	if audibleAfter(10, 3) {
		t.Error("silence is audible")
	}
	v.SetSpeech(false) // as a mute does
	if !audibleAfter(2, 80) || v.loudness.lead(0, now) != v.packet.Extended-1-leadFrames {
		t.Errorf("speech is not audible, or begins at %d", v.loudness.lead(0, now))
	}
	if audibleAfter(110, 3) {
		t.Error("it stays audible")
	}
}

func TestSpeakersWakePoolsOnlyForNews(t *testing.T) {
	now := int64(time.Minute)
	s := NewSpeakers(func() int64 { return now }, func() {}, func(err error) { t.Error(err) })
	s.Serve(5)
	loud, quiet, phone, newcomer := newTalker("loud"), newTalker("quiet"), newTalker("phone"), newTalker("newcomer")
	s.tracks = []*Track{newcomer.Track, phone.Track, quiet.Track, loud.Track}
	if s.update() {
		t.Error("tracks without packets wake the pools")
	}
	newcomer.say(now, 127, 127)
	for v, level := range map[*talker]uint8{loud: 20, quiet: 40, phone: assumedLevel} {
		v.say(now-200*opusFrame, slices.Repeat([]uint8{level}, 200)...)
	}
	if !s.update() {
		t.Error("new speakers do not wake the pools")
	}
	var order string
	for _, a := range s.ranking.Load().Audible {
		order += a.Track.id + " "
	}
	if order != "loud quiet phone " {
		t.Errorf("the ranking is %s", order)
	}
	if now = quiet.say(now+2*opusFrame, 10, 10); s.update() {
		t.Error("another order among speakers who all fit wakes the pools")
	}
}
