package recording

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/sfu"
)

const reportName = "report.json"

// track is an entry of the report: what the recording converter reads.
type track struct {
	Type      string `json:"type"`
	Encoding  string `json:"encoding"`
	ClockRate int    `json:"clock_rate"`
	Offset    int64  `json:"offset"` // ns since the first packet of all
	Start     uint32 `json:"start_timestamp"`
	End       uint32 `json:"end_timestamp"`
	Wallclock int64  `json:"start_timestamp_wallclock"` // ns since 1970
	Metadata  any    `json:"metadata"`
	Origin    string `json:"origin"`
	Name      string `json:"name,omitempty"` // with meetingFile
	sfu.Identity
	// Wraps counts how often End has passed Start, which that of a video does after 13 hours. It is new in extents-1.
	Wraps int64 `json:"timestamp_wraps,omitempty"`

	sampled int64 // when its first packet was
}

// newTrack describes a file by its first packet.
func newTrack(s *component.Seat, t *sfu.Track, timestamp uint32, sampled int64) track {
	return track{
		Type: string(t.Kind()), Encoding: strings.ToUpper(t.Config().Codec), ClockRate: t.Config().ClockRate, Start: timestamp, End: timestamp,
		Wallclock: time.Now().UnixNano() - (s.Now() - sampled), Metadata: t.Metadata(), Origin: t.Owner(), Identity: s.Identity(t.Owner()), sampled: sampled,
	}
}

// spanning is the entry of a file that covers an interval around the track's first packet. Its
// timestamps begin at 0, as those of the file do.
func (t track) spanning(start, end int64) track {
	t.Start = 0
	t.setTicks(int64(math.Round(time.Duration(end-start).Seconds() * float64(t.ClockRate))))
	t.Wallclock, t.sampled = t.Wallclock+start-t.sampled, start
	return t
}

// ticks is the length of the file in units of its clock.
func (t track) ticks() int64 { return t.Wraps<<32 + int64(t.End-t.Start) }

func (t *track) setTicks(ticks int64) { t.End, t.Wraps = t.Start+uint32(ticks), ticks>>32 }

// report says what each file of a recording is. The zero value is empty.
type report struct {
	mu      sync.Mutex
	tracks  map[string]*track // by file
	changed atomic.Bool       // a file has been added or removed since the last checkpoint
}

func (r *report) add(file string, t track) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.tracks == nil {
		r.tracks = map[string]*track{}
	}
	if r.tracks[file] == nil {
		r.changed.Store(true)
	}
	r.tracks[file] = &t
}

func (r *report) remove(file string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.tracks, file)
	r.changed.Store(true)
}

// extend notes the newest RTP timestamp of a file.
func (r *report) extend(file string, timestamp uint32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.tracks[file]
	t.setTicks(t.ticks() + int64(int32(timestamp-t.End)))
}

// marshal returns nil while there is no file.
func (r *report) marshal(room string) ([]byte, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var first *track
	for _, t := range r.tracks {
		if first == nil || t.sampled < first.sampled {
			first = t
		}
	}
	if first == nil {
		return nil, nil
	}
	for _, t := range r.tracks {
		t.Offset = t.sampled - first.sampled
	}
	text, err := json.Marshal(map[string]any{"recording_id": room, "tracks": r.tracks})
	if err != nil {
		return nil, fmt.Errorf("report: %w", err)
	}
	return text, nil
}
