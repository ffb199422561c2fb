package testkit

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"
)

// foundWHIPFFmpeg keeps the result of WHIPFFmpeg, because each search starts two programs.
var foundWHIPFFmpeg atomic.Pointer[string]

// WHIPFFmpeg is an ffmpeg with the WHIP muxer.
func WHIPFFmpeg(t *testing.T) string {
	t.Helper()
	if program := foundWHIPFFmpeg.Load(); program != nil {
		return *program
	}
	system, _ := exec.LookPath("ffmpeg")
	for _, program := range []string{system, filepath.Join(Cache(t), "tools", "ffmpeg", "bin", "ffmpeg")} {
		if out, _ := exec.CommandContext(t.Context(), program, "-hide_banner", "-h", "muxer=whip").CombinedOutput(); bytes.Contains(out, []byte("Muxer whip")) {
			foundWHIPFFmpeg.Store(&program)
			return program
		}
	}
	Lacks(t, "ffmpeg 8 or later (see make deps)")
	return ""
}
