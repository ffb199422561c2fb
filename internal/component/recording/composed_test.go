package recording

import (
	"bytes"
	"os/exec"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
)

// TestComposedFileSpansThePublishers: it is black without video, and has neither the wait for the
// first publisher nor that after the last.
func TestComposedFileSpansThePublishers(t *testing.T) {
	t.Parallel()
	testkit.NeedTools(t, "ffmpeg")
	l := newLab(t)
	l.kind.FFmpeg, l.kind.rejoinWait = "ffmpeg", 4*time.Second
	c := l.Start("recorder", l.kind, component.Options{"format": "mp4", "compose": true})
	time.Sleep(2 * time.Second)
	joined := time.Now()
	s := l.source("ann")
	testkit.Within(t, seatlab.Limit, "two seconds are in the file", func() bool {
		time.Sleep(time.Second)
		names := l.files("composed.mp4")
		if len(names) != 1 {
			return false
		}
		// Decode fails the test while the file has no frame yet.
		packets, _ := exec.Command("ffprobe", "-v", "quiet", "-select_streams", "v", "-show_entries", "packet=pts", "-of", "csv", names[0]).Output()
		return bytes.Count(packets, []byte("packet")) > 8
	})
	_ = s.Stop()
	// A stall may hide the departure for a while, so it is measured by the recording's own reaction.
	testkit.Within(t, seatlab.Limit, "the recording waits", func() bool { return c.Property(component.Waiting) == true })
	present := time.Since(joined).Seconds()
	<-c.Done
	m := avsync.Decode(t, l.files("composed.mp4")[0])
	audio := float64(len(m.Audio)) / avsync.AudioRate
	if last := m.Frames[len(m.Frames)-1]; last.At > present+1 || audio > present+1 || audio < 1 || last.Width != 1920 || last.Luma > 20 || len(m.Errors) > 0 {
		t.Errorf("a publisher was there for %.1f s; the audio has %.1f s, and the last frame is %+v; %q", present, audio, last, m.Errors)
	}
}
