package segments

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"
)

// egressState is what the next run of an egress needs to continue its playlists. Every node gets it
// once per segment, so equal segments take no space. It is the format segments-2. Its times are in Unix milliseconds.
type egressState struct {
	Next    int      `json:"next"`             // the first unused number
	Elapsed int64    `json:"elapsed,omitzero"` // the end of the media's timestamps, in milliseconds
	Size    int64    `json:"size,omitzero"`    // of the stored segments
	Folder  string   `json:"folder,omitzero"`  // the name of the run's directory
	Problem string   `json:"problem,omitzero"` // component.ProblemState.Past of all runs
	Series  []series `json:"series,omitzero"`
	Aside   []series `json:"aside,omitzero"` // see catalog

	// Zero is the time of the timestamp 0. Before Timed, timestamps have left out the time between runs.
	Zero  int64 `json:"zero,omitzero"`
	Timed int64 `json:"timed,omitzero"`

	Term  int64 `json:"claim,omitzero"` // see component.Progress
	Wrote int64 `json:"wrote,omitzero"` // when a run last stored a playlist
	// Contested says that a node has gone down during the egress, so two runs may exist.
	Contested bool `json:"contested,omitzero"`
	// Renamed says that the playlists have their second keys, and Apart that new segments get the second prefix.
	Renamed bool `json:"renamed,omitzero"`
	Apart   bool `json:"apart,omitzero"`
}

func (st egressState) hasBegun() bool { return st.Zero != 0 || len(st.Series) > 0 }

// savedState hides the state of MPEG-TS from a node that would list its segments as fragmented MP4.
type savedState struct {
	egressState
	Transport *egressState `json:"mpegts,omitzero"`
}

// series are consecutive entries that differ only in their numbers and times. Its zero fields say that
// it continues the previous one.
type series struct {
	Count    int   `json:"c"`
	Duration int64 `json:"d"`
	Unused   int   `json:"u,omitzero"` // numbers before it
	Gap      int64 `json:"g,omitzero"` // milliseconds before it; the first counts from 1970
	Init     int   `json:"i,omitzero"` // is added to the previous one's
	Unstored bool  `json:"w,omitzero"`
	Skipped  bool  `json:"x,omitzero"`
	Filler   bool  `json:"f,omitzero"`
	Apart    bool  `json:"a,omitzero"`

	// The skew holds for each entry. It does not depend on the previous series.
	StartSkew int64 `json:"s,omitzero"`
	EndSkew   int64 `json:"e,omitzero"`
}

// isInner reports whether one segmenter has made an entry and both of its neighbours.
func (list entries) isInner(i int) bool {
	return i > 0 && i+1 < len(list) && list[i].isCutAfter(list[i-1]) && list[i+1].isCutAfter(list[i]) && !list[i+1].filler
}

// pack keeps the exact skews at the joints of runs. Inner entries share one that covers them all.
func (list entries) pack() (packed []series) {
	previous := entry{number: -1}
	for i, e := range list {
		next := series{
			Count: 1, Duration: e.duration, Unused: e.number - previous.number - 1, Gap: e.begun - previous.end(),
			Init: e.init - previous.init, Unstored: !e.stored, Skipped: e.skipped, Filler: e.filler, Apart: e.apart,
		}
		repeats := len(packed) > 0 && next == series{
			Count: 1, Duration: previous.duration, Unstored: !previous.stored, Skipped: previous.skipped, Filler: previous.filler, Apart: previous.apart,
		}

		last := len(packed) - 1
		sharesSkew := repeats && (e.skew == skew{packed[last].StartSkew, packed[last].EndSkew})
		mayWiden := repeats && list.isInner(i) && list.isInner(i-packed[last].Count)
		if sharesSkew || mayWiden {
			s := &packed[last]
			s.Count, s.StartSkew, s.EndSkew = s.Count+1, min(s.StartSkew, e.skew.start), max(s.EndSkew, e.skew.end)
		} else {
			next.StartSkew, next.EndSkew = e.skew.start, e.skew.end
			packed = append(packed, next)
		}
		previous = e
	}
	return packed
}

func unpack(packed []series) (list entries) {
	next := entry{}
	for _, s := range packed {
		next = entry{
			number: next.number + s.Unused, init: next.init + s.Init, begun: next.begun + s.Gap,
			duration: s.Duration, stored: !s.Unstored, skipped: s.Skipped, filler: s.Filler, apart: s.Apart, skew: skew{s.StartSkew, s.EndSkew},
		}
		for range s.Count {
			list = append(list, next)
			next.number, next.begun = next.number+1, next.end()
		}
	}
	return list
}

// The tolerance, in milliseconds, is how far the end of a segment may be from where the playlist has it.
// It doubles with each seriesPerStep series, so that a long overload does not fill component.MaxState.
const (
	leastTolerance = 50
	mostDoublings  = 3
	seriesPerStep  = 100
)

// isCutAfter reports whether one segmenter has made both entries, with none between them.
func (e entry) isCutAfter(previous entry) bool {
	return e.number == previous.number+1 && e.init == previous.init && !previous.filler
}

// rounded gives a new entry the requested duration if that is within the tolerance. The error does not add up,
// because the next entry begins where this one is said to end.
func (list entries) rounded(e entry, target time.Duration) entry {
	if len(list) == 0 || !e.isCutAfter(list[len(list)-1]) {
		if (time.Duration(e.duration)*time.Millisecond - target).Abs() <= leastTolerance*time.Millisecond {
			e.duration = target.Milliseconds()
		}
		return e
	}

	end, usual := e.end(), target.Milliseconds()
	tolerance := int64(leastTolerance) << min(len(list.pack())/seriesPerStep, mostDoublings)
	if previous := list[len(list)-1].end(); e.begun < previous+usual { // otherwise the process has not run for a while
		e.begun = previous
	}

	e.duration = min(max(end-e.begun, 1), usual+499) // it must round to the target duration
	if max(e.duration-usual, usual-e.duration) <= tolerance {
		e.duration = usual
	}
	return e
}

// The versions of manifests. That of MPEG-TS keeps a node that cannot list such segments from collecting them.
const (
	fragmentedManifest = 1
	transportManifest  = 2
)

// manifest lets another run, or a conclusion, use the directory of a run. It lists each segment once its file is synced.
// It is part of the format segments-2.
type manifest struct {
	Version int    `json:"version"`
	Layout  layout `json:"layout"`
	Ended   bool   `json:"ended,omitzero"` // the run, in order
	egressState
}

// readManifest takes an empty text for the manifest of a run without a segment.
func readManifest(text []byte) (m manifest, err error) {
	if len(text) == 0 {
		return m, nil
	}
	if err := json.Unmarshal(text, &m); err != nil {
		return m, fmt.Errorf("%s: %w", spool.ManifestName, err)
	}
	if m.Version != fragmentedManifest && m.Version != transportManifest {
		return m, errors.New("the recording is of a newer version of Fjord")
	}
	return m, m.Layout.check()
}
