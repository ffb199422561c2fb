package recording

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/mediafile"
	"github.com/fjord-media/fjord/internal/component/media/meetingfile"
	"github.com/fjord-media/fjord/internal/component/media/timeline"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/sfu"
)

const (
	composedName = composedStem + ".mp4"
	meetingStem  = "meeting"
	webmName     = meetingStem + ".webm"
	stillStem    = "image"
)

// order says which meeting file a recording has, and where that goes. It is part of the format parts-2.
type order struct {
	Options     component.Options `json:"options"`
	Prefix      string            `json:"prefix,omitempty"`      // of the parts in the bucket
	Path        string            `json:"path,omitempty"`        // the key of the file; "": beside the last part's files
	ImagePrefix string            `json:"imagePrefix,omitempty"` // likewise
	WebM        bool              `json:"webm,omitempty"`        // see asWebM
}

// newOrder expands the paths. prefix is that of the node.
func newOrder(o component.Options, room, prefix string, began time.Time) (order, error) {
	d := order{Options: o, Prefix: cmp.Or(o.Text("pathPrefix"), prefix)}
	names := meetingfile.Names{RoomName: room, RoomID: room, Time: began}
	if template := o.Text("filePath"); template != "" {
		expanded, err := names.Path(template, filepath.Ext(d.name()))
		if d.Path = meetingfile.Key(expanded); err != nil {
			return d, fmt.Errorf("%w: filePath %w", component.ErrFilePath, err)
		}
	}
	if template := o.Text("imagePrefix"); template != "" {
		expanded, err := names.Prefix(template)
		if d.ImagePrefix = meetingfile.Key(expanded + "_"); err != nil {
			return d, fmt.Errorf("%w: imagePrefix %w", component.ErrFilePath, err)
		}
	}
	return d, nil
}

func usesOpus(o component.Options) bool {
	return o.Text("audioCodec") == "opus" || isOgg(o)
}

func isOgg(o component.Options) bool { return o.Is("audioOnly") && o.Text("container") != "mp4" }

// name is that of the file in its part's directory.
func (d order) name() string {
	if isOgg(d.Options) {
		return meetingStem + ".ogg"
	}
	if d.WebM {
		return webmName
	}
	return meetingStem + ".mp4"
}

// asWebM changes an order whose parts have turned out to need that container. The result is never stored.
func asWebM(text string) string {
	d := readOrder(text)
	if d.WebM = true; d.Path != "" {
		d.Path = strings.TrimSuffix(d.Path, ".mp4") + ".webm"
	}
	changed, _ := json.Marshal(d) // it has come from JSON
	return string(changed)
}

// newCopy makes the file of a track that is not transcoded. It takes the place of the composed file,
// so that its parts are joined and delivered in the same way.
func newCopy(r *recording) *mediaFile {
	f := newMediaFile(r, composedStem, mediafile.Options{AlwaysMP4: true, Clock: r.clockAt})
	f.unlisted = true
	f.began = func(at int64) { r.sequence.progress.report(component.Progress{Stage: component.Active, Began: at}) }
	return f
}

// prepareMeeting precedes the first part of a run.
func (q *sequence) prepareMeeting() (err error) {
	if !q.options.Is("meetingFile") {
		return nil
	}
	if q.state.Began.IsZero() {
		q.state.Began = time.Now()
	}
	q.progress.report(component.Progress{Stage: component.Starting})
	q.seat.WatchProblem(func(component.ProblemState) { q.progress.report(component.Progress{}) })
	q.order, err = newOrder(q.options, q.seat.Room(), q.kind.Prefix, q.state.Began)
	return err
}

// expectJoin precedes each part, and says which of its files are uploaded.
func (q *sequence) expectJoin() (s store.Selection) {
	if !q.options.Is("meetingFile") {
		return s
	}
	text, _ := json.Marshal(q.order) // the options have come from JSON
	q.mu.Lock()
	defer q.mu.Unlock()
	q.kind.Ledger.Expect(q.seat.Room(), q.seat.ID(), q.state.Parts, string(text), q.order.keyIDs(q.kind.Uploads)...)
	if s.Except = composedName; q.order.ImagePrefix != "" {
		s.Rename, s.To = stillStem+"_", q.order.ImagePrefix
	}
	return s
}

// mark passes an audio track through a gate without writing it. The boundary between two parts is
// then found by RTP timestamps, and does not depend on the clocks of their nodes.
func (r *recording) mark(ctx context.Context, t *sfu.Track) *sfu.Tap {
	if t.Kind() != sfu.Audio {
		return nil
	}
	in, g := r.seat.Open(t, timeline.Recorded), r.boundary.newGate(t)
	if !r.start(ctx, "mark", func() error {
		defer in.Close()
		return g.copy(ctx, in, func(component.Frame) error { return nil })
	}) {
		in.Close()
	}
	return in.Tap()
}
