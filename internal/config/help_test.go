package config

import (
	"strings"
	"testing"
)

// TestWriteFlags: each flag is explained once, the common ones first, in lines that fit.
func TestWriteFlags(t *testing.T) {
	var text strings.Builder
	if err := WriteFlags(&text); err != nil {
		t.Fatal(err)
	}
	for _, v := range Variables() {
		want := 1
		if strings.HasSuffix(v.Name, "_FILE") && v.read == nil {
			want = 0 // told with the secret
		}
		if n := strings.Count(text.String(), "\n  --"+v.Flag()+"=<"); n != want {
			t.Errorf("%s is explained %d times", v.Flag(), n)
		}
	}
	if !strings.HasPrefix(text.String(), "Most used:\n\n  --server-api-token=<string>  FJ_SERVER_API_TOKEN\n        Secret that") || strings.Contains(text.String(), "](") {
		t.Error(text.String())
	}
	for line := range strings.Lines(text.String()) {
		if strings.HasPrefix(line, "        ") && len([]rune(line)) > 101 && len(strings.Fields(line)) > 1 {
			t.Errorf("%d characters: %s", len([]rune(line)), line)
		}
	}
}
