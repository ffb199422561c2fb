package roomrecord

import (
	"encoding/json"
	"os"
	"testing"
)

// See docs/develop/formats.md.
func TestStoredTrackHasItsCodec(t *testing.T) {
	var stored Track
	text, err := os.ReadFile("../../../testdata/formats/track-codec-1/track.json")
	if err == nil {
		err = json.Unmarshal(text, &stored)
	}
	if got := TrackOf(stored.snapshot(), ""); err != nil || got.Codec != "H264" {
		t.Errorf("%+v: %v", got, err)
	}
}
