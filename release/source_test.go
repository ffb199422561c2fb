package main

import (
	"os"
	"testing"
	"testing/fstest"
	"time"
)

func TestDebianVersion(t *testing.T) {
	at := time.Date(2026, 12, 17, 20, 32, 33, 0, time.UTC)
	for version, want := range map[string]string{
		"v1.2.3":                       "1.2.3",
		"1.2.3":                        "1.2.3",
		"v1.3.0-rc.1":                  "1.3.0~rc.1",
		"v1.2.3-4-gabcdef0":            "1.2.3+4.gabcdef0",
		"v1.3.0-rc.1-4-gabcdef0-dirty": "1.3.0~rc.1+4.gabcdef0.dirty",
		"v1.2.3-dirty":                 "1.2.3+dirty",
		"v0.5.0-dev.gabcdef0":          "0.5.0~dev.20261217203233.gabcdef0",
		"v0.5.0-dev.gabcdef0-dirty":    "0.5.0~dev.20261217203233.gabcdef0+dirty",
		"abcdef0":                      "0~20261217203233.abcdef0",
		"1234567-dirty":                "0~20261217203233.1234567.dirty",
	} {
		if got := (source{version: version, time: at}).debian(); got != want {
			t.Errorf("%s: %s, want %s", version, got, want)
		}
	}
}

func TestArchiveWithoutATagGetsTheNextVersion(t *testing.T) {
	root := t.TempDir()
	files := fstest.MapFS{"cmd/fjord/archived.txt": {Data: []byte("\nabcdef0 1797539553\n")}, "cmd/fjord/next.txt": {Data: []byte("0.5.0\n")}}
	if err := os.CopyFS(root, files); err != nil {
		t.Fatal(err)
	}
	s, err := readSource(root, "")
	if err != nil || s.version != "v0.5.0-dev.gabcdef0" || s.semver() != "0.5.0-dev.20261217203233.gabcdef0" {
		t.Errorf("%s, for npm %s, %v", s.version, s.semver(), err)
	}
}
