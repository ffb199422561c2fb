package messagestore

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/messagelog"
)

// See docs/develop/formats.md.
func TestSampleOfALoss(t *testing.T) {
	sample, err := os.ReadFile("../../../testdata/formats/lost-messages-1/lost.json")
	if err != nil {
		t.Fatal(err)
	}

	synctest.Test(t, func(t *testing.T) {
		var s Store
		began := time.Now()
		time.Sleep(90 * time.Second)
		if err := s.NoteLoss(sample); err != nil {
			t.Fatal(err)
		}

		isPrivate := func(e messagelog.Entry) bool { return e.From == "ana" && e.To == "ben" && e.Position[1] == 2 }
		if !s.Lost("r", isPrivate) || s.Lost("other", isPrivate) {
			t.Error("the message is not that of its room")
		}
		for seconds, want := range map[time.Duration]bool{-1: false, 0: true, 60: true, 70: false, 90: true} {
			if s.Covers(began.Add(seconds*time.Second)) != want {
				t.Errorf("second %d is covered: %t", seconds, !want)
			}
		}
	})
}

func TestLossIsBoundedAndHasNoContent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var old, next Store
		began := time.Now()
		for i := range maxLost + 1 {
			old.Read(func(l *messagelog.Log) {
				l.Append(string(rune('a'+i%10)), messagelog.Entry{JSON: []byte(`"secret"`), At: time.Now()}, nil, func(bool) {})
			})
			time.Sleep(time.Millisecond)
		}

		described := string(old.DescribeLoss())
		if strings.Count(described, "position") != maxLost || strings.Contains(described, "secret") {
			t.Errorf("it is described as %.200s", described)
		}
		if err := next.NoteLoss([]byte(described)); err != nil || next.Covers(began) || !next.Covers(began.Add(time.Millisecond)) {
			t.Errorf("the period does not begin after the omitted message: %v", err)
		}
	})
}
