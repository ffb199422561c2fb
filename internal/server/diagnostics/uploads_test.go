package diagnostics

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// fjord check fails only for an upload problem that names a setting.
func TestOnlyTheNodesBucketIsAFaultOfTheInstallation(t *testing.T) {
	denying := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer denying.Close()
	bucket := &store.Target{Endpoint: denying.URL, Region: "us-east-1", Bucket: "media", AccessKeyID: "id", SecretAccessKey: "secret"}
	for _, ofRooms := range []int{1, maxUploadProblems} { // in the second case, the list has no room for the node's upload
		root := t.TempDir()
		uploads := store.New(t.Context(), store.Options{Root: root, Environment: bucket})
		defer uploads.Close(t.Context())
		s, count := &Reporter{}, 0
		s.in.Uploads = uploads
		namesASettingAfter := func(target *store.Target) bool {
			count++
			up, err := uploads.Begin(filepath.Join(root, "r", fmt.Sprintf("%02d", count)), store.Entry{Room: "r", Target: target})
			if err == nil {
				err = os.WriteFile(filepath.Join(up.Folder(), "a.mp4"), []byte("media"), 0o644)
			}
			if err != nil {
				t.Fatal(err)
			}
			up.Finish(nil)
			wait.For(t, "the upload fails", func() bool { return uploads.Failing() == count })
			return slices.ContainsFunc(uploadProblems(t.Context(), s), func(p overview.Problem) bool { return p.Setting == "FJ_S3_BUCKET" })
		}
		for range ofRooms {
			if namesASettingAfter(bucket) {
				t.Error("a room's bucket is a fault of the installation")
			}
		}
		if !namesASettingAfter(nil) {
			t.Errorf("beside %d uploads of rooms, the node's bucket is not a fault of the installation", ofRooms)
		}
	}
}
