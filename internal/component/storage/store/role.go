package store

import (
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
	switch {
	case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		role.Endpoint, transport.Proxy = os.Getenv("AWS_ENDPOINT_URL_STS"), http.ProxyFromEnvironment
	case os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") == "" && os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") == "":
		role.Endpoint = strings.TrimSuffix(os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "/")
	}
	return credentials.New(role)
}
