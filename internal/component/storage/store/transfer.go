package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/durable"
)

// progress is how far a transfer is. Without it, the transfer compares or sends files again. It is durable all the
// same: a stream that may not read its bucket would take its own objects for another's, and move to a second prefix.
// A lost response can still send such a first stream to the second prefix.
type progress struct {
	// Apart says that an earlier stream has the entry's prefix, or that the files go to Name.Second.
	Apart bool      `json:"apart,omitempty"`
	Sent  int       `json:"sent"` // number of files, in the order of Upload.files
	Parts multipart `json:"parts,omitzero"`
	// Second says that the file goes to Name.last.
	Second bool `json:"second,omitempty"`
}

// spareNames are those that the flags of a progress select. They are stored with it, in the format progress-2, so that
// a release which makes other names still finds the objects.
type spareNames struct {
	LastKey      string `json:"lastKey,omitempty"`      // Name.last
	StreamPrefix string `json:"streamPrefix,omitempty"` // of a stream that is Apart
}

// storedProgress is the file beside a journal.
type storedProgress struct {
	progress
	spareNames
}

func newSpareNames(e Entry) (names spareNames) {
	if e.Selection.Only != "" {
		names.LastKey = SecondKey(e.Selection.To, e.Began)
	}
	if e.Kind == kindHLS {
		names.StreamPrefix = path.Join(e.Prefix, "stream_"+e.Began.UTC().Format("2006-01-02T15-04-05.000000Z"))
	}
	return names
}

// transfer copies the files of one recording to a bucket, over as many attempts as it takes.
//
// It never replaces an object that is not its own. All streams of a room ID share one prefix,
// so a stream first claims the prefix by creating its media playlist. If another stream has
// the prefix, this one moves to a prefix of its own.
type transfer struct {
	upload *Upload
	bucket objectStore
	target Target
	files  []file
	progress
	spareNames
	// repeated says that the next file may be in the bucket from an attempt whose response was lost.
	repeated bool
	// writeOnly is set for the rest of an attempt once the store refuses a read.
	writeOnly bool
	mostParts int // of the next file that have ever arrived
}

var errTaken = errors.New("the bucket has another object under this key")

func newTransfer(up *Upload, t Target) (*transfer, error) {
	b, err := openStore(t, up.entry.Headers)
	if err != nil {
		return nil, err
	}
	x := &transfer{upload: up, bucket: b, target: t}
	if x.files, err = up.files(); err != nil {
		return nil, err
	}

	x.spareNames = newSpareNames(up.entry)
	var stored storedProgress
	text, err := os.ReadFile(up.journal + progressSuffix)
	x.repeated = err == nil
	isRead := x.repeated && json.Unmarshal(text, &stored) == nil
	if isRead && stored.Sent >= 0 && stored.Sent <= len(x.files) {
		x.restore(stored)
	}
	return x, nil
}

// save ignores errors: a full disk must not stop the upload that frees it.
func (x *transfer) save() {
	text, _ := json.Marshal(storedProgress{x.progress, x.spareNames})
	_ = durable.WriteFile(x.upload.journal+progressSuffix, text, 0o600)
}

func (x *transfer) prefix() string {
	if x.Apart && x.StreamPrefix != "" {
		return x.StreamPrefix
	}
	return x.upload.entry.Prefix
}

// shared reports whether another recording may have written below the prefix.
func (x *transfer) shared() bool { return x.upload.entry.Kind == kindHLS && !x.Apart }

// nameOf reports false for a file that goes below the prefix. It is called before each attempt, because a rival
// may begin while the store is down.
func (x *transfer) nameOf(file string) (n Name, isChosen bool) {
	e := x.upload.entry
	rest, isChosen := strings.CutPrefix(file, e.Selection.Rename)
	if !isChosen || e.Selection.Rename == "" {
		return n, false
	}

	n = Name{Key: e.Selection.To + rest, Origin: e.Headers.Origin, last: x.LastKey}
	if e.Alternative != "" {
		n.Second = e.Alternative + rest
	}
	if x.upload.uploads.options.Contested(e.Component, keyID(x.target.bucketID(), e.Selection.To)) {
		n.Origin.IfUnreadable = Avoid
	}
	return n, true
}

// key is the present one of a file.
func (x *transfer) key(file string) string {
	if n, isChosen := x.nameOf(file); isChosen {
		return n.keyAt(x.progress)
	}
	return path.Join(x.prefix(), file)
}

// attempt sends what is left, up to the first request that fails.
func (x *transfer) attempt(ctx context.Context) error {
	if err := x.findLastKey(ctx); err != nil {
		return fmt.Errorf("look for the upload of %s: %w", x.upload.entry.Selection.To, err)
	}

	x.writeOnly = false
	for x.Sent < len(x.files) {
		f := x.files[x.Sent]
		err := withContent(f, func(data *io.SectionReader) error {
			if n, isChosen := x.nameOf(f.name); isChosen {
				return n.put(ctx, x.bucket, data, &x.progress, x.noteParts)
			}
			return x.create(ctx, f, data)
		})

		switch {
		case errors.Is(err, errTaken) && x.shared():
			x.bucket.abort(ctx, x.key(f.name), &x.Parts)
			x.progress = progress{Apart: true}
		case err != nil:
			x.repeated = true
			x.renewLastKey(err)
			return fmt.Errorf("upload %s: %w", x.key(f.name), err)
		default:
			x.Sent++
			x.upload.progressed()
			x.Parts = multipart{}
		}
		x.repeated, x.mostParts = false, 0
		x.save()
	}
	return nil
}

// renewLastKey follows a failed attempt. A store that allows neither reads nor replacements may refuse the last key
// because the file is there, and nothing tells that from a store that refuses everything. A new key leaves a duplicate at worst.
func (x *transfer) renewLastKey(failure error) {
	hasBegun := x.Second && len(x.Parts.ETags) > 0
	if x.LastKey == "" || !Refused(failure) || hasBegun {
		return
	}

	if x.Second {
		x.Parts = multipart{}
	}
	x.LastKey = SecondKey(x.upload.entry.Selection.To, time.Now())
	x.save()
}

func (x *transfer) noteParts() {
	if len(x.Parts.ETags) > x.mostParts { // repeating a part is not progress
		x.mostParts = len(x.Parts.ETags)
		x.upload.progressed()
	}
	x.save()
}

func withContent(f file, use func(*io.SectionReader) error) error {
	source, err := os.Open(f.path)
	if err != nil {
		return err
	}
	defer source.Close()
	info, err := source.Stat()
	if err != nil {
		return err
	}
	return use(io.NewSectionReader(source, 0, info.Size()))
}

// create stores a file below the prefix, where it replaces no object.
func (x *transfer) create(ctx context.Context, f file, data *io.SectionReader) error {
	key, claim := x.key(f.name), x.shared() && x.Sent == 0

	// Reading first protects earlier objects in a store that ignores If-None-Match.
	if !x.writeOnly {
		found, err := x.bucket.compare(ctx, key, data)
		if err == nil && found == absent && claim { // other servers name the media playlist differently
			found, err = x.bucket.compare(ctx, path.Join(x.prefix(), indexName), nil)
		}
		switch x.writeOnly = found == unreadable; {
		case err != nil:
			return err
		case found == identical:
			x.bucket.abort(ctx, key, &x.Parts)
			return nil
		case found == different:
			return errTaken
		}
	}

	if _, err := x.bucket.put(ctx, key, data, Condition{Absent: true}, &x.Parts, x.noteParts); !exists(err) {
		return err
	}
	found, err := x.bucket.compare(ctx, key, data)
	switch {
	case err != nil:
		return err
	case found == different, found != identical && claim:
		// An unreadable claim may be this stream's own. Assuming so could lose the stream.
		return errTaken
	case found == identical, !x.shared(), x.repeated:
		x.bucket.abort(ctx, key, &x.Parts)
		return nil
	case x.upload.entry.Migrated && f.name != indexName:
		// Version 1 sent media before playlists. The claim has shown that no playlist refers
		// to this object, and the uploader of version 1 kept its files in that case.
		_, err := x.bucket.put(ctx, key, data, Condition{}, &x.Parts, x.noteParts)
		return err
	}
	return errTaken
}
