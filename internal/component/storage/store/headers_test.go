package store

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/component"
)

func TestStoredHeaders(t *testing.T) {
	e, err := parseEntry(bytes.NewReader(sample(t, 4)))
	if want := (Headers{Metadata: "call=42&team=Sales+EU", Tagging: "keep=30d", ContentDisposition: "attachment"}); err != nil || e.Headers != want || e.Alternative != "stills/lobby_20261226011640.mp4" {
		t.Errorf("%+v %v", e, err)
	}
	for version := 2; version <= journalVersion; version++ {
		if e, err := parseEntry(bytes.NewReader(sample(t, version))); err != nil || e.Version != version {
			t.Errorf("version %d is read as %d: %v", version, e.Version, err)
		}
	}
}

func TestInvalidHeaders(t *testing.T) {
	for h, field := range map[Headers]string{
		{Metadata: "a+b=c"}: "metadata", {Metadata: "=c"}: "metadata", {Metadata: "a=1&A=2"}: "metadata", {Metadata: "a=" + strings.Repeat("b", maxHeaderBytes)}: "metadata",
		{Tagging: "a=1&a=2"}: "tagging", {Tagging: "a=%3C"}: "tagging", {ContentDisposition: "a\r\nb"}: "content_disposition",
	} {
		if err := h.Check(); !errors.Is(err, component.ErrS3Settings) || !strings.Contains(err.Error(), field) {
			t.Errorf("%.40v: %v", h, err)
		}
	}
}

func TestOwnBucketNeedsNoKeys(t *testing.T) {
	for _, c := range []struct {
		node, endpoint, bucket, key string
		own                         bool
	}{
		{"", "", "media", "", true},
		{"https://store.test/s3", "", "media", "", true},
		{"https://store.test/s3", "store.test/s3/", "media", "", true},
		{"https://store.test/s3", "https://store.test", "media", "", false},
		{"https://store.test", "http://store.test", "media", "", false},
		{"", "https://store.test", "media", "", false},
		{"", "not a URL", "media", "", false},
		{"", "", "other", "", true}, // after a move
		{"", "", "media", "id", false},
	} {
		u := New(t.Context(), Options{Environment: &Target{Endpoint: c.node, Bucket: "media"}})
		if got := u.Foreign(&Credentials{Endpoint: c.endpoint, Bucket: c.bucket, AccessKeyID: c.key}); (got == nil) != c.own {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

func TestBucketsOfNewComponents(t *testing.T) {
	own, below := &Target{Bucket: "media"}, Target{Endpoint: "http://127.0.0.1/storage/s3", Bucket: "media", AccessKeyID: "id"}
	for _, c := range []struct {
		node   Options
		target Target
		want   string
	}{
		{Options{Environment: own}, Target{Bucket: "media", Region: "r"}, "<nil>"},
		{Options{Environment: own}, Target{Bucket: "other", Region: "r"}, "s3.accessKeyId is empty"},
		{Options{}, Target{Bucket: "media", Region: "r"}, "s3.accessKeyId is empty"},
		{Options{}, below, "<nil>"},
		{Options{}, Target{Endpoint: "http://127.0.0.1/", Bucket: "media"}, "<nil>"},
	} {
		option := &Credentials{Endpoint: c.target.Endpoint, Bucket: c.target.Bucket, Region: c.target.Region, AccessKeyID: c.target.AccessKeyID}
		if err := New(t.Context(), c.node).CheckNew("s3", option); !strings.HasSuffix(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
