package mixed

// What TestRandomRecordings expects once all nodes and the store are back.

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/fjord-media/fjord/internal/component/media/roommix"
	"github.com/fjord-media/fjord/internal/testkit/hlscheck"
	"github.com/fjord-media/fjord/internal/testkit/marks"
	"github.com/fjord-media/fjord/internal/testkit/s3model"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const (
	// settleLimit is above the longest backoff of an upload that has been refused.
	settleLimit = 6 * time.Minute
	// lateWrites is how long the results must then stay right. It is above the backoff of other uploads.
	lateWrites = 35 * time.Second

	// What a kill may lose: of a file, and of segments, which are behind by the wait of their mix.
	unsavedOfFile     = 3 * time.Second
	unsavedOfSegments = segmentSeconds*time.Second + roommix.BroadcastDelay + 2*roommix.Batched
)

// verdict is the state of a history at one time.
type verdict struct {
	*recordedCalls
	faults, details []string
	due             int // marks
}

func (v *verdict) fail(format string, args ...any) {
	v.faults = append(v.faults, fmt.Sprintf(format, args...))
}

func (h *recordedCalls) check() {
	var v verdict
	for began, wait := time.Now(), 2*time.Second; ; wait = min(2*wait, time.Minute) {
		time.Sleep(wait)
		if v = h.judge(); len(v.faults) == 0 || time.Since(began) > settleLimit {
			break
		}
	}

	if len(v.faults) == 0 {
		writes := len(h.store.Writes())
		if time.Sleep(lateWrites); len(h.store.Writes()) > writes {
			v = h.judge()
		}
	}
	h.note("the egresses have received %d marks", v.due)
	if len(v.faults) > 0 {
		h.t.Errorf("\n%s\n\n%s\n\n%s", strings.Join(v.faults, "\n"), strings.Join(v.details, "\n"), h.chronicle())
	}
}

func (h *recordedCalls) judge() verdict {
	v := verdict{recordedCalls: h}
	var list lkpb.ListEgressResponse
	for _, n := range h.Nodes {
		status, body := askWithGrants(n, liveKitRequest("Egress/ListEgress", `{}`))
		if err := protojson.Unmarshal([]byte(body), &list); err != nil || status != http.StatusOK {
			h.t.Fatalf("ListEgress at %s: %d %s %v", n.Name, status, body, err)
		}

		for _, id := range h.accepted {
			if !slices.ContainsFunc(list.Items, func(e *lkpb.EgressInfo) bool { return e.EgressId == id }) {
				v.fail("UNLISTED: %s at %s", id, n.Name)
			}
		}
		for _, e := range list.Items {
			if e.Status < lkpb.EgressStatus_EGRESS_COMPLETE {
				v.fail("NOT ENDED: %s is %s at %s", e.EgressId, e.Status, n.Name)
			}
		}
	}

	for _, e := range list.Items {
		v.judgeEgress(e)
	}
	return v
}

func (v *verdict) judgeEgress(e *lkpb.EgressInfo) {
	before, runs := len(v.faults), v.runsOf(e.EgressId)
	if v.isReplaced(e) {
		return
	}

	v.judgeMoves(e)
	found := v.marksOf(e)
	if len(runs) == 0 && slices.Contains(v.accepted, e.EgressId) {
		v.fail("NO RUN: the logs do not say where %s has run", e.EgressId)
	}
	if i := slices.IndexFunc(found, func(m marks.Mark) bool { return !v.records(e, m.Track) }); i >= 0 {
		v.fail("FOREIGN: %s of %s has %q", e.EgressId, e.RoomName, marks.Describe(found[i:i+1], nil))
	}

	due := v.dueMarks(e, runs, found)
	missing := marks.Describe(marks.Lacking(found, due), found)
	if v.due += len(due); len(missing) > 0 {
		v.fail("MISSING: %s lacks %d of %d marks: %s", e.EgressId, len(missing), len(due), strings.Join(missing, ", "))
	}

	if len(v.faults) > before || e.Status < lkpb.EgressStatus_EGRESS_COMPLETE {
		v.describe(e, runs)
	}
}

// isReplaced reports whether a later request has asked for a name that the result of an egress has.
func (h *recordedCalls) isReplaced(e *lkpb.EgressInfo) bool {
	var location string
	if len(e.FileResults) > 0 {
		location = e.FileResults[0].Location
	} else if len(e.SegmentResults) > 0 {
		location = e.SegmentResults[0].PlaylistLocation
	}

	name := strings.TrimSuffix(path.Base(location), path.Ext(location))
	return h.asked[name].After(time.Unix(0, e.StartedAt))
}

// records reports whether an egress is that of a track, or of its room.
func (h *recordedCalls) records(e *lkpb.EgressInfo, t marks.Track) bool {
	if e.GetTrack() != nil {
		return h.tracks[e.GetTrack().TrackId].Track == t
	}
	return !t.Video && h.rooms[t.Speaker/len(h.rooms[0].speakers)].name == e.RoomName
}

// dueMarks are those that an egress has received before anybody asked for its end.
func (h *recordedCalls) dueMarks(e *lkpb.EgressInfo, runs []componentRun, found []marks.Mark) (due []marks.Mark) {
	unsaved := unsavedOfFile
	if len(e.SegmentResults) > 0 {
		unsaved = unsavedOfSegments
	}
	isLate := func(m sentMark) bool {
		return slices.ContainsFunc([]time.Time{h.stops[e.EgressId], h.stops[e.RoomId]}, func(stop time.Time) bool {
			return !stop.IsZero() && m.At.After(stop.Add(-marks.Tolerance))
		})
	}

	// The egress of a track begins with one publication, and follows a later one only after some faults.
	var followed int64
	for _, m := range h.traffic.all() {
		isOfAnotherVisit := e.GetTrack() != nil && h.tracks[e.GetTrack().TrackId].peer != m.peer
		if len(runs) == 0 || !h.records(e, m.Track) || isOfAnotherVisit || isLate(m) || h.isCutOff(e, m.Mark) {
			continue
		}
		if m.At.Before(runs[0].from) || slices.ContainsFunc(found, m.Matches) || followed == 0 {
			followed = m.publication
		}
		if h.received(runs, m, unsaved) && !h.unwanted(m) && (e.GetTrack() == nil || m.publication == followed) {
			due = append(due, m.Mark)
		}
	}
	return due
}

// marksOf reads all objects that a result names.
func (v *verdict) marksOf(e *lkpb.EgressInfo) (found []marks.Mark) {
	add := func(location string, in []marks.Mark, err error) {
		v.judgeMeetings(e, location, in)
		if found = append(found, in...); err != nil {
			v.fail("UNREADABLE: %s of %s: %v", location, e.EgressId, err)
		}
	}

	checkName := func(name, location string) {
		if location != v.endpoint+"/"+s3model.Bucket+"/"+name {
			v.fail("MISNAMED: %s of %s is called %s", location, e.EgressId, name)
		}
	}

	for _, f := range e.FileResults {
		if f.Location != "" {
			checkName(f.Filename, f.Location)
			in, err := v.inFile(f.Location, time.Unix(0, f.StartedAt))
			add(f.Location, in, err)
		}
	}
	for _, s := range e.SegmentResults {
		if s.PlaylistLocation != "" {
			checkName(s.PlaylistName, s.PlaylistLocation)
			in, err := v.inPlaylist(s.PlaylistLocation, time.Unix(0, s.StartedAt))
			add(s.PlaylistLocation, in, err)
		}
		if s.LivePlaylistLocation != "" {
			checkName(s.LivePlaylistName, s.LivePlaylistLocation)
			_, err := v.segmentsOf(s.LivePlaylistLocation)
			add(s.LivePlaylistLocation, nil, err)
		}
	}
	return found
}

func (h *recordedCalls) object(location string) ([]byte, error) {
	key, err := url.PathUnescape(strings.TrimPrefix(location, h.endpoint+"/"+s3model.Bucket+"/"))
	data, found := h.store.Object(key)
	if err != nil || !found {
		return nil, fmt.Errorf("the bucket lacks %s", location)
	}
	return data, nil
}

func (h *recordedCalls) inFile(location string, began time.Time) ([]marks.Mark, error) {
	data, err := h.object(location)
	if err != nil {
		return nil, err
	}
	return marks.InFile(location, data, began)
}

func (h *recordedCalls) inPlaylist(location string, began time.Time) ([]marks.Mark, error) {
	segments, err := h.segmentsOf(location)
	found, damage := marks.InSegments(segments, began)
	return found, cmp.Or(err, damage)
}

// segmentsOf also returns the segments of a playlist that has a fault.
func (h *recordedCalls) segmentsOf(location string) (segments []marks.Segment, _ error) {
	text, err := h.object(location)
	if err != nil {
		return nil, err
	}
	p, err := hlscheck.Parse(string(text))
	if !p.Ended {
		err = fmt.Errorf("it has no EXT-X-ENDLIST after %d segments", len(p.Segments))
	}

	folder, _ := path.Split(location)
	for _, s := range p.Segments {
		data, lacking := h.object(folder + s.URI)
		if lacking == nil && s.Map != "" {
			_, lacking = h.object(folder + s.Map)
		}
		if lacking != nil {
			return segments, lacking
		}
		segments = append(segments, marks.Segment{Name: s.URI, Data: data, Duration: time.Duration(s.Duration * float64(time.Second))})
	}
	return segments, err
}

func (v *verdict) describe(e *lkpb.EgressInfo, runs []componentRun) {
	add := func(format string, args ...any) { v.details = append(v.details, fmt.Sprintf(format, args...)) }
	add("%s of %s %s is %s; error %q; details %q", e.EgressId, e.RoomName, e.GetTrack().GetTrackId(), e.Status, e.Error, e.Details)
	for _, r := range runs {
		add("  component %s ran on %s from %s to %s", r.component, r.life.node.Name, clockOf(r.from), clockOf(r.until))
	}
	for _, f := range e.FileResults {
		add("  file %s from %s for %v", f.Location, clockOf(time.Unix(0, f.StartedAt)), time.Duration(f.Duration))
	}

	for _, s := range e.SegmentResults {
		add("  playlist %s from %s for %v", s.PlaylistLocation, clockOf(time.Unix(0, s.StartedAt)), time.Duration(s.Duration))
		text, _ := v.object(s.PlaylistLocation) // marksOf has reported its absence
		add("    %s", strings.NewReplacer("\n", " ", "#EXT-X-", "", "PROGRAM-DATE-TIME:2000-01-01T00:", "@", "#EXTINF:", "").Replace(string(text)))
	}
}

// chronicle merges the logs of all nodes with the writes to the store.
func (h *recordedCalls) chronicle() string {
	var lines []string
	for _, l := range h.lives {
		for _, line := range l.log() {
			if line.Severity != "info" || line.text("room_id") != "" || line.text("logger") == "cluster" {
				lines = append(lines, fmt.Sprintf("%s %.2s %s %v", clockOf(line.Time), l.node.Name, line.Message, line.Metadata))
			}
		}
	}
	for _, w := range h.store.Writes() {
		lines = append(lines, fmt.Sprintf("%s store: %s writes %d bytes to %s if %.9s: %d", clockOf(w.At), w.From, w.Size, w.Key, cmp.Or(w.Condition, "-"), w.Status))
	}

	clock := len(clockOf(time.Time{}))
	slices.SortStableFunc(lines, func(a, b string) int { return strings.Compare(a[:clock], b[:clock]) })
	return strings.Join(lines, "\n")
}
