package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// Name is where a file or an image goes whose key a request has chosen.
type Name struct {
	Key string
	// Second takes its place if Origin spares the object there, or if the store refuses to replace that. No other
	// recording has this key. "": the file replaces any object.
	Second string
	Origin Origin

	last string // is for a store that refuses to replace the others, and no other upload has it; may be ""
}

// Stamp is the time in a second name. It has microseconds, because many rooms may start to record in one second.
func Stamp(at time.Time) string {
	return fmt.Sprintf("%s%06d", at.UTC().Format("20060102150405"), at.Nanosecond()/1e3)
}

// SecondKey adds a Stamp before the extension.
func SecondKey(key string, at time.Time) string {
	extension := path.Ext(key)
	return strings.TrimSuffix(key, extension) + "_" + Stamp(at) + extension
}

// keyAt is the key that an upload has reached.
func (n Name) keyAt(at progress) string {
	switch {
	case at.Second:
		return n.last
	case at.Apart:
		return n.Second
	}
	return n.Key
}

// put stores a file under the first key from at that it may have. It calls changed after each change of at,
// and before it tries another key.
func (n Name) put(ctx context.Context, b objectStore, data *io.SectionReader, at *progress, changed func()) error {
	key := n.keyAt(*at)
	failure := n.try(ctx, b, data, at, changed)
	next := progress{Sent: at.Sent, Apart: n.Second != "", Second: at.Apart || n.Second == ""}
	if !errors.Is(failure, errTaken) && !Refused(failure) {
		return failure
	}

	if Refused(failure) { // a policy may allow new objects, and refuse replacements
		switch found, err := b.compare(ctx, key, data); {
		case err != nil, found == absent:
			return failure
		case found == identical: // the response to an earlier attempt may have been lost
			b.abort(ctx, key, &at.Parts)
			return nil
		}
	}
	if at.Second || n.keyAt(next) == "" {
		return failure
	}

	changed() // the next key is stored before it leaves the node
	first := *at
	*at = next
	err := n.put(ctx, b, data, at, changed)

	// A store that refuses everything may be corrected, so the file keeps its key until another has taken data.
	if Refused(failure) && err != nil && (Refused(err) || len(at.Parts.ETags) == 0) {
		b.abort(ctx, n.keyAt(*at), &at.Parts)
		*at = first
		if Refused(err) {
			err = failure
		}
	} else {
		b.abort(ctx, key, &first.Parts)
	}
	changed()
	return err
}

// try makes one attempt with the present key. errTaken says that the file must spare its object.
func (n Name) try(ctx context.Context, b objectStore, data *io.SectionReader, at *progress, changed func()) (err error) {
	var c Condition
	key, found := n.keyAt(*at), unreadable
	if n.Second != "" && key == n.Key {
		c, err = n.Origin.condition(ctx, b, key)
	}
	if err == nil && c.Absent { // a store may ignore the condition
		found, err = b.compare(ctx, key, data)
	}

	if err == nil && (found == absent || found == unreadable) {
		if _, err = b.put(ctx, key, data, c, &at.Parts, changed); !exists(err) {
			return err
		}
		found, err = b.compare(ctx, key, data) // the response to an earlier attempt may have been lost
	}

	switch {
	case err != nil:
		return err
	case found != identical:
		return errTaken
	}
	b.abort(ctx, key, &at.Parts)
	return nil
}

// Put stores a file while the node stops, and returns its key. It writes no journal and reports no Outcome, so a
// later start cannot replace a newer object with this file. Like Flush, it retries until the store refuses, or until
// it has made no progress for FlushIdle.
func Put(ctx context.Context, t Target, headers Headers, name string, to Name) (string, error) {
	headers.Origin = to.Origin
	b, err := openStore(t, headers)
	if err != nil {
		return to.Key, err
	}

	var at progress
	for progressed, parts := time.Now(), 0; ; {
		err := withContent(file{path: name}, func(data *io.SectionReader) error {
			return to.put(ctx, b, data, &at, func() {
				if len(at.Parts.ETags) > parts {
					progressed, parts = time.Now(), len(at.Parts.ETags)
				}
			})
		})
		isFinal := err == nil || Refused(err) || time.Since(progressed) >= FlushIdle
		if isFinal || !run.Sleep(ctx, firstBackoff) {
			return to.keyAt(at), err
		}
	}
}
