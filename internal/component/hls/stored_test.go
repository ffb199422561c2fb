package hls

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
)

// TestStoredRecordings: the recordings of every version are whole, and can be added to. See
// docs/develop/formats.md.
func TestStoredRecordings(t *testing.T) {
	found, err := filepath.Glob("../../../testdata/formats/recording-*")
	if err != nil || len(found) != recordingVersion {
		t.Fatalf("%v, %v: there is a sample of each version", found, err)
	}
	for i, folder := range found {
		var o streamOptions
		a := archive{folder: folder}
		if err := a.resume(); err != nil {
			t.Fatal(err)
		}
		o.continueRecording(a)
		before := a.playlists[0].segments
		if len(before) != 2 || o.next != 2 || o.init != []int{1, 2}[i] {
			t.Fatalf("%s: %+v", folder, o)
		}
		length := 0.0
		for _, s := range before {
			length += s.duration
			text, err := os.ReadFile(filepath.Join(folder, spool.SegmentName(s.number)))
			if err != nil {
				t.Fatal(err)
			}
			var parts fmp4.Parts
			if err := parts.Unmarshal(text); err != nil || len(parts) == 0 || len(parts[0].Tracks) != 2 {
				t.Errorf("%s: %d parts, %v", spool.SegmentName(s.number), len(parts), err)
			}
			header, err := os.ReadFile(filepath.Join(folder, spool.InitName(s.init)))
			if err != nil {
				t.Fatal(err)
			}
			var init fmp4.Init
			if err := init.Unmarshal(bytes.NewReader(header)); err != nil || len(init.Tracks) != 2 {
				t.Errorf("%s: %+v %v", spool.InitName(s.init), init, err)
			}
		}
		if length < 3 || length > 4 {
			t.Errorf("%s has %v s", folder, length)
		}
		text, err := os.ReadFile(filepath.Join(folder, spool.MediaName))
		if err != nil {
			t.Fatal(err)
		}
		marks := regexp.MustCompile(`#FJORD-.*\n`)
		again, isPresent := string(storedText(before)), i+1 == recordingVersion
		if marks.ReplaceAllString(again, "") != marks.ReplaceAllString(string(text), "") || (isPresent && again != string(text)) {
			t.Errorf("the playlist became\n%s", again)
		}
	}
	if _, err := readPlaylist("#EXTM3U\r\n" + versionMark + "99\r\n"); !errors.Is(err, errNewer) {
		t.Errorf("of a newer version: %v", err)
	}
}

// The sample is of the format state-1, so no field may be renamed.
func TestStoredState(t *testing.T) {
	const sample = `{"First":1,"Next":3,"Init":2,"Playable":true,"Index":"#EXTM3U","Sequence":1,"Headers":{"1":"AA=="},` +
		`"Segments":[{"i":1,"t":1798484574000,"d":2,"x":true,"p":[{"s":9,"d":1,"k":true}]}]}`
	var st state
	err := json.Unmarshal([]byte(sample), &st)
	if again, _ := json.Marshal(st); err != nil || string(again) != sample {
		t.Errorf("%s, %v", again, err)
	}
}
