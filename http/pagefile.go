package httpapi

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"io"
	"net/http"
	"strconv"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/base/lazy"
)

// pageFile is a page, or a file that one loads, in both encodings. All responses share its bytes:
// anybody may request it any number of times, and read none of it.
type pageFile struct {
	kind           string
	plain, gzipped func() (encodedFile, error)
}

// encodedFile is a body with the headers that depend on it.
type encodedFile struct {
	body         []byte
	policy, etag string
}

// newPageFile prepares each encoding at its first request. read returns the one that p stores.
func newPageFile(p page, read func() ([]byte, error)) *pageFile {
	stored := lazy.Values(read)
	plain, gzipped := stored, stored
	if p.isGzipped() {
		plain = lazy.Values(func() ([]byte, error) { return unzipPage(stored) })
	} else {
		gzipped = func() ([]byte, error) { return zipPage(stored) }
	}

	encode := func(content func() ([]byte, error)) func() (encodedFile, error) {
		return lazy.Values(func() (encodedFile, error) {
			body, err := content()
			if err != nil {
				return encodedFile{}, err
			}

			var document []byte
			if p.kind == htmlType {
				document, err = plain()
			}
			policy := p.policy(document)

			// The tag covers the policy, because not every cache takes a new one from a 304.
			etag := strconv.Quote(digest([]byte(digest(body) + policy)))
			return encodedFile{body, policy, etag}, err
		})
	}
	return &pageFile{p.kind, encode(plain), encode(gzipped)}
}

// serve responds with the file, or with 304 if the client has it.
func (f *pageFile) serve(c *gin.Context, status int) error {
	encoded, isGzipped := f.plain, acceptsGzip(c.Request)
	if isGzipped {
		encoded = f.gzipped
	}
	file, err := encoded()
	if err != nil {
		return err
	}

	// The addresses outlast an upgrade, so caches must ask each time. A proxy that
	// rewrote a script would void its hash in the policy.
	c.Header("Cache-Control", "no-cache, no-transform")
	c.Writer.Header().Add("Vary", "Accept-Encoding")
	c.Header("ETag", file.etag)
	c.Header("Content-Security-Policy", file.policy)
	c.Header("X-Content-Type-Options", "nosniff")

	if status == http.StatusOK && hasCached(c.Request, file.etag) {
		c.Status(http.StatusNotModified)
		return nil
	}

	if isGzipped {
		c.Header("Content-Encoding", "gzip")
	}
	c.Data(status, f.kind, file.body)
	return nil
}

// hasCached reads If-None-Match. A proxy that compresses a response makes its tag weak.
func hasCached(r *http.Request, etag string) bool {
	return listsToken(r.Header, "If-None-Match", etag) || listsToken(r.Header, "If-None-Match", "W/"+etag)
}

// digest is SHA-256 in the form of a Content-Security-Policy.
func digest(content []byte) string {
	sum := sha256.Sum256(content)
	return base64.StdEncoding.EncodeToString(sum[:])
}

func zipPage(plain func() ([]byte, error)) ([]byte, error) {
	content, err := plain()
	if err != nil {
		return nil, err
	}

	var b bytes.Buffer
	w, _ := gzip.NewWriterLevel(&b, gzip.BestCompression) // the level is valid
	_, _ = w.Write(content)                               // a buffer takes everything
	err = w.Close()
	return b.Bytes(), err
}

func unzipPage(gzipped func() ([]byte, error)) ([]byte, error) {
	b, err := gzipped()
	if err != nil {
		return nil, err
	}

	r, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}
