package forward

import (
	"fmt"
	"testing"
	"time"
)

// scriptedLine is a client whose line is sampled four times a second.
type scriptedLine struct {
	began  time.Time
	sample lineSample
	outages
	worst worstPeriod
}

// traffic is what happens between two samples.
type traffic struct {
	heard, answered  bool
	sent, received   int64
	lostUp, lostDown int64
}

func talking() traffic { return traffic{heard: true, answered: true, sent: 12, received: 12} }

func (l *scriptedLine) pass(seconds float64, t traffic) {
	for range int(seconds * 4) {
		s := &l.sample
		s.at, s.sent, s.answered = s.at.Add(250*time.Millisecond), t.sent, t.answered
		if t.heard {
			s.heard = s.at
		}
		s.totals.uplink.add(t.received+t.lostUp, t.lostUp)
		if t.answered {
			s.totals.byFeedback.add(t.sent+t.lostDown, t.lostDown)
		}

		l.add(*s)
		l.worst.add(*s)
		s.paused = false
	}
}

// recovers ends an outage, whose losses the counters learn only now.
func (l *scriptedLine) recovers(lostUp, lostDown int64) {
	t := talking()
	t.lostUp, t.lostDown = lostUp, lostDown
	l.pass(0.25, t)
	l.pass(20, talking())
}

func afterAMinute(script func(*scriptedLine)) *scriptedLine {
	l := &scriptedLine{began: time.Date(2027, 1, 5, 9, 0, 0, 0, time.UTC)}
	l.sample.at = l.began
	l.pass(60, talking())
	script(l)
	return l
}

func troubleScripts() map[string]func(*scriptedLine) {
	return map[string]func(*scriptedLine){
		"both 60+10":     func(l *scriptedLine) { l.pass(10, traffic{sent: 12}); l.recovers(480, 480) },
		"uplink 60+3":    func(l *scriptedLine) { l.pass(3, traffic{sent: 12}); l.recovers(140, 0) },
		"uplink 60+4":    func(l *scriptedLine) { l.pass(4, traffic{}); l.recovers(190, 0) }, // it only sends
		"downlink 60+10": func(l *scriptedLine) { l.pass(10, traffic{heard: true, sent: 12}); l.recovers(0, 480) },
		"both 60+9":      func(l *scriptedLine) { l.pass(9, traffic{}); l.recovers(0, 0) }, // it is muted and alone
		"both 60+3":      func(l *scriptedLine) { l.pass(3, traffic{sent: 12}) },           // until the end
		"both 60+12": func(l *scriptedLine) { // nothing ticks until its next session
			l.pass(8, traffic{sent: 12})
			l.sample.at = l.sample.at.Add(4 * time.Second)
			l.recovers(0, 400)
		},
		"none while muted or paused": func(l *scriptedLine) {
			for range 10 {
				l.pass(6, traffic{})
				l.pass(0.25, traffic{heard: true})
			}
			l.pass(3, traffic{})
			l.pass(0.25, traffic{sent: 12})
			l.recovers(8, 0)
		},
		"none with DTX": func(l *scriptedLine) {
			for range 50 {
				l.pass(0.25, traffic{sent: 1})
				l.pass(0.25, traffic{heard: true, answered: true, received: 1})
			}
		},
		"none after lost last packets": func(l *scriptedLine) {
			l.pass(0.25, traffic{heard: true, sent: 12})
			l.pass(30, traffic{heard: true})
			l.pass(0.25, traffic{heard: true, sent: 12})
			l.recovers(0, 12)
		},
		"none between sessions": func(l *scriptedLine) { l.sample.at = l.sample.at.Add(time.Minute); l.recovers(0, 0) },
	}
}

func TestLongestOutage(t *testing.T) {
	for want, script := range troubleScripts() {
		l, got := afterAMinute(script), "none"
		if o := l.result(); o != nil {
			got = fmt.Sprintf("%s %.0f+%.0f", o.Direction, o.At.Sub(l.began).Seconds(), float64(o.DurationMs)/1000)
		}

		if got != want && (got != "none" || want[:4] != got) {
			t.Errorf("got %s, want %s", got, want)
		}
		if lasts := want == "both 60+3"; lasts != (l.since() != nil) {
			t.Errorf("%s: lasts since %v", want, l.since())
		}
	}
}

func TestOwnPauseIsNoTrouble(t *testing.T) {
	l := afterAMinute(func(l *scriptedLine) {
		l.sample.paused = true
		l.pass(1.5, traffic{sent: 12})
		l.sample.at, l.sample.paused = l.sample.at.Add(20*time.Second), true
		l.pass(0.5, traffic{sent: 12})
		l.recovers(900, 0) // the socket's buffer has overflowed
	})
	if l.result() != nil || l.worst.worst != nil {
		t.Errorf("%+v, %+v", l.result(), l.worst.worst)
	}
}

func TestWorstTenSeconds(t *testing.T) {
	l := afterAMinute(func(l *scriptedLine) {
		l.pass(30, traffic{heard: true, answered: true, sent: 12, received: 11, lostUp: 1})
		l.pass(30, talking())
		l.pass(10, traffic{heard: true, answered: true, sent: 9, lostDown: 3, received: 12})
		l.pass(600, talking())
	})

	w := l.worst.worst
	if w.Direction != Downlink || w.Loss < 0.23 || w.Loss > 0.25 || (w.At.Sub(l.began)-2*time.Minute).Abs() > time.Second {
		t.Errorf("%+v", w)
	}
	if l.result() != nil || len(l.worst.recent) > 12 {
		t.Errorf("outage %+v, %d samples", l.result(), len(l.worst.recent))
	}
}
