package recording

import (
	"os"
	"strings"
	"testing"
	"time"
)

func TestDurationSurvivesTheWrapOfTimestamps(t *testing.T) {
	const sample, start, late, hours = "../../../testdata/formats/extents-1/report.json", 1<<32 - 5, 2 * time.Second, 14
	var r report
	r.add("audio.msr", track{ClockRate: 48000, End: 48000})
	r.add("video.msr", track{ClockRate: 90000, Start: start, End: start, sampled: int64(late)})
	for hour := range int64(hours) {
		r.extend("video.msr", uint32(start+(hour+1)*3600*90000))
	}

	written, _ := r.marshal("r")
	if stored, err := os.ReadFile(sample); err != nil || strings.TrimSpace(string(stored)) != string(written) {
		t.Errorf("the report is %s: %v", written, err)
	}
	if got := Duration(map[string]string{reportName: sample}); got != late+hours*time.Hour {
		t.Errorf("the duration is %v", got)
	}
}
