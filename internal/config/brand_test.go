package config

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestCallBrand(t *testing.T) {
	const logo = "../base/brand/testdata/lossy-33.webp"
	got := mustLoad(t, env{"FJ_CALL_TITLE": " Clinic A ", "FJ_CALL_ACCENT_COLOR": "0A7", "FJ_CALL_LOGO_PATH": absolute(t, logo)}).CallBrand
	if got.Title != "Clinic A" || got.Accent != "#00aa77" || got.Logo.Type() != "image/webp" {
		t.Errorf("the brand is %+v", got)
	}

	for _, c := range []struct{ name, text, cause string }{
		{"FJ_CALL_TITLE", strings.Repeat("a", 81), "may have 80"},
		{"FJ_CALL_ACCENT_COLOR", "teal", "hexadecimal"},
		{"FJ_CALL_LOGO_PATH", "https://example.com/logo.png", "it is a URL"},
		{"FJ_CALL_LOGO_PATH", "/missing/logo.png", "no such file"},
		{"FJ_CALL_LOGO_PATH", t.TempDir(), "is a directory"},
		{"FJ_CALL_LOGO_PATH", absolute(t, "brand.go"), "not a PNG"},
	} {
		if got := problems(t, env{c.name: c.text}); len(got) != 1 || !strings.Contains(got[0], c.cause) {
			t.Errorf("%s: got %q, want %q in it", c.text, got, c.cause)
		}
	}
}

func absolute(t *testing.T, path string) string {
	t.Helper()
	path, err := filepath.Abs(path)
	if err != nil {
		t.Fatal(err)
	}
	return path
}
