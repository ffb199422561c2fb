package recording

import (
	"testing"
	"time"
)

func TestLaterMeetingReplacesNothing(t *testing.T) {
	kind, began := newLab(t).kind, time.Date(2027, 1, 10, 10, 1, 15, 0, time.UTC)
	for template, want := range map[string]string{"talk": "talk_20270110100115000000.mp4", "{room_name}-{time}": "r-2027-01-10T100115.mp4"} {
		d, err := kind.laterOrder(Options{MeetingFile: true, FilePath: template, ImagePrefix: "still"}, "r", began)
		isUnique := template == "talk"
		if err != nil || d.Path != want || d.ImagePrefix != "still_20270110100115000000_" || d.Options.KeepExisting == isUnique {
			t.Errorf("%s: %+v %v", template, d, err)
		}
	}
}
