package store

import (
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

// Origin is the recording of a file. Its times are in Unix milliseconds.
type Origin struct {
	Writer string `json:"writer"` // the component's id
	Ended  int64  `json:"ended"`
	// ReplacesUntil lets a file that has an alternative key replace its writer's object, one without
	// an origin, and one whose recording had ended by then; 0: it replaces none.
	ReplacesUntil int64 `json:"replacesUntil,omitempty"`
}

// metadata is what an object keeps of its origin.
func (o Origin) metadata() map[string]string {
	if o.Writer == "" {
		return nil
	}
	return map[string]string{originField: fmt.Sprint(o.Ended, " ", o.Writer)}
}

// condition is that of a file with an alternative key. It is Absent if the file must spare the key's object.
func (o Origin) condition(ctx context.Context, b objectStore, key string) (Condition, error) {
	if o.ReplacesUntil == 0 {
		return Condition{Absent: true}, nil
	}

	text, version, err := b.origin(ctx, key)
	switch response := responseOf(err); {
	case response.Code == codeNoToken:
		return Condition{}, err
	case response.StatusCode == http.StatusNotFound:
		return Condition{Absent: true}, nil
	case refused(err), response.StatusCode == http.StatusNotImplemented:
		return Condition{Absent: time.Since(time.UnixMilli(o.Ended)) > lateAfter}, nil
	case err != nil:
		return Condition{}, err
	}

	var found Origin
	_, _ = fmt.Sscan(text, &found.Ended, &found.Writer) // other programs leave none
	if found.Writer != o.Writer && found.Ended > o.ReplacesUntil {
		return Condition{Absent: true}, nil
	}
	return Condition{Version: version}, nil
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
