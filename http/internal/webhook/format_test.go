package webhook

import (
	"testing"

	"github.com/fjord-media/fjord/internal/events/notification"
	"github.com/fjord-media/fjord/internal/room"
)

func TestFormatFollowsTheURL(t *testing.T) {
	const own, old, byDefault = "http://own.example", "http://old.example", ""
	const json, protobuf = "application/json", "application/x-protobuf"

	for _, c := range []struct {
		options   Options
		url       string
		format    string
		recording bool
	}{
		{Options{}, own, protobuf, false},
		{Options{}, byDefault, json, true},
		{Options{OldURL: old}, old, json, true},
		{Options{OldURL: old}, own, protobuf, false},
		{Options{JSON: new(false)}, byDefault, protobuf, false},
		{Options{JSON: new(true)}, own, json, true},
		{Options{Topics: []string{}}, byDefault, json, false},
		{Options{Topics: []string{room.TopicRecording}}, own, protobuf, true},
	} {
		c.options.DefaultURL = "http://default.example"
		sender := New(t.Context(), c.options)

		created, _ := sender.Prepare(c.url, room.RoomCreated{ID: "r"})
		_, recording := sender.Prepare(c.url, room.RecordingFailed{})
		_, report := sender.Prepare(c.url, room.PeerReport{ID: "r"})
		if format := notification.ContentType(created.Body); format != c.format || recording != c.recording || report {
			t.Errorf("%+v: %s, with recordings: %t, with reports: %t", c, format, recording, report)
		}

		if err := sender.Close(t.Context(), 0); err != nil {
			t.Error(err)
		}
	}
}
