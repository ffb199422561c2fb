package egress

import (
	"cmp"
	"net/url"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const assumeRole = "s3.assume_role_arn"

// storage is an output, or a StorageConfig. It names at most one bucket.
type storage interface {
	GetS3() *lkpb.S3Upload
	GetGcp() *lkpb.GCPUpload
	GetAzure() *lkpb.AzureBlobUpload
	GetAliOSS() *lkpb.AliOSSUpload
}

// credentialsOf is the option credentials of a component; nil: the node's own bucket, or its disk.
func credentialsOf(s storage) map[string]any {
	if gcp := s.GetGcp(); gcp != nil {
		credentials := s3Credentials(&lkpb.S3Upload{Bucket: gcp.Bucket})
		credentials[component.GoogleAccountField] = gcp.Credentials
		return credentials
	}
	if s3 := s.GetS3(); proto.Size(s3) > 0 {
		return s3Credentials(s3)
	}
	return nil
}

// unsupportedOf names what Fjord lacks for a storage. The room's node checks the content of the fields.
func unsupportedOf(s storage) (names []string) {
	gcp := s.GetGcp()
	for name, used := range map[string]bool{
		"azure":                   s.GetAzure() != nil,
		"aliOSS":                  s.GetAliOSS() != nil,
		"s3.proxy":                s.GetS3().GetProxy() != nil,
		assumeRole:                s.GetS3().GetAssumeRoleArn() != "",
		"gcp.proxy":               gcp.GetProxy() != nil,
		"gcp without credentials": gcp != nil && gcp.Proxy == nil && strings.TrimSpace(gcp.Credentials) == "",
	} {
		if used {
			names = append(names, name)
		}
	}
	return names
}

func s3Credentials(s3 *lkpb.S3Upload) map[string]any {
	credentials := map[string]any{
		"accessKeyId": s3.AccessKey, "secretAccessKey": s3.Secret, "sessionToken": s3.SessionToken,
		"region": cmp.Or(s3.Region, "us-east-1"), "endpoint": s3.Endpoint, "bucket": s3.Bucket,
	}
	metadata := url.Values{}
	for name, value := range s3.Metadata {
		metadata.Set(name, value)
	}
	hasHeaders := len(metadata) > 0 || s3.Tagging != "" || s3.ContentDisposition != ""
	if hasHeaders {
		credentials[component.HeadersField] = map[string]any{"metadata": metadata.Encode(), "tagging": s3.Tagging, "contentDisposition": s3.ContentDisposition}
	}
	return credentials
}
