package sfu_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
)

// attendees publish a camera and a microphone each, "cam7" and "mic7". It returns the microphones.
func attendees(t *testing.T, room *sfu.Room, count int) (microphones []*sfu.Track) {
	t.Helper()
	for n := range count {
		tracks, err := crowd(t, room, fmt.Sprint("attendee", n), sfu.Audio, "opus", 0).Publish(
			sfu.TrackConfig{ID: fmt.Sprint("cam", n), Kind: sfu.Video, Codec: "VP8", ClockRate: 90000},
			sfu.TrackConfig{ID: fmt.Sprint("mic", n), Kind: sfu.Audio, Codec: "opus", ClockRate: 48000},
		)
		if err != nil {
			t.Fatal(err)
		}
		microphones = append(microphones, tracks[1])
	}
	return microphones
}

// answeredTracks has the ids in each answer that a client has got.
func answeredTracks(c *sfupeer.Client) (answers [][]string) {
	for _, e := range c.Events() {
		var answer struct{ MidToTrackID map[string]string }
		if e.Type != "sdpAnswer" || json.Unmarshal(e.Data, &answer) != nil {
			continue
		}
		ids := []string{}
		for _, id := range answer.MidToTrackID {
			ids = append(ids, id)
		}
		answers = append(answers, ids)
	}
	return answers
}

func negotiated(c *sfupeer.Client, ids ...string) bool {
	answers := answeredTracks(c)
	return len(answers) > 0 && !slices.ContainsFunc(ids, func(id string) bool { return !slices.Contains(answers[len(answers)-1], id) })
}

func TestFirstRoundHasAllAudio(t *testing.T) {
	t.Parallel()
	const count = 30
	lab := sfupeer.NewLab(t)
	room := lab.Room(sfu.RoomOptions{})
	attendees(t, room, count)[count-1].SetSpeech(true)
	a, _ := lab.Join(room, "a", sfupeer.Options{})
	lab.Until("all tracks", a, func() bool { return len(a.Tracks()) == 2*count && negotiated(a, "cam28") })
	first := strings.Join(answeredTracks(a)[0], " ")
	if strings.Count(first, "mic") != count || strings.Count(first, "cam") >= count || !strings.Contains(first, "cam29") {
		t.Errorf("the first answer has %s", first)
	}
}

// Padding makes m-lines so long that only some of the tracks fit.
func TestSpeakersReplaceSilentTracks(t *testing.T) {
	t.Parallel()
	const count = 20
	lab := sfupeer.NewLab(t)
	room := lab.Room(sfu.RoomOptions{})
	padding := strings.Repeat(`a=x-codec:`+strings.Repeat("1", 1000)+`\r\n`, 25)
	a, _ := lab.Join(room, "a", sfupeer.Options{Extensions: true, KeepPath: true, Change: func(event []byte) []byte {
		return bytes.ReplaceAll(event, []byte("a=mid:"), []byte(padding+"a=mid:"))
	}})
	crowd(t, room, "sound", sfu.Audio, "opus", 1)
	crowd(t, room, "picture", sfu.Video, "VP8", 1)
	lab.Until("the size of both kinds", a, func() bool { return negotiated(a, "sound0", "picture0") })
	microphones := attendees(t, room, count+3)
	lab.Until("those that fit", a, func() bool { return negotiated(a, "mic15") })
	microphones[0].SetSpeech(true)

	var speakers []string
	for n := count + 2; n > count; n-- {
		pair := []string{fmt.Sprint("mic", n), fmt.Sprint("cam", n)}
		if slices.ContainsFunc(pair, func(id string) bool { return a.Tracks()[id] != "" }) {
			t.Fatalf("%v fit already", pair)
		}
		microphones[n].SetSpeech(true)
		speakers = append(speakers, pair...)
		lab.Until("the speakers", a, func() bool { return negotiated(a, append(speakers, "mic0", "cam0")...) })
	}
	if removed := a.Count("tracksRemoved"); removed != len(speakers) {
		t.Errorf("%d tracks were removed for %d", removed, len(speakers))
	}
	var offers []string
	for _, e := range a.Events() {
		if e.Type == "offerData" {
			offers = append(offers, string(e.Data))
		}
	}
	if n := len(offers); offers[n-1] != offers[n-2] {
		t.Errorf("the second exchange has not reused the m-lines of the first: %s", offers[n-2:])
	}
}
