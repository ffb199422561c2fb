package textfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func fileOfSize(t *testing.T, size int64) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Truncate(path, size)); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestRead(t *testing.T) {
	if data, err := Read(fileOfSize(t, maxSize)); err != nil || len(data) != maxSize {
		t.Errorf("the largest file: %d bytes, %v", len(data), err)
	}

	if _, err := Read(filepath.Join(t.TempDir(), "missing")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
}

// TestReadRefusesLargeFiles: a file with a size is not read at all, and an endless one only up to the limit.
func TestReadRefusesLargeFiles(t *testing.T) {
	for path, mayAllocate := range map[string]uint64{
		fileOfSize(t, maxSize+1): maxSize / 8,
		fileOfSize(t, 1<<30):     maxSize / 8,
		"/dev/zero":              8 * maxSize,
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := Read(path)
		runtime.ReadMemStats(&after)

		if !errors.Is(err, errTooLarge) || !strings.Contains(err.Error(), path) {
			t.Errorf("%s: %v", path, err)
		}
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > mayAllocate {
			t.Errorf("%s: %d bytes allocated", path, allocated)
		}
	}
}

func TestDecode(t *testing.T) {
	for saved, want := range map[string]string{
		"":                      "",
		"é":                     "é",
		"\ufeffé":               "é",
		"\xff\xfe\xe9\x00a\x00": "éa",
		"\xfe\xff\x00\xe9\x00a": "éa",
		"caf\xe9":               "caf\xe9",
	} {
		if got := string(Decode([]byte(saved))); got != want {
			t.Errorf("%q: %q, want %q", saved, got, want)
		}
	}
}
