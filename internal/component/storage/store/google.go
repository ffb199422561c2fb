package store

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/jwt"
)

const (
	googleStorageURL = "https://storage.googleapis.com"
	// statusIncomplete is the response of an upload session that still lacks bytes.
	statusIncomplete = http.StatusPermanentRedirect
)

// googleBucket makes the requests of one upload to Google Cloud Storage, with its JSON API. Its errors
// have S3's form and codes, so that one set of rules decides about retries.
type googleBucket struct {
	name     string
	url      string // of the store
	account  *jwt.Config
	token    *oauth2.Token // nil before the first request
	stall    time.Duration
	metadata map[string]string // of the objects that it writes
}

func openGoogleBucket(t Target, origin Origin) (objectStore, error) {
	account, err := t.Google.config()
	if err != nil {
		return nil, fmt.Errorf("gcp.credentials %w", err)
	}
	return &googleBucket{name: t.Bucket, url: cmp.Or(t.Google.urls.Storage, googleStorageURL), account: account, stall: stallTimeout, metadata: origin.metadata()}, nil
}

// googleObject is the metadata of an object. With MD5, the store checks what it has received.
type googleObject struct {
	Name         string            `json:"name"`
	MD5          string            `json:"md5Hash"`
	ContentType  string            `json:"contentType"`
	CacheControl string            `json:"cacheControl,omitempty"`
	Generation   string            `json:"generation,omitempty"`
	Metadata     map[string]string `json:"metadata,omitempty"`
}

// googleResponse has no error status.
type googleResponse struct {
	status int
	header http.Header
	body   []byte
}

// send makes one request. It follows no redirect, so the token goes only to the store.
func (b *googleBucket) send(ctx context.Context, method, path string, header http.Header, body io.Reader, size int64) (result googleResponse, err error) {
	err = cancelStalled(ctx, &b.stall, func(ctx context.Context, watch func(io.Reader) io.Reader) error {
		content := io.Reader(http.NoBody)
		if size > 0 {
			content = watch(body)
		}
		request, err := http.NewRequestWithContext(ctx, method, b.url+path, content)
		if err != nil {
			return err
		}
		request.Header, request.ContentLength = header, size
		if !b.token.Valid() {
			if b.token, err = fetchToken(ctx, b.account); err != nil {
				return err
			}
		}
		b.token.SetAuthHeader(request)

		response, err := http.DefaultTransport.RoundTrip(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		result = googleResponse{status: response.StatusCode, header: response.Header}
		if result.body, err = io.ReadAll(io.LimitReader(response.Body, maxFetched)); err != nil {
			return err
		}

		if result.status == http.StatusUnauthorized {
			b.token = nil
		}
		return result.failure()
	})
	return result, err
}

func (r googleResponse) failure() error {
	if r.status == http.StatusOK || r.status == http.StatusCreated || r.status == statusIncomplete {
		return nil
	}

	var body struct{ Error struct{ Message string } }
	_ = json.Unmarshal(r.body, &body) // a proxy may respond with other text
	message := cmp.Or(body.Error.Message, "the store responded with "+strconv.Itoa(r.status))
	failure := minio.ErrorResponse{StatusCode: r.status, Message: message}

	// Only the text tells a missing bucket from a missing object.
	if r.status == http.StatusNotFound && strings.HasPrefix(message, "The specified bucket does not exist") {
		failure.Code = "NoSuchBucket"
	}
	return failure
}

func (b *googleBucket) objectPath(key string) string {
	return "/storage/v1/b/" + b.name + "/o/" + url.PathEscape(key)
}

func (b *googleBucket) describe(ctx context.Context, key string) (object googleObject, err error) {
	response, err := b.send(ctx, http.MethodGet, b.objectPath(key), http.Header{}, nil, 0)
	if err != nil {
		return object, err
	}
	err = json.Unmarshal(response.body, &object)
	return object, err
}

func (b *googleBucket) probe(ctx context.Context, key string) error {
	_, err := b.describe(ctx, key)
	return err
}

func (b *googleBucket) compare(ctx context.Context, key string, file *io.SectionReader) (presence, error) {
	object, err := b.describe(ctx, key)
	switch response := responseOf(err); {
	case response.Code == codeNoToken:
		return unreadable, err
	case response.StatusCode == http.StatusNotFound:
		return absent, nil
	case Refused(err):
		return unreadable, nil
	case err != nil || file == nil:
		return different, err
	}

	digest, err := contentMD5(file)
	if err == nil && digest == object.MD5 {
		return identical, nil
	}
	return different, err
}

func (b *googleBucket) get(ctx context.Context, key string) (data []byte, version string, err error) {
	response, err := b.send(ctx, http.MethodGet, b.objectPath(key)+"?alt=media", http.Header{}, nil, 0)
	return response.body, response.header.Get("X-Goog-Generation"), err
}

func (b *googleBucket) put(ctx context.Context, key string, file *io.SectionReader, c Condition, parts *multipart, changed func()) (string, error) {
	uploads := "/upload/storage/v1/b/" + b.name + "/o?"
	if parts.ID != "" {
		return b.continueSession(ctx, uploads, file, 0, parts, changed)
	}

	digest, err := contentMD5(file)
	if err != nil {
		return "", err
	}
	metadata, _ := json.Marshal(googleObject{Name: key, MD5: digest, ContentType: contentType(key), CacheControl: cacheControl(key), Metadata: b.metadata}) // plain data

	query := "uploadType=resumable"
	if c.Absent {
		query += "&ifGenerationMatch=0"
	} else if c.Version != "" {
		query += "&ifGenerationMatch=" + url.QueryEscape(c.Version)
	}
	header := http.Header{"Content-Type": {"application/json"}}
	response, err := b.send(ctx, http.MethodPost, uploads+query, header, bytes.NewReader(metadata), int64(len(metadata)))
	if err != nil {
		return "", err
	}
	session, err := url.Parse(response.header.Get("Location"))
	if err != nil || session.RawQuery == "" {
		return "", errors.New("the store has not named an upload session")
	}
	parts.ID = session.RawQuery
	changed()
	return b.continueSession(ctx, uploads, file, minPartSize, parts, changed)
}

// continueSession sends what a resumable upload lacks. The first request has firstSize bytes. With none, it
// only asks how far the session is, because the store may have any part of an interrupted request.
func (b *googleBucket) continueSession(ctx context.Context, uploads string, file *io.SectionReader, firstSize int64, parts *multipart, changed func()) (version string, _ error) {
	for stored, size := int64(0), firstSize; ; size = minPartSize {
		data, span := section(file, stored, size), "*"
		if data.Size() > 0 {
			span = fmt.Sprintf("%d-%d", stored, stored+data.Size()-1)
		}
		header := http.Header{"Content-Range": {fmt.Sprintf("bytes %s/%d", span, file.Size())}}
		response, err := b.send(ctx, http.MethodPut, uploads+parts.ID, header, data, data.Size())

		switch response.status {
		case http.StatusNotFound, http.StatusGone, http.StatusBadRequest: // it has expired, or its content is damaged
			*parts = multipart{}
			return "", fmt.Errorf("the upload begins again, because its session has ended: %s", err) //nolint:errorlint // no refusal
		case http.StatusPreconditionFailed:
			*parts = multipart{}
		}
		if err != nil || response.status != statusIncomplete {
			var object struct{ Generation string }
			_ = json.Unmarshal(response.body, &object) // without a version, the next write has no condition
			return object.Generation, err
		}

		last := int64(-1)
		_, _ = fmt.Sscanf(response.header.Get("Range"), "bytes=0-%d", &last) // an empty session has no Range
		if last < -1 || last >= file.Size() || (data.Size() > 0 && last < stored) {
			return "", errors.New("the store has not kept a part of the upload")
		}
		stored = last + 1
		parts.ETags = make([]string, stored/minPartSize) // their number is the progress
		changed()
	}
}

// abort sends nothing: an unfinished session costs nothing, and expires after a week.
func (b *googleBucket) abort(_ context.Context, _ string, parts *multipart) { *parts = multipart{} }

// continues gives a session up, because the store does not tell its key.
func (b *googleBucket) continues(context.Context, string, *io.SectionReader, *multipart) (bool, error) {
	return false, nil
}
