package testkit

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestClipIsEncodedAgainOnlyAfterAChange(t *testing.T) {
	tools, cache := t.TempDir(), t.TempDir()
	t.Setenv("PATH", tools)
	runs := filepath.Join(tools, "runs")
	// This ffmpeg notes each run, and writes its version and arguments as the clip.
	install := func(version string) {
		script := "#!/bin/sh\necho >>'" + runs + "'\nfor last; do :; done\n[ $last = - ] || exec >$last\necho " + version + " \"$@\"\n" +
			"case $* in *damaged*) echo damaged >&2; esac\n"
		if err := os.WriteFile(filepath.Join(tools, "ffmpeg"), []byte(script), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(options, output, want string, wantRuns int) {
		t.Helper()
		data, err := cachedClip(cache, strings.Fields(options), output)
		got := strings.Replace(string(data), " -v error -nostdin", "", 1)
		if err != nil {
			got = err.Error()
		}
		if noted, _ := os.ReadFile(runs); !strings.HasPrefix(got, want) || len(noted) != wantRuns {
			t.Errorf("%s %s: %q after %d runs, want %q after %d", options, output, got, len(noted), want, wantRuns)
		}
	}
	install("5")
	expect("-f lavfi -i sine", "a/tone.ogg", "5 -f lavfi -i sine clip.ogg", 1)
	expect("-f lavfi -i sine", "b/other.ogg", "5 -f lavfi -i sine clip.ogg", 1)
	expect("-f lavfi -i sine", "a/tone.wav", "5 -f lavfi -i sine clip.wav", 2)
	expect("-f lavfi -i sine", "-", "5 -f lavfi -i sine -", 3)
	expect("-f lavfi -i sine=700", "-", "5 -f lavfi -i sine=700 -", 4)
	install("5.1")
	expect("-f lavfi -i sine", "-", "5.1 -f lavfi -i sine -", 5)
	expect("-f lavfi -i damaged", "-", "damaged", 6)
	expect("-f lavfi -i damaged", "-", "damaged", 7)
	expect("-f lavfi -i sine -i file.ogg", "-", "each input must follow -f lavfi", 7)
}
