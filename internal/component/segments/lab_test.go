package segments

import (
	"bytes"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/mp4"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/hlscheck"
)

// checkingBucket takes objects, and fails its test for a playlist that is invalid or names a missing one.
type checkingBucket struct {
	t *testing.T

	mu        sync.Mutex
	objects   map[string][]byte // by their last name
	playlists map[string]*hlscheck.Playlist
	received  map[string]int // bytes, by extension
	refuses   func() bool
	policy    policy
	contested bool // two runs write, so a playlist may shrink
	unchecked bool // for a benchmark
}

// policy is how a store differs from Amazon's with a key that may read and write.
type policy struct {
	ignoresConditions, bareETags bool
	putOnly, createOnly          bool
}

func etagOf(data []byte) string { return fmt.Sprintf(`"%x"`, md5.Sum(data)) }

func (b *checkingBucket) status(r *http.Request, present []byte) int {
	ifMatch := r.Header.Get("If-Match")
	etag := etagOf(present)
	if b.policy.bareETags {
		etag = strings.Trim(etag, `"`)
	}
	isMet := (ifMatch == "" || ifMatch == etag) && (r.Header.Get("If-None-Match") == "" || present == nil)
	switch {
	case b.refuses != nil && b.refuses():
		return http.StatusServiceUnavailable
	case b.policy.putOnly && (r.Method != http.MethodPut || (ifMatch != "" && !b.policy.ignoresConditions && !b.policy.bareETags)):
		return http.StatusForbidden
	case present == nil && (r.Method != http.MethodPut || ifMatch != ""):
		return http.StatusNotFound
	case r.Method != http.MethodPut:
	case !isMet && !b.policy.ignoresConditions:
		return http.StatusPreconditionFailed
	case b.policy.createOnly && present != nil:
		return http.StatusForbidden
	}
	return http.StatusOK
}

func (b *checkingBucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	b.mu.Lock()
	defer b.mu.Unlock()

	name := path.Base(r.URL.Path)
	if status := b.status(r, b.objects[name]); status != http.StatusOK {
		w.WriteHeader(status)
		return
	}
	if r.Method != http.MethodPut {
		w.Header().Set("ETag", etagOf(b.objects[name]))
		http.ServeContent(w, r, name, time.Now(), bytes.NewReader(b.objects[name]))
		return
	}

	w.Header().Set("ETag", etagOf(body))
	b.objects[name] = body
	b.received[path.Ext(name)] += len(body)
	if path.Ext(name) == ".m3u8" && !b.unchecked {
		b.check(name, string(body), r.Header)
	}
}

func (b *checkingBucket) check(name, text string, header http.Header) {
	p, err := hlscheck.Parse(text)
	if before := b.playlists[name]; before != nil && !before.Ended && !p.Ended && !b.contested {
		err = errors.Join(err, p.Follows(before))
	}

	isMissing := func(s hlscheck.Segment) bool {
		return b.objects[s.URI] == nil || (s.Map != "" && b.objects[s.Map] == nil)
	}
	if err != nil || slices.ContainsFunc(p.Segments, isMissing) || header.Get("Cache-Control") != "no-cache" {
		b.t.Errorf("%s is invalid, may be cached, or names a missing object: %v\n%s", name, err, text)
	}
	b.playlists[name] = p
}

func (b *checkingBucket) set(change func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	change()
}

func (b *checkingBucket) refuse(when func() bool) { b.set(func() { b.refuses = when }) }

// content describes a playlist: the label of each segment, "-" for a filler, and "." for the end.
func (b *checkingBucket) content(playlist string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	p := b.playlists[path.Base(playlist)]
	if p == nil {
		return "absent"
	}

	var labels []string
	for _, s := range p.Segments {
		label, isRecorded := strings.CutPrefix(string(b.objects[s.URI]), "media ")
		if !isRecorded {
			label = "-"
		}
		labels = append(labels, label)
	}
	if p.Ended {
		labels = append(labels, ".")
	}
	return strings.Join(labels, " ")
}

type noNodes struct{ nodes.Cluster }

func (noNodes) AskAll(context.Context, string, []byte) []nodes.Reply { return nil }

// labRecord stands for the record of an egress.
type labRecord struct {
	mu       sync.Mutex
	standing component.Standing
	last     component.Progress
	files    []component.File
}

func (r *labRecord) report(p component.Progress) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.standing.Term, r.files = max(r.standing.Term, p.Term), append(r.files, p.Files...)
	if s := &r.standing; p.Stage >= s.Stage && p.Stage != 0 {
		r.last, s.Stage, s.Reporter, s.Updated, s.Location = p, p.Stage, p.Term, time.Now().UnixNano(), p.Location
	}
}

func (r *labRecord) get() (component.Standing, component.Progress, []component.File) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.standing, r.last, r.files
}

// egressLab is a node that runs an egress step by step, with labelled chunks in place of media.
type egressLab struct {
	*publisher
	t       *testing.T
	name    string // begins the labels
	id      string // is added to that of the component
	kind    Kind
	options component.Options
	bucket  *checkingBucket
	record  atomic.Pointer[labRecord]
	members Members
	writer  *segmentWriter
	origin  time.Time
	at      time.Duration // of the next chunk
	header  *mp4.Header   // likewise
}

func newEgressLab(t *testing.T, withBucket bool) *egressLab {
	l := unstartedLab(t, withBucket)
	l.begin(component.Saved{}, false)
	return l
}

func unstartedLab(t *testing.T, withBucket bool) *egressLab {
	l := &egressLab{t: t, origin: time.Now().Add(-48 * time.Hour).Truncate(time.Second), members: Members{Count: 1}, options: component.Options{
		component.EgressOption: "tag", "playlist": "out/all.m3u8", "livePlaylist": "out/live.m3u8", "segmentPrefix": "part", "segmentDuration": 1,
	}}
	if withBucket {
		l.bucket = &checkingBucket{t: t, objects: map[string][]byte{}, playlists: map[string]*hlscheck.Playlist{}, received: map[string]int{}}
		server := httptest.NewServer(l.bucket)
		t.Cleanup(server.Close)
		l.options["s3"] = map[string]any{"endpoint": server.URL + "/s3", "region": "us-east-1", "bucket": "media", "accessKeyId": "a", "secretAccessKey": "b"}
	}

	l.record.Store(&labRecord{})
	l.startNode()
	return l
}

func (l *egressLab) startNode() {
	runs := Runs{
		Members: func() Members { return l.members },
		Standings: func(context.Context, string, string, bool) component.Standing {
			standing, _, _ := l.record.Load().get()
			return standing
		},
	}

	l.kind = Kind{Resources: l.t.TempDir(), Leftovers: &spool.Leftovers{}, Nodes: noNodes{}, Runs: runs, Progress: func(p component.Progress) { l.record.Load().report(p) }}
	l.kind.Uploads = store.New(l.t.Context(), store.Options{
		Root: l.kind.Resources, Conclusion: runs.Conclusion, Report: func(o store.Outcome) { ReportOutcome(l.kind.Progress, o) },
	})
	l.t.Cleanup(func() { _ = l.kind.Uploads.Close(context.Background()) })
}

// nextEgress lets the next run be the first of another egress.
func (l *egressLab) nextEgress() {
	l.id += "+"
	l.record.Store(&labRecord{})
}

// otherNode shares only the bucket and the time. It has no run yet.
func (l *egressLab) otherNode(name string) *egressLab {
	other := &egressLab{t: l.t, name: name, options: maps.Clone(l.options), bucket: l.bucket, origin: l.origin, at: l.at, members: Members{Count: 2, Slot: 3}}
	other.record.Store(&labRecord{})
	other.startNode()
	return other
}

// takeOver continues the egress on a node that cannot reach this one.
func (l *egressLab) takeOver(after time.Duration) *egressLab {
	l.bucket.set(func() { l.bucket.contested = true })
	other := l.otherNode("b")
	other.at += after
	other.begin(l.seat.Saved(), false)
	return other
}

// rejoin gives this node the other's record, and the other this one's leftovers.
func (l *egressLab) rejoin(other *egressLab) { l.record.Store(other.record.Load()) }

func (l *egressLab) open(previous component.Saved, orderly bool) *splicer {
	e := l.kind.newEgress(component.NewSeat(component.SeatOptions{Room: "r", ID: "c" + l.id, Previous: previous}), OptionsOf(l.options))
	if err := e.open(e.previous(), orderly); err != nil {
		l.t.Fatal(err)
	}
	e.report(true)
	l.publisher, l.writer, l.header = &publisher{egress: e, lookedAt: time.Now()}, &segmentWriter{egress: e, origin: l.origin}, &mp4.Header{Data: []byte("init")}

	p := &splicer{template: mp4.Segmenter{Audio: &codecs.Opus{ChannelCount: 2}, Silence: []byte{0xf8}, SilenceFrames: 960}}
	if err := l.writer.open(p); err != nil {
		l.t.Fatal(err)
	}
	l.writer.disk.Close() // run then returns when it is idle
	return p
}

func (l *egressLab) begin(previous component.Saved, orderly bool) {
	l.open(previous, orderly).begin(sample{at: int64(l.at)})
	l.flushDisk()
}

func (l *egressLab) flushDisk() {
	l.writer.disk.Close()
	_ = l.writer.disk.Run(l.t.Context())
}

// cut adds segments, whose labels are the node's name and their second.
func (l *egressLab) cut(segments int) {
	for range segments {
		label := fmt.Sprintf("media %s%d", l.name, l.at/time.Second)
		l.writer.add(mp4.Chunk{Data: []byte(label), Duration: l.duration().Seconds(), At: int64(l.at), Header: l.header, EndsSegment: true})
		l.at, l.header = l.at+l.duration(), nil
		l.flushDisk()
	}
}

// publishAll takes no time, as far as the publisher can tell.
func (l *egressLab) publishAll() {
	for worked := true; worked; {
		var err error
		l.lookedAt = time.Now()
		if worked, err = l.step(l.t.Context()); err != nil {
			return
		}
	}
}

// send cuts and publishes segments one by one.
func (l *egressLab) send(segments int) {
	for range segments {
		l.cut(1)
		l.publishAll()
	}
}

// move begins the next run. After a crash, that has an earlier state.
func (l *egressLab) move(afterCrash *component.Saved) {
	l.leave()
	if afterCrash != nil {
		l.begin(*afterCrash, false)
	} else {
		l.begin(l.seat.Saved(), true)
	}
}

func (l *egressLab) collectOnce() {
	ctx, cancel := context.WithCancel(l.t.Context())
	cancel()
	l.collect(ctx)
}

// collectFrom ends the run of another node, as the cluster does after a partition.
func (l *egressLab) collectFrom(other *egressLab) {
	other.leave()
	l.kind.Leftovers.Add(&spool.Leftover{Room: "r", Component: "c", Folder: other.upload.Folder(), IsEgress: true, Upload: other.upload, Release: func() {}})
	l.collectOnce()
}

func (l *egressLab) awaitUploads() (component.Progress, []component.File) {
	l.t.Helper()
	testkit.Within(l.t, time.Minute, "the node has stored all", func() bool { l.kind.Uploads.Retry(); return len(l.kind.Uploads.Status()) == 0 })
	_, last, files := l.record.Load().get()
	return last, files
}

func (l *egressLab) end() component.Progress {
	l.t.Helper()
	l.finish(nil)
	last, _ := l.awaitUploads()
	if last.Stage != component.Ended {
		l.t.Fatalf("the egress has not ended: %+v", last)
	}
	return last
}

// abandon concludes the runs that no other has collected.
func (l *egressLab) abandon() (component.Progress, []component.File) {
	l.t.Helper()
	l.kind.Leftovers.Sweep(0, l.kind.Runs.KnowsOfEnd, func(string, string) bool { return true })
	return l.awaitUploads()
}

func (l *egressLab) expect(playlist, content string) {
	l.t.Helper()
	if got := l.bucket.content(playlist); got != content {
		l.t.Errorf("%s has %q, want %q", playlist, got, content)
	}
}

// expectFiles takes the contents of the playlists that the result names.
func (l *egressLab) expectFiles(want ...string) {
	l.t.Helper()
	_, _, files := l.record.Load().get()
	var got []string
	for _, f := range files {
		got = append(got, l.bucket.content(f.Name))
	}
	if got = slices.Compact(slices.Sorted(slices.Values(got))); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		l.t.Errorf("the result names %q, want %q", got, want)
	}
}
