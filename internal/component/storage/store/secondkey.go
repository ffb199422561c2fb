package store

import (
	"context"
	"io"
	"path"
	"strings"
)

// A policy may allow new objects and refuse replacements. A preliminary meeting file then blocks the key
// of the whole one, so that file gets a second key.

// secondKey has the time of the journal, so it is the same after a restart, and no earlier upload has used it.
func (x *transfer) secondKey() string {
	e := x.upload.entry
	first, _ := e.Selection.key(e.Prefix, e.Selection.Only)
	extension := path.Ext(first)
	return strings.TrimSuffix(first, extension) + e.Began.UTC().Format("_20060102150405") + extension
}

// mayUseSecondKey reports whether the upload is one file that does not go to that key yet.
func (x *transfer) mayUseSecondKey() bool { return x.upload.entry.Selection.Only != "" && !x.Second }

// sendToSecondKey follows the refusal of a key. The file stays with its first key unless the store takes
// data under the second, because a store that refuses everything may be corrected.
func (x *transfer) sendToSecondKey(ctx context.Context, key string, refusal error) error {
	f, found := x.files[x.Sent], unreadable
	err := withContent(f, func(data *io.SectionReader) (err error) {
		found, err = x.bucket.compare(ctx, key, data)
		return err
	})
	switch {
	case err != nil, found == absent:
		return refusal
	case found == identical:
		x.bucket.abort(ctx, key, &x.Parts)
		return nil
	}
	first := x.progress
	x.progress, x.mostParts = progress{Second: true}, 0
	err = x.send(ctx, x.secondKey(), false, f)
	if err != nil && (refused(err) || len(x.Parts.ETags) == 0) {
		x.bucket.abort(ctx, x.secondKey(), &x.Parts)
		x.progress, x.mostParts = first, len(first.Parts.ETags)
		x.save()
		if refused(err) {
			return refusal
		}
		return err
	}
	x.upload.log().Warn("The store refuses to replace an object, so the file gets another key", "refused", key, "key", x.secondKey(), "reason", refusal)
	x.bucket.abort(ctx, key, &first.Parts)
	return err
}
