package testkit

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Bucket is a bucket of a store that speaks S3 and checks signatures. It is a folder.
type Bucket struct {
	*Process
	Folder string
	URL    string // of the store
}

// What the store lets in.
const (
	BucketName   = "media"
	BucketKey    = "tester"
	BucketSecret = "tester's secret"
)

// StartBucket starts one; scripts/deps.sh installs the program.
func StartBucket(t testing.TB) *Bucket {
	t.Helper()
	return StartBucketAt(t, FreePorts(t, 1)[0])
}

// StartBucketAt is StartBucket on a given port.
func StartBucketAt(t testing.TB, port int) *Bucket {
	t.Helper()
	program := NeedInstalled(t, "tools/versitygw-1.12.0")
	root := t.TempDir()
	b := &Bucket{Folder: filepath.Join(root, BucketName)}
	if err := os.Mkdir(b.Folder, 0o755); err != nil {
		t.Fatal(err)
	}
	address := fmt.Sprintf("127.0.0.1:%d", port)
	b.URL = "http://" + address

	// Only in extended attributes does an object's metadata change at once with its content, as in S3.
	args := []string{"--port", address, "--access", BucketKey, "--secret", BucketSecret, "posix"}
	if unix.Setxattr(root, "user.fjord", []byte("test"), 0) != nil {
		args = append(args, "--sidecar", t.TempDir())
	}
	b.Process = Start(t, Command{Name: "bucket", Path: program, Args: append(args, root)})
	Within(t, 15*time.Second, "the store is up", func() bool { return PortOpen(nil, address) })
	return b
}
