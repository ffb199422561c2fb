package testkit

import (
	"os"
	"path/filepath"
	"testing"
)

// Cache is the folder of what is installed once for all clones, by scripts/deps.sh or by a
// test: $FJORD_CACHE, else ~/.cache/fjord.
func Cache(t testing.TB) string {
	t.Helper()
	folder, err := CacheFolder()
	if err != nil {
		t.Fatal(err)
	}
	return folder
}

// CacheFolder is Cache for programs that are not tests.
func CacheFolder() (string, error) {
	if folder := os.Getenv("FJORD_CACHE"); folder != "" {
		return folder, nil
	}
	home, err := os.UserHomeDir()
	return filepath.Join(home, ".cache", "fjord"), err
}
