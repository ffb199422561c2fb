package roommix

import (
	"testing"
	"time"
)

func TestOnlyALatePhoneCountsAsOverload(t *testing.T) {
	packets := scale(t, time.Second)
	simulate(t, func(l *lab) {
		phone, stream := l.phone("phone"), l.listen("stream", Stream(Paced))
		late := l.speak("ana", packets, clean).member.LateAudio
		for _, r := range []*recorder{stream, phone} {
			r.stall <- time.Second
			time.Sleep(2 * time.Second)
			if got := late.Frames(); r == stream && got > 0 || r == phone && got < 40 {
				l.Errorf("%d frames were late after a stall at %d Hz", got, r.rate)
			}
		}
	})
}
