package roommix

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/sounds"
)

func TestOutputsRestoreLostPacketsFromFEC(t *testing.T) {
	packets := sounds.Scale(250).OpusWithFEC(t)
	simulate(t, func(l *lab) {
		outputs := map[string]*recorder{"phone": l.phone("phone"), "stream": l.listen("stream", Stream(Paced)), "file": l.listen("file", File())}
		time.Sleep(7 * ms)
		s := l.speak("ana", packets, func(n int) time.Duration { return lost * time.Duration(n%10/9) })
		time.Sleep(8 * time.Second)
		for name, r := range outputs {
			notes := r.notes()
			missing := time.Duration(len(packets)-1-len(notes)) * Paced
			l.Logf("%s lacks %v of the 480 ms that were lost", name, missing)
			if missing > 100*ms || name == "phone" && r.delay(s, notes, 0, time.Hour) > 3*Paced {
				l.Errorf("%s lacks %v, and has a delay of %v", name, missing, r.delay(s, notes, 0, time.Hour))
			}
		}
	})
}
