package store

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"io"
	"net/http"
	"path"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/base/s3config"
)

const (
	minPartSize = 5 << 20 // S3's lower limit
	maxParts    = 1000    // keeps the progress file small; larger files get larger parts
	// stallTimeout is how long a request may move no data. It doubles after each stall, up to
	// maxStallTimeout: on a slow link the socket's send buffer alone can take longer to drain.
	stallTimeout    = 30 * time.Second
	maxStallTimeout = 4 * time.Minute
)

var errStalled = errors.New("the store stopped responding")

// objectStore is a bucket of any kind of store, as an upload uses it. See the methods of bucket.
type objectStore interface {
	probe(ctx context.Context, key string) error
	compare(ctx context.Context, key string, file *io.SectionReader) (presence, error)
	get(ctx context.Context, key string) (data []byte, version string, err error)
	origin(ctx context.Context, key string) (text, version string, err error)
	put(ctx context.Context, key string, file *io.SectionReader, c Condition, parts *multipart, changed func()) (version string, err error)
	abort(ctx context.Context, key string, parts *multipart)
	continues(ctx context.Context, key string, file *io.SectionReader, parts *multipart) (bool, error)
}

// openStore opens a bucket whose new objects get headers. Google has only their Origin.
func openStore(t Target, headers Headers) (objectStore, error) {
	if t.Google != nil {
		return openGoogleBucket(t, headers.Origin)
	}

	b, err := openBucket(t)
	if err != nil {
		return nil, err
	}
	b.headers = headers
	return b, nil
}

// bucket makes the requests of one upload to S3. It repeats one only on another route.
type bucket struct {
	connection
	name  string
	stall time.Duration
	// unconditional is set once the store has said that it does not implement If-None-Match.
	unconditional bool
	// unversioned is set once the store has taken a write that it had refused with If-Match.
	unversioned bool
	// bareETags is set once the store has taken an ETag without quotes that it had rejected with them, as Ceph does.
	bareETags bool
	// unsignedBody is set for a basePathTransport. Content-MD5 still protects the body.
	unsignedBody bool
	headers      Headers // of the objects that it writes
}

func openBucket(t Target) (*bucket, error) {
	address := s3config.Address{Host: "s3." + t.Region + ".amazonaws.com", Secure: true}
	if t.Endpoint != "" {
		var err error
		if address, err = s3config.Endpoint(t.Endpoint, t.Bucket); err != nil {
			return nil, fmt.Errorf("the endpoint %w", err)
		}
	}
	c, err := connect(t, address)
	if err != nil {
		return nil, err
	}
	return &bucket{connection: *c, name: t.Bucket, stall: stallTimeout, unsignedBody: address.Path != ""}, nil
}

// responseOf is the store's error response within err. Its status is 0 if there was none.
func responseOf(err error) (response minio.ErrorResponse) {
	errors.As(err, &response)
	return response
}

// Refused reports whether the store rejected a request for a reason that time alone does not fix.
func Refused(err error) bool {
	response := responseOf(err)
	switch response.Code {
	case "RequestTimeout", "IncompleteBody", "BadDigest", "SlowDown", "NoSuchUpload", "InvalidPart":
		return false
	}
	switch response.StatusCode {
	case http.StatusMovedPermanently, http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed:
		return true
	}
	return false
}

// exists reports whether a conditional write failed because its key is taken.
func exists(err error) bool { return responseOf(err).StatusCode == http.StatusPreconditionFailed }

func (b *bucket) request(ctx context.Context, do func(ctx context.Context, watch func(io.Reader) io.Reader) error) error {
	return b.routed(ctx, func() error { return cancelStalled(ctx, &b.stall, do) })
}

// cancelStalled runs do, and cancels it when no reader that watch has wrapped moves for the limit, which it then doubles.
func cancelStalled(ctx context.Context, limit *time.Duration, do func(ctx context.Context, watch func(io.Reader) io.Reader) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := *limit
	timer := run.Timer(stall, run.EndNode, func() { cancel(errStalled) })
	defer timer.Stop()
	var used usedConnection
	err := do(used.trace(ctx), func(r io.Reader) io.Reader {
		return watchedReader{r, func() { timer.Reset(stall) }}
	})
	if err != nil && errors.Is(context.Cause(ctx), errStalled) {
		used.abandon()
		*limit = min(2*stall, maxStallTimeout)
		return fmt.Errorf("%w for %s", errStalled, stall)
	}
	if response := responseOf(err); response.Code != response.Message && response.Code != "" {
		return fmt.Errorf("%s: %w", response.Code, err)
	}
	return err
}

type watchedReader struct {
	io.Reader
	moved func()
}

func (r watchedReader) Read(p []byte) (int, error) {
	r.moved()
	return r.Reader.Read(p)
}

// probe reads an object, to learn whether the store accepts the credentials and has the bucket.
func (b *bucket) probe(ctx context.Context, key string) error {
	return b.routed(ctx, func() error {
		body, _, _, err := b.core.GetObject(ctx, b.name, key, minio.GetObjectOptions{})
		if err == nil {
			return body.Close()
		}
		if responseOf(err).Code == "AccessDenied" { // normal under a write-only policy, so no other route is tried
			return nil
		}
		return err
	})
}

// presence is what a bucket has under a key, compared with a local file.
type presence int

const (
	unreadable presence = iota // the policy forbids reading
	absent
	identical
	different
)

// compare reads an object to compare it with a file. ETags cannot replace this: they are no
// checksums of multipart or encrypted objects. A nil file differs from every object.
func (b *bucket) compare(ctx context.Context, key string, file *io.SectionReader) (found presence, err error) {
	err = b.request(ctx, func(ctx context.Context, watch func(io.Reader) io.Reader) error {
		info, err := b.core.StatObject(ctx, b.name, key, minio.StatObjectOptions{})
		if found = different; err != nil || file == nil || info.Size != file.Size() {
			return err
		}
		body, _, _, err := b.core.GetObject(ctx, b.name, key, minio.GetObjectOptions{})
		if err != nil {
			return err
		}
		defer body.Close()
		there, err := sum(sha256.New(), watch(io.LimitReader(body, file.Size()+1)))
		if err != nil {
			return err
		}
		here, err := sum(sha256.New(), watch(section(file, 0, file.Size())))
		if bytes.Equal(here, there) {
			found = identical
		}
		return err
	})
	switch status := responseOf(err).StatusCode; {
	case status == http.StatusNotFound:
		return absent, nil
	case Refused(err), status == http.StatusNotImplemented:
		return unreadable, nil
	}
	return found, err
}

func sum(h hash.Hash, r io.Reader) ([]byte, error) {
	_, err := io.Copy(h, r)
	return h.Sum(nil), err
}

func section(file *io.SectionReader, offset, size int64) *io.SectionReader {
	return io.NewSectionReader(file, offset, min(size, file.Size()-offset))
}

// contentMD5 lets the store check what it received, which makes its 200 the confirmation.
func contentMD5(data *io.SectionReader) (string, error) {
	digest, err := sum(md5.New(), section(data, 0, data.Size()))
	return base64.StdEncoding.EncodeToString(digest), err
}

// multipart is the state of a multipart upload that has not been completed.
type multipart struct {
	ID    string   `json:"id,omitempty"`
	ETags []string `json:"etags,omitempty"`
}

func (b *bucket) get(ctx context.Context, key string) (data []byte, version string, err error) {
	err = b.request(ctx, func(ctx context.Context, watch func(io.Reader) io.Reader) error {
		body, info, _, err := b.core.GetObject(ctx, b.name, key, minio.GetObjectOptions{})
		if err != nil {
			return err
		}
		defer body.Close()

		version = info.ETag
		data, err = io.ReadAll(watch(io.LimitReader(body, maxFetched)))
		return err
	})
	return data, version, err
}

// put stores a file. For a condition that does not hold, see exists. A large file continues from parts,
// and changed is called after each change of parts.
func (b *bucket) put(ctx context.Context, key string, file *io.SectionReader, c Condition, parts *multipart, changed func()) (string, error) {
	c.Absent = c.Absent && !b.unconditional
	if b.unversioned {
		c.Version = ""
	}
	version, err := b.putOnce(ctx, key, file, c, parts, changed)

	response := responseOf(err)
	isUnknown := response.StatusCode == http.StatusNotImplemented || response.Code == "NotImplemented"
	switch {
	case c.Absent && isUnknown:
		b.unconditional = true
	case c.Version != "" && exists(err) && !b.bareETags: // a real conflict fails in both forms
		b.bareETags = true
		version, err = b.putOnce(ctx, key, file, c, parts, changed)
		b.bareETags = err == nil
		if Refused(err) { // the store takes only the usual form, so its first response holds
			err = response
		}
		return version, err
	case c.Version != "" && response.StatusCode == http.StatusNotFound: // the object was deleted
	case c.Version != "" && (isUnknown || Refused(err)): // Amazon requires s3:GetObject for If-Match
		version, err = b.putOnce(ctx, key, file, Condition{}, parts, changed)
		b.unversioned = err == nil
		return version, err
	default:
		return version, err
	}
	return b.putOnce(ctx, key, file, Condition{}, parts, changed)
}

func (b *bucket) putOnce(ctx context.Context, key string, file *io.SectionReader, c Condition, parts *multipart, changed func()) (string, error) {
	options, err := b.headers.options()
	if err != nil {
		return "", err
	}
	options.ContentType, options.CacheControl, options.DisableContentSha256 = contentType(key), cacheControl(key), b.unsignedBody
	if file.Size() > minPartSize {
		if err := b.putParts(ctx, key, file, options, parts, changed); err != nil {
			return "", uploadFailure(parts, err)
		}
		options = minio.PutObjectOptions{ContentType: options.ContentType} // only the first request may have metadata
	}

	if c.Absent {
		options.SetMatchETagExcept("*")
	} else if c.Version != "" {
		options.SetMatchETag(c.Version)
	}
	if match := options.Header()["If-Match"]; b.bareETags && match != nil {
		match[0] = c.Version // minio-go always adds quotes, but shares this slice with its request
	}

	var stored minio.UploadInfo
	err = b.request(ctx, func(ctx context.Context, watch func(io.Reader) io.Reader) (err error) {
		if file.Size() > minPartSize {
			list := make([]minio.CompletePart, len(parts.ETags))
			for i, tag := range parts.ETags {
				list[i] = minio.CompletePart{PartNumber: i + 1, ETag: tag}
			}
			stored, err = b.core.CompleteMultipartUpload(ctx, b.name, key, parts.ID, list, options)
			return err
		}
		digest, err := contentMD5(file)
		if err == nil {
			stored, err = b.core.PutObject(ctx, b.name, key, watch(section(file, 0, file.Size())), file.Size(), digest, "", options)
		}
		return err
	})
	return stored.ETag, uploadFailure(parts, err)
}

// notFoundError replaces the text of NoSuchKey, which minio-go makes of any 404 without an S3 error in its body.
type notFoundError struct{ cause error }

func (notFoundError) Error() string {
	return "the store responded with 404 to an upload: check the endpoint's path and the bucket"
}

func (e notFoundError) Unwrap() error { return e.cause }

// uploadFailure explains a plain 404, and starts a multipart upload again when the store no longer has its parts.
func uploadFailure(parts *multipart, err error) error {
	switch responseOf(err).Code {
	case "NoSuchUpload", "InvalidPart":
		*parts = multipart{}
	case "NoSuchKey":
		return notFoundError{err}
	}
	return err
}

// putParts sends the parts of a file that the store does not have yet.
func (b *bucket) putParts(ctx context.Context, key string, file *io.SectionReader, options minio.PutObjectOptions, parts *multipart, changed func()) error {
	for int64(len(parts.ETags))*partSize(file) < file.Size() {
		err := b.request(ctx, func(ctx context.Context, watch func(io.Reader) io.Reader) (err error) {
			if parts.ID == "" {
				parts.ID, err = b.core.NewMultipartUpload(ctx, b.name, key, options)
				return err
			}
			return b.putPart(ctx, watch, key, file, parts, len(parts.ETags))
		})
		if err != nil {
			return err
		}
		changed()
	}
	return nil
}

func partSize(file *io.SectionReader) int64 {
	return max(minPartSize, (file.Size()+maxParts-1)/maxParts)
}

// putPart sends the next part, or the last one again.
func (b *bucket) putPart(ctx context.Context, watch func(io.Reader) io.Reader, key string, file *io.SectionReader, parts *multipart, index int) error {
	data := section(file, int64(index)*partSize(file), partSize(file))
	digest, err := contentMD5(data)
	if err != nil {
		return err
	}

	options := minio.PutObjectPartOptions{Md5Base64: digest, DisableContentSha256: b.unsignedBody}
	part, err := b.core.PutObjectPart(ctx, b.name, key, parts.ID, index+1, watch(data), data.Size(), options)
	if err == nil {
		parts.ETags = append(parts.ETags[:index], part.ETag)
	}
	return err
}

// continues reports whether a multipart upload is one of a key. It repeats a part, which a write-only policy allows.
func (b *bucket) continues(ctx context.Context, key string, file *io.SectionReader, parts *multipart) (bool, error) {
	err := b.request(ctx, func(ctx context.Context, watch func(io.Reader) io.Reader) error {
		return b.putPart(ctx, watch, key, file, parts, max(0, len(parts.ETags)-1))
	})
	if responseOf(err).Code == "NoSuchUpload" {
		return false, nil
	}
	return err == nil, err
}

// abort frees the parts of a multipart upload that is not needed. A write-only policy forbids
// this, and then the bucket's lifecycle rule has to do it.
func (b *bucket) abort(ctx context.Context, key string, parts *multipart) {
	if parts.ID != "" {
		_ = b.request(ctx, func(ctx context.Context, _ func(io.Reader) io.Reader) error {
			return b.core.AbortMultipartUpload(ctx, b.name, key, parts.ID)
		})
	}
	*parts = multipart{}
}

func contentType(key string) string {
	switch path.Ext(key) {
	case ".m3u8":
		return "application/vnd.apple.mpegurl"
	case ".mp4", ".m4s":
		return "video/mp4"
	case ".ts":
		return "video/mp2t"
	case ".webm":
		return "video/webm"
	case ".ogg":
		return "audio/ogg"
	case ".jpeg":
		return "image/jpeg"
	case ".json":
		return "application/json"
	}
	return "application/octet-stream"
}

// cacheControl keeps browsers and CDNs from serving a playlist that has been replaced.
func cacheControl(key string) string {
	if path.Ext(key) == ".m3u8" {
		return "no-cache"
	}
	return ""
}
