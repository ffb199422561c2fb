package sfu_test

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
)

var credentials = regexp.MustCompile(`(a=ice-ufrag:|a=ice-pwd:)[^\r]*`)

// TestEachRoundRestartsICE: a client that sends without a pause may have no path
// for a moment in every round of negotiation, and goes on all the same; so does
// what it receives, and what pauses before the round and resumes within.
func TestEachRoundRestartsICE(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		const rounds = 4
		lab := sfupeer.NewLab(t)
		room := lab.Room(sfu.RoomOptions{})
		a, _ := lab.Join(room, "a", sfupeer.Options{})
		b, _ := lab.Join(room, "b", sfupeer.Options{})
		dense := audio("a:a")
		dense.Interval = time.Millisecond
		pausing, paused := audio("a:p"), video("a:q")
		tracks := []string{"a:a", "a:p", "a:q"}
		publish(t, a, dense, pausing, paused)
		publish(t, b, audio("b:a"))
		flow := func() {
			t.Helper()
			for _, track := range tracks {
				lab.Flows(b, track, 10)
			}
			lab.Flows(a, "b:a", 10)
		}
		flow()
		for range rounds {
			pausing.Disable(0, true)
			paused.Disable(0, true)
			had := a.Count("sdpAnswer")
			if err := a.Say("renegotiateTracks", true, nil); err != nil {
				t.Fatal(err)
			}
			lab.Until("round", a, func() bool { return a.Count("sdpAnswer") > had })
			pausing.Disable(0, false)
			paused.Disable(0, false)
			flow()
		}
		t.Logf("%d packets found no path", dense.Refused())
	})
}

// TestRoundsWithoutRestart: a client that keeps its path in later rounds loses
// nothing in them, and gets what others publish.
func TestRoundsWithoutRestart(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		lab := sfupeer.NewLab(t)
		room := lab.Room(sfu.RoomOptions{})
		a, _ := lab.Join(room, "a", sfupeer.Options{KeepPath: true})
		b, _ := lab.Join(room, "b", sfupeer.Options{})
		dense := audio("a:a")
		dense.Interval = time.Millisecond
		publish(t, a, dense)
		lab.Flows(b, "a:a", 10)
		refused := dense.Refused() // before the first path
		for _, track := range []string{"b:1", "b:2", "b:3"} {
			publish(t, b, audio(track))
			lab.Flows(a, track, 10)
			lab.Flows(b, "a:a", 10)
		}
		if n := dense.Refused() - refused; n != 0 {
			t.Errorf("%d packets found no path", n)
		}
	})
}

// TestRestartWithOldCredentials: a client that checks its new path with the
// credentials of the answer before, as Chromium does now and then, gets new
// tracks all the same.
func TestRestartWithOldCredentials(t *testing.T) {
	t.Parallel()
	var last [2]string
	late := func(sdp string) string {
		newest := [2]string(credentials.FindAllString(sdp, 2))
		known := last
		last = newest
		if known[0] == "" {
			return sdp
		}
		return credentials.ReplaceAllStringFunc(sdp, func(line string) string {
			if line == newest[0] {
				return known[0]
			}
			return known[1]
		})
	}
	lab := sfupeer.NewLab(t)
	room := lab.Room(sfu.RoomOptions{})
	a, _ := lab.Join(room, "a", sfupeer.Options{})
	b, _ := lab.Join(room, "b", sfupeer.Options{Answer: late})
	for _, track := range []string{"a:0", "a:1", "a:2"} {
		publish(t, a, audio(track))
		lab.Flows(b, track, 10)
	}
}

// TestSlowRestart: a client that needs its time to connect keeps its old path until
// it has a new one, and gets new tracks over it; the next round, whose ICE restart
// would cost Firefox the old path, waits for that.
func TestSlowRestart(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		const slow = 1500 * time.Millisecond
		var first []string // of the server's credentials
		lab := sfupeer.NewLab(t)
		room := lab.Room(sfu.RoomOptions{})
		a, _ := lab.Join(room, "a", sfupeer.Options{})
		b, _ := lab.Join(room, "b", sfupeer.Options{
			KeepPath: true, // as Firefox does while it looks for a new one
			Change: func(event []byte) []byte { // but it tells of a restart
				return regexp.MustCompile(`a=ice-ufrag:`).ReplaceAll(event, fmt.Appendf(nil, "a=ice-ufrag:%d", time.Now().UnixMilli()))
			},
			Answer: func(sdp string) string {
				if first == nil {
					time.Sleep(slow)
					first = credentials.FindAllString(sdp, 2)
				}
				next := -1
				return credentials.ReplaceAllStringFunc(sdp, func(string) string { next++; return first[next%2] })
			},
		})
		publish(t, b, audio("b:a"))
		lab.Flows(a, "b:a", 10)
		rounds := b.Count("offerData")
		began := time.Now()
		publish(t, a, audio("a:1"))
		lab.Until("the first round", b, func() bool { return b.Count("sdpAnswer") > rounds })
		publish(t, a, audio("a:2"))
		lab.Flows(b, "a:1", 10)
		if n := b.Count("offerData"); n != rounds+1 {
			t.Errorf("%d more rounds while the client looks for a path", n-rounds-1)
		}
		lab.Until("the next round", b, func() bool { return b.Count("offerData") > rounds+1 })
		if waited := time.Since(began); waited < 2*slow {
			t.Errorf("the next round began after %v, though the client needed %v to connect", waited, slow)
		}
		lab.Flows(b, "a:2", 10)
	})
}
