package recording

import (
	"cmp"
	"context"
	"encoding/json"
	"path/filepath"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/mediafile"
	"github.com/fjord-media/fjord/internal/component/media/meetingfile"
	"github.com/fjord-media/fjord/internal/component/media/timeline"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/sfu"
)

const (
	// ComposedName is the file that a part leaves on its disk for the meeting file.
	ComposedName = composedStem + ".mp4"
	meetingStem  = "meeting"
	webmName     = meetingStem + ".webm"
	stillStem    = "image"
)

// order says which meeting file a recording has, and where that goes. It is part of the format parts-2.
type order struct {
	Options     Options `json:"options"`
	Prefix      string  `json:"prefix,omitempty"`      // of the parts in the bucket
	Path        string  `json:"path,omitempty"`        // the key of the file; "": beside the last part's files
	ImagePrefix string  `json:"imagePrefix,omitempty"` // likewise
	WebM        bool    `json:"webm,omitempty"`        // see asWebM
}

// prefixOf precedes the room's id in the keys of its parts.
func (k Kind) prefixOf(o Options, room string) string {
	return k.Uploads.Key(room, o.Credentials, cmp.Or(o.PathPrefix, k.Prefix))
}

// newOrder expands the paths.
func (k Kind) newOrder(o Options, room string, began time.Time) (order, error) {
	d := order{Options: o, Prefix: k.prefixOf(o, room)}
	names := meetingfile.Names{RoomName: room, RoomID: room, Time: began}
	if template := o.FilePath; template != "" {
		expanded, err := names.Path(template, filepath.Ext(d.name()))
		if d.Path = k.Uploads.Key(room, o.Credentials, meetingfile.Key(expanded)); err != nil {
			return d, reason.Errorf(component.ErrFilePath, "filePath %w", err)
		}
	}
	if template := o.ImagePrefix; template != "" {
		expanded, err := names.Prefix(template)
		if d.ImagePrefix = k.Uploads.Key(room, o.Credentials, meetingfile.Key(expanded+"_")); err != nil {
			return d, reason.Errorf(component.ErrFilePath, "imagePrefix %w", err)
		}
	}
	return d, nil
}

// laterOrder is newOrder for a meeting that is not the component's first. Its files replace nothing. A fixed name
// gets the time at once, because the first meeting's file may still be waiting for its upload.
func (k Kind) laterOrder(o Options, room string, began time.Time) (order, error) {
	d, err := k.newOrder(o, room, began)
	other, _ := k.newOrder(o, room, time.Time{})

	if d.ImagePrefix != "" {
		d.ImagePrefix += store.Stamp(began) + "_"
	}
	if d.Path != "" && d.Path == other.Path {
		d.Path = store.SecondKey(d.Path, began)
	} else {
		d.Options.KeepExisting = true
	}
	return d, err
}

// name is that of the file in its part's directory.
func (d order) name() string {
	if d.Options.isOgg() {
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
	if !q.options.MeetingFile {
		return nil
	}
	if q.state.Began.IsZero() {
		q.state.Began = time.Now()
	}
	q.seat.WatchProblem(func(component.ProblemState) { q.progress.report(component.Progress{}) })
	if q.isLater() {
		q.order, err = q.kind.laterOrder(q.options, q.seat.Room(), q.seat.Output.Began)
	} else {
		q.order, err = q.kind.newOrder(q.options, q.seat.Room(), q.state.Began)
	}
	return err
}

// expectJoin precedes each part, and says which of its files are uploaded.
func (q *sequence) expectJoin() (s store.Selection) {
	if !q.options.MeetingFile {
		return s
	}
	text, _ := json.Marshal(q.order) // the options have come from JSON
	q.kind.Ledger.Expect(q.seat.Room(), q.seat.Output.ID, q.snapshot().Parts, string(text), q.order.keyIDs(q.kind.Uploads)...)
	if s.Except = ComposedName; q.order.ImagePrefix != "" {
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
		return g.copy(ctx, in, func() bool { return true }, func(component.Frame) error { return nil })
	}) {
		in.Close()
	}
	return in.Tap()
}
