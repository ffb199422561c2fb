package store

import (
	"fmt"
	"net/http"
	"regexp"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/signer"
)

// signedRegion finds the region in an Authorization header. The client may have asked the store for it.
var signedRegion = regexp.MustCompile(`/[0-9]{8}/([^/]*)/s3/aws4_request,`)

// basePathTransport puts an endpoint's path in front of each request's, which minio-go cannot do. The
// signature covers the path, so it signs the request again. It cannot sign a body in signed chunks.
type basePathTransport struct {
	path        string // needs no escaping
	credentials *credentials.Credentials
	next        http.RoundTripper
}

func (t basePathTransport) RoundTrip(original *http.Request) (*http.Response, error) {
	r := original.Clone(original.Context())
	r.URL.Path, r.URL.RawPath = t.path+r.URL.Path, t.path+r.URL.EscapedPath()
	region := signedRegion.FindStringSubmatch(r.Header.Get("Authorization"))
	if region == nil { // anonymous
		return t.next.RoundTrip(r)
	}
	key, err := t.credentials.GetWithContext(&credentials.CredContext{Client: http.DefaultClient})
	if err != nil {
		return nil, fmt.Errorf("credentials: %w", err)
	}
	return t.next.RoundTrip(signer.SignV4(*r, key.AccessKeyID, key.SecretAccessKey, key.SessionToken, region[1]))
}
