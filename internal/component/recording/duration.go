package recording

import (
	"encoding/json"
	"os"
	"time"
)

// Duration is the time from the beginning of a part's first file to the end of its last one, by its report.
// files has their paths by their names.
func Duration(files map[string]string) (longest time.Duration) {
	var report struct {
		Tracks map[string]track `json:"tracks"`
	}
	text, _ := os.ReadFile(files[reportName])
	if json.Unmarshal(text, &report) != nil {
		return 0
	}

	for _, t := range report.Tracks {
		if t.ClockRate > 0 {
			seconds := float64(t.ticks()) / float64(t.ClockRate)
			longest = max(longest, time.Duration(t.Offset)+time.Duration(seconds*float64(time.Second)))
		}
	}
	return longest
}
