package store

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

func TestConflictDoesNotUnsettleTheFormOfETags(t *testing.T) {
	var requests atomic.Int64
	ceph := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		requests.Add(1)
		if r.Header.Get("If-Match") != "present" {
			w.WriteHeader(http.StatusPreconditionFailed)
		}
	}))
	defer ceph.Close()

	b, err := openBucket(Target{Endpoint: ceph.URL, Region: "us-east-1", Bucket: "media", AccessKeyID: "id", SecretAccessKey: "secret"})
	if err != nil {
		t.Fatal(err)
	}

	for i, c := range []struct {
		version  string
		requests int64
	}{{"present", 2}, {"earlier", 1}, {"present", 1}} {
		_, err := b.put(t.Context(), "key", io.NewSectionReader(strings.NewReader("data"), 0, 4), Condition{Version: c.version}, &multipart{}, func() {})
		if n := requests.Swap(0); n != c.requests || (err == nil) != (c.version == "present") {
			t.Errorf("write %d takes %d requests: %v", i, n, err)
		}
	}
}
