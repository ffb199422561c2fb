package hls

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

var (
	errInterrupted = errors.New("the segments were interrupted, because their node stopped abruptly")
	errDelayed     = errors.New("segments are delayed, and wait on the node's disk")
)

// receipt is the result of an egress, from the end of its last run until its upload has ended. The journal seals
// it. It is part of the format upload-6.
type receipt struct {
	Egress       string `json:"egress"` // see component.Progress
	Problem      string `json:"problem,omitzero"`
	Location     string `json:"location,omitzero"`
	LiveLocation string `json:"liveLocation,omitzero"`
	Segments     int    `json:"segments,omitzero"`
	Size         int64  `json:"size,omitzero"`
	Duration     int64  `json:"duration,omitzero"` // nanoseconds
	Began        int64  `json:"began,omitzero"`    // Unix nanoseconds
}

// suspend saves the last state, and reports whether the next run needs files of this one.
func (e *egress) suspend() (needed bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.ended = true
	e.save()
	return e.local || slices.ContainsFunc(e.list, func(s entry) bool { return !s.stored && e.hasFiles(s) })
}

// leave keeps the files that the next run needs.
func (e *egress) leave() {
	if needed := e.suspend(); !needed {
		if err := e.upload.Supersede(); err != nil {
			e.seat.Log().Warn("Cannot delete the directory of an egress", "reason", err)
		}
		e.upload.Pause()
		return
	}

	if err := e.writeManifest(); err != nil {
		e.seat.Log().Warn("The next run of an egress may lack segments", "reason", err)
	}
	e.upload.Pause()
	e.Streams.Leftovers.add(&leftover{room: e.seat.Room(), component: e.seat.ID(), folder: e.upload.Folder(), egress: true, upload: e.upload, release: func() {}})
}

// remainder returns the segments that are stored or in a directory, and the files that the destination lacks of them.
func (l layout) remainder(folder string, list entries) (whole entries, objects []store.Object, size int64) {
	init := -1
	for _, s := range list {
		if !s.stored && !hasFiles(folder, s) {
			continue
		}
		whole = append(whole, s)
		if s.stored {
			continue
		}

		if s.init != init {
			objects, init = append(objects, l.initObject(s)), s.init
		}
		objects, size = append(objects, l.segmentObject(s)), size+fileSize(folder, segmentName(s.number))
	}
	return whole, objects, size
}

// finish queues the last segments and the final playlists. cause is why the egress has ended, if it has failed.
func (e *egress) finish(cause error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.ended = true

	folder := e.upload.Folder()
	whole, objects, size := e.remainder(folder, e.list)
	playlists, failure := e.writePlaylists(folder, whole, whole.only(func(s entry) bool { return !s.skipped }), true)

	p := e.result(component.Ending, whole, e.state.Size+size)
	p.Problem = component.JoinProblems(e.earlier, e.seat.Problem().Past)
	if lost := len(e.list) - len(whole); lost > 0 {
		p.Problem = component.JoinProblems(fmt.Sprintf("%d segments are missing, because an earlier node has not handed them over", lost), p.Problem)
	}
	if len(whole) == 0 {
		failure = cause
	} else if cause != nil { // what is stored plays
		p.Problem = component.JoinProblems(cause.Error(), p.Problem)
	}

	text, _ := json.Marshal(receipt{ // plain data
		Egress: e.options.Text(component.EgressOption), Problem: p.Problem, Location: p.Location, LiveLocation: p.LiveLocation,
		Segments: p.Segments, Size: p.Size, Duration: int64(p.Duration), Began: p.Began,
	})
	e.Progress.Report(e.options, p)
	e.upload.FinishWith(append(objects, playlists...), string(text), failure)
}

// ReportOutcome reports the end of an egress for an outcome of store.KindSegments, or the delay of its end.
func ReportOutcome(report component.Reporter, o store.Outcome) {
	var r receipt
	if json.Unmarshal([]byte(o.Webhook), &r) != nil { // the upload is not that of a last run
		return
	}

	p := component.Progress{
		Component: o.Component, Stage: component.Ended, Err: o.Err, Problem: r.Problem, Location: r.Location, LiveLocation: r.LiveLocation,
		Segments: r.Segments, Size: r.Size, Duration: time.Duration(r.Duration), Began: r.Began,
	}
	if o.Retrying {
		p.Stage = component.Ending
	} else if o.Err == nil {
		p.Problem = withoutDelays(p.Problem)
	}
	if r.Segments == 0 && (o.Err == nil || errors.Is(o.Err, store.ErrNoMedia)) {
		p.Err, p.NoMedia = store.ErrNoMedia, true
	}
	report.Report(component.Options{component.EgressOption: r.Egress}, p)
}

// withoutDelays is for an egress that is stored: nothing waits any more, and a delay has lost nothing.
func withoutDelays(problem string) string {
	isDelay := func(cause string) bool { return strings.HasPrefix(cause, errDelayed.Error()) }
	return component.JoinProblems(slices.DeleteFunc(strings.Split(problem, "; "), isDelay)...)
}

// storeAbandoned stores the segments that no later run has collected. They get a playlist of their own, because
// a later run may have written the requested one. It has them with all earlier segments.
func storeAbandoned(up *store.Upload) {
	text, err := os.ReadFile(filepath.Join(up.Folder(), manifestName))
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	var m manifest
	if err == nil {
		m, err = readManifest(text)
	}
	if err != nil {
		up.Log().Error("Cannot read the directory of an egress that has ended. Its segments stay there", "reason", err)
		return
	}

	whole, objects, _ := m.Layout.remainder(up.Folder(), unpack(m.Series))
	if len(objects) == 0 {
		if err := up.Supersede(); err != nil {
			up.Log().Warn("Cannot delete the directory of an egress", "reason", err)
		}
		return
	}

	m.Layout.Live = ""
	m.Layout.Playlist = fmt.Sprintf("%s_until_%05d.m3u8", strings.TrimSuffix(m.Layout.Playlist, ".m3u8"), whole[len(whole)-1].number)
	playlists, err := m.Layout.writePlaylists(up.Folder(), whole, nil, true)
	up.Log().Warn("An egress has ended without some segments of this node. They are stored with a playlist of their own", "playlist", m.Layout.Playlist)
	up.FinishWith(append(objects, playlists...), "", err)
}
