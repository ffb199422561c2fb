package store

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/minio/minio-go/v7"

	"github.com/fjord-media/fjord/internal/testkit"
)

// The real store serves no base path. It takes the path's first segment for a bucket, and the rest for the
// beginning of the key, so it checks the signature of the URL that a store with that path would get.
func TestUploadBelowABasePathAfterARestart(t *testing.T) {
	gateway := testkit.StartBucket(t)
	folder := filepath.Join(filepath.Dir(gateway.Folder), "storage")
	if err := os.Mkdir(folder, 0o755); err != nil {
		t.Fatal(err)
	}
	var down atomic.Bool
	address, _ := url.Parse(gateway.URL)
	forward := httputil.NewSingleHostReverseProxy(address)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && r.URL.Query().Has("uploadId") && r.Header.Get("X-Amz-Meta-Team") != "" {
			t.Error("the completion has metadata, which Amazon refuses")
		}
		if down.Load() {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	defer front.Close()
	target := Target{Endpoint: front.URL + "/storage/v1/s3", Bucket: "media", Region: "us-east-1", AccessKeyID: testkit.BucketKey, SecretAccessKey: "another"}
	if err := readMissingKey(t.Context(), target, ""); !strings.Contains(fmt.Sprint(err), "secretAccessKey was rejected") {
		t.Errorf("with a wrong secret: %v", err)
	}
	target.SecretAccessKey = testkit.BucketSecret
	if err := readMissingKey(t.Context(), target, ""); err != nil {
		t.Fatal(err)
	}

	down.Store(true)
	files := map[string]string{"12:30 a+ü.ogg": "small", "large.mp4": strings.Repeat("large", minPartSize/4)}
	headers := Headers{Metadata: "team=Sales+EU&x-amz-acl=text&city=K%C3%B6ln", Tagging: "keep=30d&a=b+c", ContentDisposition: `attachment; filename="a b.mp4"`}
	n := startNode(t, Options{})
	n.record("one", Entry{Kind: "recording", Target: &target, Headers: headers}, files)
	if o := n.outcome(); !o.Retrying {
		t.Fatalf("%+v", o)
	}
	n.stop()
	down.Store(false)
	startNode(t, Options{Root: n.root}).uploaded()

	reader, err := openBucket(Target{Endpoint: gateway.URL, Bucket: "storage", Region: "us-east-1", AccessKeyID: testkit.BucketKey, SecretAccessKey: testkit.BucketSecret})
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range files {
		key := "v1/s3/media/r/" + name
		if got, err := os.ReadFile(filepath.Join(folder, key)); string(got) != want {
			t.Errorf("%s has %d bytes, want %d: %v", key, len(got), len(want), err)
		}
		info, err := reader.core.StatObject(t.Context(), "storage", key, minio.StatObjectOptions{})
		got := fmt.Sprint(info.UserMetadata, info.Metadata["Content-Disposition"], info.ContentType)
		if want := `map[City:Köln Team:Sales EU X-Amz-Acl:text] [attachment; filename="a b.mp4"]` + contentType(name); got != want || err != nil {
			t.Errorf("%s has %s, want %s: %v", key, got, want, err)
		}
		if tags, err := reader.core.GetObjectTagging(t.Context(), "storage", key, minio.GetObjectTaggingOptions{}); err != nil || fmt.Sprint(tags.ToMap()) != "map[a:b c keep:30d]" {
			t.Errorf("%s has the tags %v: %v", key, tags, err)
		}
	}
	if got := target.URL("a.mp4"); got != front.URL+"/storage/v1/s3/media/a.mp4" {
		t.Error(got)
	}
}

func TestPathsOfEndpoints(t *testing.T) {
	for path, want := range map[string]string{
		"/storage/v1/s3": "", "/storage/v1/s3/": "", "/s3": "", "/minio/": "", "/media/v1": "", "//": "",
		"/media": "bucket's name", "/media/": "bucket's name", "/storage/v1/s3/media": "bucket's name", "/other": "end it with a slash",
		"/a/../b": "relative segment", "/a//b": "empty", "/a%2Fb/c": "characters", "/a b/c": "characters",
	} {
		wrong := Target{Endpoint: "http://127.0.0.1" + path, Bucket: "media"}.validate()
		if (wrong == nil) != (want == "") || wrong != nil && !strings.Contains(wrong.Error(), want) {
			t.Errorf("%s: %v, want %q", path, wrong, want)
		}
	}
}

func TestPlainNotFoundNamesThePath(t *testing.T) {
	gateway := httptest.NewServer(http.NotFoundHandler())
	defer gateway.Close()
	target := Target{Endpoint: gateway.URL + "/storage/v2/s3", Bucket: "media", Region: "us-east-1", AccessKeyID: "id", SecretAccessKey: "secret"}
	name := filepath.Join(t.TempDir(), "talk.ogg")
	for _, size := range []int{1, minPartSize + 1} {
		if err := os.WriteFile(name, make([]byte, size), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := Put(t.Context(), target, Headers{}, name, Name{Key: "talk.ogg"})
		if !Refused(err) || !strings.Contains(err.Error(), "404 to an upload: check the endpoint's path") {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
}
