package store

import (
	"errors"
	"fmt"
	"mime"
	"net/url"
	"regexp"
	"strings"
	"unicode"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/tags"

	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/component"
)

// maxHeaderBytes is S3's limit for the names and values of an object's metadata.
const maxHeaderBytes = 2 << 10

const metadataPrefix = "x-amz-meta-"

var metadataName = regexp.MustCompile("^[A-Za-z0-9!#$%&'*+.^_`|~-]+$")

// Headers are what a bucket stores with each object of an upload.
type Headers struct {
	Metadata           string `json:"metadata,omitempty"` // as a URL query
	Tagging            string `json:"tagging,omitempty"`  // likewise
	ContentDisposition string `json:"contentDisposition,omitempty"`
	Origin             Origin `json:"origin,omitzero"`
}

// Check refuses headers that would make the upload fail after the meeting.
func (h Headers) Check() error {
	if _, err := h.options(); err != nil {
		return reason.Errorf(component.ErrS3Settings, "%w", err)
	}
	return nil
}

func (h Headers) options() (o minio.PutObjectOptions, err error) {
	if len(h.ContentDisposition) > maxHeaderBytes || strings.ContainsFunc(h.ContentDisposition, unicode.IsControl) {
		return o, fmt.Errorf("content_disposition has a control character, or more than %d bytes", maxHeaderBytes)
	}
	o.ContentDisposition = h.ContentDisposition
	if h.Tagging != "" {
		parsed, err := tags.ParseObjectTags(h.Tagging)
		if err != nil {
			return o, fmt.Errorf("tagging is not a list such as a=1&b=2: %w", err)
		}
		o.UserTags = parsed.ToMap()
	}
	o.UserMetadata, err = h.metadata()
	return o, err
}

// metadata has whole header names, because minio-go would send a name such as x-amz-acl as that header.
func (h Headers) metadata() (map[string]string, error) {
	pairs, err := url.ParseQuery(h.Metadata)
	if err != nil {
		return nil, fmt.Errorf("metadata: %w", err)
	}
	headers, size := map[string]string{}, 0
	for name := range pairs {
		header, value := metadataPrefix+strings.ToLower(name), mime.BEncoding.Encode("UTF-8", pairs.Get(name)) // S3 takes other text than ASCII as in RFC 2047
		if _, twice := headers[header]; twice || !metadataName.MatchString(name) {
			return nil, errors.New("metadata has a name twice, or a name that an HTTP header cannot have")
		}
		headers[header], size = value, size+len(name)+len(value)
	}
	if size > maxHeaderBytes {
		return nil, fmt.Errorf("metadata has more than %d bytes", maxHeaderBytes)
	}

	for name, value := range h.Origin.metadata() {
		if size+len(name)+len(value) <= maxHeaderBytes { // the store would refuse the file
			headers[metadataPrefix+name] = value
		}
	}
	return headers, nil
}
