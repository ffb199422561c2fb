package store

import (
	"cmp"
	"context"
	"io"
	"path"
	"strings"
	"time"
)

// The format progress-1 has only flags. The names that they select are spelled out here, and must never change.

// restore continues from a progress of either format. LastKey stays empty if the file may be under one of two keys.
func (x *transfer) restore(stored storedProgress) {
	x.progress = stored.progress
	if stored.spareNames != (spareNames{}) {
		x.spareNames = stored.spareNames
		return
	}

	e := x.upload.entry
	if x.Second {
		x.LastKey = ""
	}
	if e.Kind == kindHLS {
		x.StreamPrefix = path.Join(e.Prefix, "stream_"+e.Began.UTC().Format("2006-01-02T15-04-05.000000Z"))
	}
}

// lastKeysOf are the key of releases 0.7.0 to 0.9.0, which has seconds, and that of 0.10.0, which has microseconds.
func lastKeysOf(e Entry) []string {
	extension := path.Ext(e.Selection.To)
	stem, began := strings.TrimSuffix(e.Selection.To, extension), e.Began.UTC()
	return []string{
		stem + began.Format("_20060102150405") + extension,
		stem + strings.Replace(began.Format("_20060102150405.000000"), ".", "", 1) + extension,
	}
}

// findLastKey completes a progress that restore has left without its key.
func (x *transfer) findLastKey(ctx context.Context) error {
	if !x.Second || x.LastKey != "" || len(x.files) == 0 {
		return nil
	}

	return withContent(x.files[0], func(data *io.SectionReader) error {
		key, at, err := x.searchKeys(ctx, data)
		if err != nil {
			return err
		}

		// Under a new key, the file replaces nothing, and its location is certain.
		x.LastKey = cmp.Or(key, SecondKey(x.upload.entry.Selection.To, time.Now()))
		x.progress = at
		x.save()
		return nil
	})
}

// searchKeys returns the key that has the file or its unfinished upload, and how far that is. The key is "" if none has.
func (x *transfer) searchKeys(ctx context.Context, data *io.SectionReader) (key string, at progress, _ error) {
	keys := lastKeysOf(x.upload.entry)
	at = progress{Apart: x.Apart, Second: true}
	isBlind := false
	for _, key := range keys {
		found, err := x.bucket.compare(ctx, key, data)
		if err != nil || found == identical {
			at.Sent = 1
			return key, at, err
		}
		isBlind = isBlind || found == unreadable

		if x.Parts.ID == "" {
			continue
		}
		continues, err := x.bucket.continues(ctx, key, data, &x.Parts)
		if err != nil || continues {
			at.Parts = x.Parts
			return key, at, err
		}
	}
	if !isBlind || x.Sent == 0 {
		return "", at, nil
	}

	// A store that allows no reads still shows an object by failing a conditional write. If there is none, that creates it.
	var parts multipart
	_, err := x.bucket.put(ctx, keys[0], data, Condition{Absent: true}, &parts, func() {})
	if err == nil {
		at.Sent = 1
		return keys[0], at, nil
	}

	x.bucket.abort(ctx, keys[0], &parts)
	switch {
	case exists(err):
		at.Sent = 1
		return keys[0], at, nil
	case Refused(err): // a policy may refuse a replacement before it checks the condition
		return "", at, nil
	}
	return "", at, err
}
