package roomactor_test

import (
	"errors"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
)

func TestOptionsThatLiftTheCodecRule(t *testing.T) {
	for _, c := range []struct {
		kind    string
		options map[string]any
		lifted  bool
	}{
		{"hls", nil, false},
		{"hls", map[string]any{"transcode": false}, false},
		{"hls", map[string]any{"format": "mp4"}, false},
		{"hls", map[string]any{"transcode": true}, true},
		{"hls", map[string]any{"transcode": "true"}, true},
		{"recording", nil, false},
		{"recording", map[string]any{"format": "msr", "transcode": true}, false},
		{"recording", map[string]any{"format": []any{"mp4"}}, true},
		{"recording", map[string]any{"format": "mp4"}, true},
		{"recording", map[string]any{"format": "webm"}, true},
		{"recording", map[string]any{"compose": true}, true},
		{"recording", map[string]any{"compose": true, "format": "msr"}, true},
		{"rtsp", map[string]any{"format": "mp4", "transcode": true}, false},
	} {
		rule := room.ComponentConfig{Type: c.kind, Options: c.options}.Rule()
		for _, codec := range []*string{nil, new("vp8")} {
			if err := rule.Admits(room.Config{VideoCodec: codec}, nil, c.kind); errors.Is(err, room.ErrComponentCodec) == c.lifted {
				t.Errorf("%s with %v: %v", c.kind, c.options, err)
			}
		}
		if err := rule.Admits(room.Config{VideoCodec: new("h264")}, nil, c.kind); err != nil {
			t.Errorf("%s with %v in an H.264 room: %v", c.kind, c.options, err)
		}
	}
}
