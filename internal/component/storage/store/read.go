package store

import (
	"context"
	"fmt"
	"io"
	"path"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/fjord-media/fjord/internal/base/run"
)

// listTimeout is below the time for which the call page waits.
const listTimeout = 10 * time.Second

// locate opens the node's own bucket for an Outcome.Location, and returns the prefix of its objects.
func (u *Uploads) locate(location string) (b *bucket, prefix string, err error) {
	if t := u.options.Environment; t != nil {
		if prefix, ok := strings.CutPrefix(location, "s3://"+t.Bucket+"/"); ok {
			b, err = openBucket(*t)
			return b, prefix + "/", err
		}
	}
	return nil, "", fmt.Errorf("%s is not in the bucket of FJ_S3_BUCKET", location)
}

// ListUploaded returns the sizes of the files at an Outcome.Location, by their names.
func (u *Uploads) ListUploaded(ctx context.Context, location string) (map[string]int64, error) {
	b, prefix, err := u.locate(location)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	sizes := map[string]int64{}
	err = b.routed(ctx, func() error {
		for object := range b.core.Client.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: prefix, Recursive: true}) {
			if object.Err != nil {
				return object.Err
			}
			sizes[path.Base(object.Key)] = object.Size
		}
		return ctx.Err()
	})
	if err != nil {
		return nil, err
	}
	return sizes, nil
}

// OpenUploaded opens a file that ListUploaded has named. Reads end with ctx.
func (u *Uploads) OpenUploaded(ctx context.Context, location, name string) (_ io.ReadSeekCloser, modified time.Time, _ error) {
	b, prefix, err := u.locate(location)
	if err != nil {
		return nil, modified, err
	}
	ctx, cancel := context.WithCancel(ctx)
	file := &uploadedFile{cancel: cancel}
	defer file.deadline()()

	var info minio.ObjectInfo
	err = b.routed(ctx, func() (err error) {
		file.Object, err = b.core.Client.GetObject(ctx, b.name, prefix+name, minio.GetObjectOptions{})
		if err != nil {
			return err
		}
		info, err = file.Stat()
		if err != nil {
			_ = file.Object.Close()
		}
		return err
	})
	if err != nil {
		cancel()
		return nil, modified, err
	}
	return file, info.LastModified, nil
}

// uploadedFile is an object whose reads fail when the store stalls.
type uploadedFile struct {
	*minio.Object
	cancel func()
}

func (f *uploadedFile) deadline() (stop func() bool) {
	return run.Timer(stallTimeout, run.EndNode, f.cancel).Stop
}

func (f *uploadedFile) Read(p []byte) (int, error) {
	defer f.deadline()()
	return f.Object.Read(p)
}

func (f *uploadedFile) Close() error {
	defer f.cancel()
	return f.Object.Close()
}
