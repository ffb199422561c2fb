//go:build e2e

package components

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
)

// TestRecordingMoves: the owner stops while an encoder on the other node sends a beep of a higher
// pitch each second. ffmpeg decodes each beep once from the parts.
func TestRecordingMoves(t *testing.T) {
	t.Parallel()
	testkit.NeedTools(t, "ffmpeg")
	pair := startPair(t, "spanning")
	owner, other := pair[0], pair[1]
	room := owner.room("moves")
	recorder := owner.add(room, "recording", map[string]any{"format": "mp4"})
	var list []localRecording
	await := func(what string, holds func(r localRecording) bool) {
		t.Helper()
		testkit.Within(t, limit, what, func() bool {
			list = localRecordings(t, other.do(http.MethodGet, "/local-recording", "", http.StatusOK))
			return len(list) == 1 && holds(list[0])
		})
	}
	await("it is listed", func(localRecording) bool { return true })
	if _, err := os.Stat(filepath.Join(owner.resources, "kept_recordings", room)); err != nil {
		owner, other = other, owner
	}
	path := list[0].Path
	other.publishWHIP(room, other.person(room).token, "white", `-g 15 -b:a 128k -vbr off -af aeval=lt(mod(t\,1)\,0.2)*sin(2*PI*(300+50*floor(t))*t)/2`)
	hasBeeps := func(r localRecording) bool {
		for _, f := range r.Files {
			if f.Size > 40_000 {
				return true
			}
		}
		return false
	}
	await("the first part has beeps", hasBeeps)
	owner.Signal(t, syscall.SIGTERM)
	owner.WaitExit(t, limit)
	await("the second part has beeps", func(r localRecording) bool { return len(r.Parts) == 2 && hasBeeps(r.Parts[1]) })
	other.do(http.MethodDelete, "/room/"+room+"/component/"+recorder.ID, "", http.StatusNoContent)
	await("it has ended", func(r localRecording) bool { return r.State == "finished" && r.Parts[0].State == "unavailable" })
	owner.restart()
	await("both parts are there", func(r localRecording) bool { return r.Parts[0].State == "finished" })

	var whole avsync.Media
	for _, f := range list[0].Files {
		if strings.HasSuffix(f.Path, "_1.mp4") {
			m := avsync.Decode(t, other.API+signedPath(t, other.do(http.MethodPost, f.Path+"/url", "", http.StatusCreated)))
			if whole.Audio = append(whole.Audio, m.Audio...); len(m.Errors) > 0 || len(m.Frames) == 0 {
				t.Errorf("%s has %d frames: %q", f.Path, len(m.Frames), m.Errors)
			}
		}
	}
	numbers := whole.BeepNumbers()
	t.Logf("beeps %v at %.2f", numbers, whole.Beeps())
	for i, n := range numbers {
		if n != numbers[0]+i {
			t.Fatal("a beep is missing or repeated")
		}
	}
	if len(numbers) < 4 {
		t.Error("too few beeps")
	}
	var events string
	testkit.Within(t, limit, "the backend is notified", func() bool {
		events = other.do(http.MethodGet, "/events", "", http.StatusOK)
		return strings.Contains(events, `"recording_finished"`)
	})
	if strings.Count(events, `"recording_f`) != 1 || !strings.Contains(events, `"partCount":2`) || !strings.Contains(events, `"durationMs":`) {
		t.Error(events)
	}
	other.do(http.MethodDelete, path, "", http.StatusNoContent)
	other.do(http.MethodGet, path, "", http.StatusNotFound)
}
