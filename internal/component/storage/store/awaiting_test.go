package store

import (
	"os"
	"path/filepath"
	"testing"
)

func TestAwaitsUpload(t *testing.T) {
	for _, c := range []struct {
		name, content string
		want          bool
	}{
		{"upload.json", `{"version":1}`, true},
		{"upload-2.json", `{"version":2}`, true},
		{"upload.json", `{"vers`, true},
		{"upload.json", `{"version":2,"local":true}`, false},
		{"report.json", `{}`, false},
	} {
		folder := t.TempDir()
		if err := os.WriteFile(filepath.Join(folder, c.name), []byte(c.content), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := AwaitsUpload(folder); got != c.want {
			t.Errorf("%s with %s: %v", c.name, c.content, got)
		}
	}
}
