package store

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"
)

// Recordings of different rooms and nodes may have one key, and upload in any order. Each object therefore
// names its recording and that one's end, so that the next upload can tell whether the two have overlapped.

const (
	originField = "fjord-origin" // of an object's metadata
	// lateAfter is the age from which a file spares any object that the store does not let it examine.
	lateAfter = time.Minute
)

// Caution is what a file with an alternative key does if the store does not let it examine the first one.
// Without any, it replaces the object there, unless it is late or Origin.ReplacesUntil is 0.
type Caution string

// The values of Caution.
const (
	// Spare asks the store to keep the object, which one without conditional writes does not.
	Spare Caution = "spare"
	// Avoid takes the alternative key, so it is safe in any store.
	Avoid Caution = "avoid"
)

// Origin is the recording of a file. Its times are in Unix milliseconds.
type Origin struct {
	Writer string `json:"writer"` // the component's id
	Ended  int64  `json:"ended"`  // 0: Upload.Finish sets it
	// ReplacesUntil lets a file that has an alternative key replace its writer's object, one without
	// an origin, and one whose recording had ended by then; 0: it replaces none.
	ReplacesUntil int64 `json:"replacesUntil,omitempty"`
	// IfUnreadable is new in origin-2.
	IfUnreadable Caution `json:"ifUnreadable,omitempty"`
}

// metadata is what an object keeps of its origin.
func (o Origin) metadata() map[string]string {
	if o.Writer == "" {
		return nil
	}

	ended := cmp.Or(o.Ended, time.Now().UnixMilli()) // a crash has left it unknown
	return map[string]string{originField: fmt.Sprint(ended, " ", o.Writer)}
}

// Spares reports whether a file must leave the object of another recording, which has ended at a time.
func (o Origin) Spares(ended int64) bool { return o.ReplacesUntil == 0 || ended > o.ReplacesUntil }

// condition is that of a file with an alternative key. It is Absent if the file must spare the key's object.
// errTaken says that the file must not try the key.
func (o Origin) condition(ctx context.Context, b objectStore, key string) (Condition, error) {
	if o.ReplacesUntil == 0 && o.IfUnreadable != Avoid {
		return Condition{Absent: true}, nil
	}

	text, version, err := b.origin(ctx, key)
	switch response := responseOf(err); {
	case response.Code == codeNoToken:
		return Condition{}, err
	case response.StatusCode == http.StatusNotFound:
		return Condition{Absent: true}, nil
	case Refused(err), response.StatusCode == http.StatusNotImplemented:
		return o.blindCondition()
	case err != nil:
		return Condition{}, err
	}

	var found Origin
	_, _ = fmt.Sscan(text, &found.Ended, &found.Writer) // other programs leave none
	if o.ReplacesUntil == 0 || (found.Writer != o.Writer && o.Spares(found.Ended)) {
		return Condition{Absent: true}, nil
	}
	return Condition{Version: version}, nil
}

// blindCondition is condition for a key that cannot be examined.
func (o Origin) blindCondition() (Condition, error) {
	if o.IfUnreadable == Avoid {
		return Condition{}, errTaken
	}

	isLate := time.Since(time.UnixMilli(o.Ended)) > lateAfter
	return Condition{Absent: isLate || o.IfUnreadable == Spare}, nil
}

// origin returns an object's originField.
func (b *bucket) origin(ctx context.Context, key string) (text, version string, err error) {
	err = b.request(ctx, func(ctx context.Context, _ func(io.Reader) io.Reader) error {
		info, err := b.core.StatObject(ctx, b.name, key, minio.StatObjectOptions{})
		text, version = info.Metadata.Get(metadataPrefix+originField), info.ETag
		return err
	})
	return text, version, err
}

func (b *googleBucket) origin(ctx context.Context, key string) (text, version string, err error) {
	object, err := b.describe(ctx, key)
	return object.Metadata[originField], object.Generation, err
}
