package store

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// Role looks up temporary credentials as the AWS SDKs do, by the AWS_* variables of the
// process: a web identity token, then a container's endpoint, then the EC2 metadata service.
// It renews them before they expire.
func Role(region string) *credentials.Credentials {
	// Metadata endpoints are link-local, and their responses must not pass a proxy.
	transport := &http.Transport{}
	role := &credentials.IAM{Region: region, Client: &http.Client{Transport: transport, Timeout: 10 * time.Second}}
	advice := ""
	switch {
	case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		role.Endpoint, transport.Proxy = os.Getenv("AWS_ENDPOINT_URL_STS"), http.ProxyFromEnvironment
	case os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") == "" && os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") == "":
		role.Endpoint = strings.TrimSuffix(os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "/")
		advice = ". The instance needs a role, and a container on it a metadata hop limit of 2"
	}
	return credentials.New(roleProvider{role, advice})
}

// roleProvider names the role in its errors, which would otherwise pass for those of the store.
type roleProvider struct {
	*credentials.IAM
	advice string
}

func (p roleProvider) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	value, err := p.IAM.RetrieveWithCredContext(cc)
	if err != nil {
		return value, fmt.Errorf("the credentials of the role (FJ_S3_USE_ROLE) could not be read: %w%s", err, p.advice)
	}
	return value, nil
}
