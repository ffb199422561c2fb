//go:build e2e

package mixed

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/hlscheck"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const (
	segmentOutput = `"audioOnly":true,"segmentOutputs":[{"playlistName":"show/all.m3u8","livePlaylistName":"live","segmentDuration":1,"protocol":"HLS_FMP4_PROTOCOL"}]`
	segmentEgress = `{"roomName":"talk",` + segmentOutput + `}`
)

func newSegmentLab(t *testing.T, nodes int, mode string) *serviceLab {
	t.Helper()
	t.Parallel()
	return newServiceLab(t, nodes, mode, map[string]string{"FJ_COMPONENTS_USED": "hls recording"})
}

func (l *serviceLab) startSegments(n *spanlab.Node, request string) (egress string) {
	l.t.Helper()
	info := decodeResponse[map[string]any](l.t, l.twirp(n, startEgress, request, http.StatusOK, "EGRESS_STARTING"))
	return fmt.Sprintf(`{"egressId":%q}`, info["egress_id"])
}

// storedSegments reads a playlist on a node's disk. Its segments must be there, and their timestamps must rise.
func (l *serviceLab) storedSegments(n *spanlab.Node, name string) *hlscheck.Playlist {
	l.t.Helper()
	folder := filepath.Join(n.Env["FJ_RESOURCES_BASE_PATH"], "meeting_files/show")
	text, err := os.ReadFile(filepath.Join(folder, name))
	if errors.Is(err, os.ErrNotExist) {
		return &hlscheck.Playlist{}
	}
	p, err := hlscheck.Parse(string(text))
	if err != nil {
		l.t.Fatalf("%v\n%s", err, text)
	}

	l.overhangs(n, p)
	return p
}

// overhangs returns the dates of the segments whose last unit of audio overlaps the next segment. Only a
// filler's may. That has an init segment of its own, and the result tells whether it is one.
func (l *serviceLab) overhangs(n *spanlab.Node, p *hlscheck.Playlist) (dates []time.Time) {
	l.t.Helper()
	const (
		unit     = 1024
		rounding = 2 * 48 // another run knows a segment's start and duration only in milliseconds
	)
	folder := filepath.Join(n.Env["FJ_RESOURCES_BASE_PATH"], "meeting_files/show")

	var end uint64
	for i, s := range p.Segments {
		if _, err := os.Stat(filepath.Join(folder, s.URI)); err == nil && s.Map == "" { // TestRandomRecordings reads MPEG-TS
			continue
		}

		var parts fmp4.Parts
		_, initErr := os.Stat(filepath.Join(folder, s.Map))
		data, err := os.ReadFile(filepath.Join(folder, s.URI))
		if err := errors.Join(initErr, err, parts.Unmarshal(data)); err != nil {
			l.t.Fatalf("%s is missing: %v\n%+v", s.URI, err, p)
		}

		audio := parts[0].Tracks[0]
		if audio.BaseTime < end {
			if end-audio.BaseTime >= unit || s.Map == p.Segments[i-1].Map {
				l.t.Fatalf("%s goes back in time by %d samples\n%+v", s.URI, end-audio.BaseTime, p)
			}
			if end-audio.BaseTime > rounding {
				dates = append(dates, p.Segments[i-1].Date)
			}
		}
		end = audio.BaseTime + uint64(unit*len(audio.Samples))
	}
	return dates
}

var filledGap = regexp.MustCompile(`a gap of ([0-9.]+) s from (\S+), filled with silence`)

// isFiller reports whether an egress's result has the start of a segment in a gap that it has filled.
func isFiller(result string, date time.Time) bool {
	return slices.ContainsFunc(filledGap.FindAllStringSubmatch(result, -1), func(gap []string) bool {
		length, _ := time.ParseDuration(gap[1] + "s")
		from, _ := time.Parse(time.RFC3339, gap[2])
		return !date.Before(from) && date.Sub(from) <= length+50*time.Millisecond // the length is rounded
	})
}

func runFolders(n *spanlab.Node) []string {
	folders, _ := filepath.Glob(filepath.Join(n.Env["FJ_RESOURCES_BASE_PATH"], "temporary_hls/*/*"))
	return folders
}

// awaitSegments returns when the playlist on a node has grown to three segments that begin after now.
func (l *serviceLab) awaitSegments(n *spanlab.Node) {
	l.t.Helper()
	began := time.Now()
	testkit.Within(l.t, time.Minute, "the playlist grows on "+n.Name, func() bool {
		time.Sleep(200 * time.Millisecond)
		p := l.storedSegments(n, "all.m3u8")
		return len(p.Segments) >= 3 && p.Segments[len(p.Segments)-3].Date.After(began)
	})
}

// endSegments stops an egress, and returns its final playlist with the time that this lacks between its segments.
func (l *serviceLab) endSegments(n *spanlab.Node, egress string, parts ...string) (p *hlscheck.Playlist, lacks time.Duration) {
	l.t.Helper()
	l.twirp(n, "Egress/StopEgress", egress, http.StatusOK, "EGRESS_ENDING")
	l.awaitEgress(n, egress, "COMPLETE")
	p = l.storedSegments(n, "all.m3u8")
	result := l.twirp(n, "Egress/ListEgress", egress, http.StatusOK, append(parts, fmt.Sprintf(`"segment_count":"%d"`, len(p.Segments)),
		`"playlist_location":"`+filepath.Join(n.Env["FJ_RESOURCES_BASE_PATH"], "meeting_files/show/all.m3u8"))...)

	for _, date := range l.overhangs(n, p) {
		if !isFiller(result, date) {
			l.t.Errorf("the recorded segment of %s overlaps the next: %s", date, result)
		}
	}

	first := "all_00000.m4s"
	if p.Segments[0].Map == "" {
		first = "all_00000.ts"
	}
	if live := l.storedSegments(n, "live.m3u8"); !p.Ended || !live.Ended || p.Segments[0].URI != first {
		l.t.Errorf("the playlists are %+v and %+v", p, live)
	}
	if left := runFolders(n); len(left) > 0 {
		l.t.Errorf("the node has kept %v", left)
	}

	last := p.Segments[len(p.Segments)-1]
	return p, last.Date.Sub(p.Segments[0].Date) - time.Duration((p.Duration()-last.Duration)*float64(time.Second))
}

func TestSegmentsBesideOtherOutputs(t *testing.T) {
	l := newSegmentLab(t, 1, standalone)
	l.launch(l.Nodes...)
	n := l.Nodes[0]
	n.MustPostRoom(t, `{"roomId":"talk","videoCodec":"h264"}`)
	l.twirp(n, startEgress, `{"roomName":"talk","segments":{}}`, http.StatusPreconditionFailed, "ffmpeg")

	empty := l.startSegments(n, segmentEgress)
	l.twirp(n, "Egress/StopEgress", empty, http.StatusOK)
	l.awaitEgress(n, empty, "ABORTED")
	l.expectWebhooks("egress_started STARTING", "egress_updated ENDING", "egress_ended ABORTED")

	l.Join(n, "talk", spanlab.Audio("voice"))
	egress := l.startSegments(n, segmentEgress)
	l.awaitSegments(n)
	l.expectWebhooks("egress_started STARTING", "egress_updated ACTIVE")
	for _, names := range []string{`"playlistName":"show/live","filenamePrefix":"b"`, `"playlistName":"show/b","filenamePrefix":"all"`} {
		l.twirp(n, startEgress, `{"roomName":"talk","audioOnly":true,"segments":{`+names+`}}`, http.StatusPreconditionFailed, "already has segments")
	}

	// Fishjam's routes know nothing of it, and the room can still have its one stream.
	began := time.Now()
	if l.expect(n.Fjord, apiRequest{http.MethodGet, "/hls/talk/index.m3u8", ""}, http.StatusNotFound); time.Since(began) > 5*time.Second {
		t.Error("a viewer has waited for the egress")
	}
	stream := apiRequest{http.MethodPost, "/room/talk/component", `{"type":"hls","options":{}}`}
	l.expect(n.Fjord, stream, http.StatusCreated)
	l.expect(n.Fjord, stream, http.StatusBadRequest, "limit")

	second := l.startSegments(n, `{"roomName":"talk","audioOnly":true,"fileOutputs":[{"filepath":"talk"}],"segmentOutputs":[{"filenamePrefix":"show/b","filenameSuffix":"TIMESTAMP"}]}`)
	testkit.Within(t, time.Minute, "it has a segment", func() bool { return len(l.storedSegments(n, "b.m3u8").Segments) > 0 })
	l.twirp(n, "Egress/StopEgress", second, http.StatusOK)
	l.awaitEgress(n, second, "COMPLETE")
	l.twirp(n, "Egress/ListEgress", second, http.StatusOK, "meeting_files/talk.ogg", "meeting_files/show/b.m3u8")
	s := l.storedSegments(n, "b.m3u8").Segments[0]
	if s.Duration != 4 || s.URI != "b_"+strings.Replace(s.Date.Format("20060102150405.000"), ".", "", 1)+".ts" {
		t.Errorf("a segment is %+v", s)
	}

	l.expect(n.Fjord, apiRequest{http.MethodDelete, "/room/talk", ""}, http.StatusNoContent)
	if l.awaitEgress(n, egress, "COMPLETE"); !l.storedSegments(n, "live.m3u8").Ended {
		t.Error("the playlist has not ended with its room")
	}
}

func TestSegmentsStartWithTheirRoom(t *testing.T) {
	l := newSegmentLab(t, 1, standalone)
	l.launch(l.Nodes...)
	n := l.Nodes[0]
	l.twirp(n, "RoomService/CreateRoom", `{"name":"talk","egress":{"room":{"segments":{"playlistName":"../a"}}}}`, http.StatusBadRequest, "playlist_name")
	l.twirp(n, "RoomService/CreateRoom", `{"name":"talk","egress":{"room":{`+segmentOutput+`}}}`, http.StatusOK)
	l.Join(n, "talk", spanlab.Audio("voice"))
	l.awaitSegments(n)
	l.twirp(n, "Egress/ListEgress", `{}`, http.StatusOK, "EGRESS_ACTIVE", `"live_playlist_name":"show/live.m3u8"`)
}

func TestSegmentsOutlastRestartsAndCrashes(t *testing.T) {
	t.Parallel()
	t.Run("fragmented MP4", func(t *testing.T) { outlastRestartsAndCrashes(t, segmentEgress) })
	t.Run("MPEG-TS", func(t *testing.T) {
		outlastRestartsAndCrashes(t, strings.Replace(segmentEgress, "HLS_FMP4_", "HLS_", 1))
	})
}

func outlastRestartsAndCrashes(t *testing.T, request string) {
	l := newSegmentLab(t, 1, standalone)
	l.launch(l.Nodes...)
	n := l.Nodes[0]
	n.MustPostRoom(t, `{"roomId":"talk","persistent":true}`)
	l.ConnectResuming([]string{n.Address}, n.AddPeer("talk"), nil, spanlab.Audio("voice"))
	egress := l.startSegments(n, request)
	l.awaitSegments(n)

	var before *hlscheck.Playlist
	for i, end := range []func(){n.Terminate, func() { n.Kill(t) }, n.Terminate} {
		end()
		if i == 2 && request != segmentEgress {
			saveSegmentSample(t, n)
		}
		before = l.storedSegments(n, "all.m3u8")
		l.launch(n)
		l.awaitSegments(n)
		if err := l.storedSegments(n, "all.m3u8").Follows(before); err != nil {
			t.Errorf("after end %d: %v", i, err)
		}
	}

	if _, lacks := l.endSegments(n, egress, "stopped abruptly", "filled with silence", "!missing"); lacks.Abs() > time.Millisecond {
		t.Errorf("the playlist lacks %v", lacks)
	}
	l.expectWebhooks("egress_started STARTING", "egress_updated ACTIVE", "egress_updated ENDING", "egress_ended COMPLETE")
}

// Without a bucket, the last node has all segments.
//
//fjord:soak takes half a minute, and TestLiveKitSegmentsThroughARollingRestart has a move
func TestSegmentsFollowTheirRoom(t *testing.T) {
	t.Parallel()
	for _, killed := range []bool{false, true} {
		t.Run(fmt.Sprint("killed: ", killed), func(t *testing.T) {
			l := newSegmentLab(t, 3, "spanning")
			l.launch(l.Nodes...)
			l.twirp(l.Nodes[0], "RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK)
			egress := l.startSegments(l.Nodes[0], segmentEgress)
			runs := func(n *spanlab.Node) bool { return len(n.Matches(`Added component .* of type hls`)) > 0 }
			first := l.Nodes[slices.IndexFunc(l.Nodes, runs)]
			others := l.Others(first)
			l.ConnectResuming([]string{others[0].Address}, others[0].AddPeer("talk"), nil, spanlab.Audio("voice"))
			l.awaitSegments(first)
			l.awaitSegments(first)

			if killed {
				first.Kill(t)
			} else {
				first.Terminate()
			}
			had := l.storedSegments(first, "all.m3u8")
			testkit.Within(t, time.Minute, "another node continues", func() bool { return slices.ContainsFunc(others, runs) })
			next := others[slices.IndexFunc(others, runs)]
			l.awaitSegments(next)
			l.launch(first)
			testkit.Within(t, time.Minute, "the segments are collected", func() bool { return len(runFolders(first)) == 0 })
			l.awaitSegments(next)

			p, lacks := l.endSegments(next, egress, "!missing")
			if err := p.Follows(had); err != nil || lacks.Abs() > time.Millisecond {
				t.Errorf("the playlist lacks %v: %v", lacks, err)
			}
		})
	}
}

// The node that returns after the end must not replace the final playlist.
//
//fjord:soak waits for a takeover, and TestOnlyTheFinalPlaylistHasLateSegments has the rule
func TestSegmentsEndWhileTheirFirstNodeIsDown(t *testing.T) {
	l := newSegmentLab(t, 3, "spanning")
	l.launch(l.Nodes...)
	l.twirp(l.Nodes[0], "RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK)
	egress := l.startSegments(l.Nodes[0], segmentEgress)
	runs := func(n *spanlab.Node) bool { return len(n.Matches(`Added component .* of type hls`)) > 0 }
	first := l.Nodes[slices.IndexFunc(l.Nodes, runs)]
	others := l.Others(first)
	l.Join(others[0], "talk", spanlab.Audio("voice"))
	l.awaitSegments(first)

	first.Kill(t)
	testkit.Within(t, time.Minute, "another node continues", func() bool { return slices.ContainsFunc(others, runs) })
	next := others[slices.IndexFunc(others, runs)]
	l.awaitSegments(next)
	l.twirp(next, "Egress/StopEgress", egress, http.StatusOK)
	l.awaitEgress(next, egress, "COMPLETE")

	l.launch(first)
	testkit.Within(t, time.Minute, "the node stores what it has", func() bool { return len(runFolders(first)) == 0 })
	own, _ := filepath.Glob(filepath.Join(first.Env["FJ_RESOURCES_BASE_PATH"], "meeting_files/show/all_until_*.m3u8"))
	if len(own) != 1 || !l.storedSegments(first, filepath.Base(own[0])).Ended {
		t.Errorf("its playlists are %q", own)
	}
	l.twirp(first, "Egress/ListEgress", egress, http.StatusOK, "EGRESS_COMPLETE", "segments are missing")
}

// saveSegmentSample writes a sample of TestStoredSegmentsContinue, if FJORD_SAMPLES names a folder.
// Its state file belongs in egress-3.
func saveSegmentSample(t *testing.T, n *spanlab.Node) {
	t.Helper()
	if folder := os.Getenv("FJORD_SAMPLES"); folder != "" {
		if err := os.CopyFS(filepath.Join(folder, "segments-2"), os.DirFS(n.Env["FJ_RESOURCES_BASE_PATH"])); err != nil {
			t.Fatal(err)
		}
	}
}

// The samples are what a node has left that stopped during an egress. See docs/develop/formats.md.
func TestStoredSegmentsContinue(t *testing.T) {
	t.Parallel()
	t.Run("segments-1", func(t *testing.T) { continueStoredSegments(t, "egress-2", "segments-1", ".m4s", "!abruptly") })
	t.Run("segments-2", func(t *testing.T) { continueStoredSegments(t, "egress-3", "segments-2", ".ts", "filled with silence") })
}

func continueStoredSegments(t *testing.T, record, folders, extension, details string) {
	samples := filepath.Join(testkit.Root(t), "testdata/formats")
	state, err := os.ReadFile(filepath.Join(samples, record, "segments.db"))
	if err != nil {
		t.Fatal(err)
	}

	l := newSegmentLab(t, 1, standalone)
	n := l.Nodes[0]
	giveState(t, n, state)
	if err := os.CopyFS(n.Env["FJ_RESOURCES_BASE_PATH"], os.DirFS(filepath.Join(samples, folders))); err != nil {
		t.Fatal(err)
	}
	before := l.storedSegments(n, "all.m3u8")
	l.launch(n)
	l.awaitSegments(n)

	listed := decodeResponse[struct{ Items []map[string]any }](t, l.twirp(n, "Egress/ListEgress", `{}`, http.StatusOK, "EGRESS_ACTIVE"))
	p, _ := l.endSegments(n, fmt.Sprintf(`{"egressId":%q}`, listed.Items[0]["egress_id"]), "!missing", details)
	if err := p.Follows(before); err != nil || len(before.Segments) < 3 || filepath.Ext(p.Segments[len(p.Segments)-1].URI) != extension {
		t.Errorf("%v: %+v", err, before)
	}
}

func TestFullDiskEndsAnEgressWithItsLimit(t *testing.T) {
	for name, request := range map[string]string{"file": audioEgress, "segments": segmentEgress} {
		t.Run(name, func(t *testing.T) {
			withServices(t, 1, standalone, map[string]string{"FJ_COMPONENTS_USED": "hls recording"}, func(t *testing.T, l *serviceLab) {
				n := l.Nodes[0]
				l.Join(n, n.MustPostRoom(t, `{"roomId":"talk"}`).ID, &sfupeer.Source{ID: "voice", Kind: "audio", Codec: "opus"})
				egress := l.startSegments(n, request)
				l.awaitEgress(n, egress, "ACTIVE")
				time.Sleep(3 * time.Second)

				n.Host.Simulated.SetDisk(100<<20, nil)
				l.awaitEgress(n, egress, "LIMIT_REACHED")
				l.expectWebhooks("egress_started STARTING", "egress_updated ACTIVE", "egress_updated ENDING", "egress_ended LIMIT_REACHED")

				n.Kill(t)
				l.launch(n)
				l.twirp(n, "Egress/ListEgress", egress, http.StatusOK, "EGRESS_LIMIT_REACHED", "disk is full", "/meeting_files/")
			})
		})
	}
}
