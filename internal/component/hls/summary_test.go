package hls

import (
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/component/media/mp4"
)

func TestIndexDescribesAllOfAStream(t *testing.T) {
	first := summary{}.showing(&mp4.Header{Width: 1280, Height: 720, Codecs: "avc1.64001f,mp4a.40.2"}).with(&segment{size: 1e6, duration: 4})
	appended := readSummary(string(first.indexText(false))).showing(&mp4.Header{Width: 640, Height: 360, Codecs: "avc1.42e028,mp4a.40.2"})
	text := string(appended.with(&segment{size: 1000, duration: 4, independent: true}).indexText(false))
	if strings.Contains(text, "INDEPENDENT") || !strings.Contains(text, ":BANDWIDTH=2000000,") || !strings.Contains(text, `RESOLUTION=1280x720,CODECS="avc1.640028,mp4a.40.2"`) {
		t.Error(text)
	}
}
