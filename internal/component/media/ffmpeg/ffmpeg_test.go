package ffmpeg

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFFmpegInheritsNoSecret(t *testing.T) {
	t.Setenv("FJ_SERVER_API_TOKEN", "the secret")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "the secret")
	dir := t.TempDir()
	program := filepath.Join(dir, "ffmpeg")
	if err := os.WriteFile(program, []byte("#!/bin/sh\nenv > "+dir+"/env\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	err := Command(t.Context(), program).Run()
	if text, _ := os.ReadFile(filepath.Join(dir, "env")); err != nil || strings.Contains(string(text), "the secret") || !strings.Contains(string(text), "PATH=") {
		t.Errorf("%v\n%s", err, text)
	}
}

func FuzzFLV(f *testing.F) {
	f.Add([]byte("FLV\x01\x01\x00\x00\x00\x09\x00\x00\x00\x00\x09\x00\x00\x0b\x00\x00\x00\x00\x00\x00\x00\x17\x01\x00\x00\x00\x00\x00\x00\x02\x65\x88"))
	f.Fuzz(func(_ *testing.T, data []byte) {
		_ = ReadFLV(bytes.NewReader(data), func([][]byte, uint32) error { return nil })
	})
}
