package testkit

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
)

// EncodeClip runs ffmpeg to make a test's input from lavfi sources, and returns the result. The last
// argument is "-", or a file that also gets the result.
//
// The result stays in the cache until the arguments or the program change, because the suites need
// over a hundred clips, and ffmpeg takes a tenth of a second just to load its libraries.
func EncodeClip(t testing.TB, args ...string) []byte {
	t.Helper()
	NeedTools(t, "ffmpeg")
	options, output := args[:len(args)-1], args[len(args)-1]
	data, err := cachedClip(filepath.Join(Cache(t), "clips"), options, output)
	if err == nil && output != "-" {
		err = os.WriteFile(output, data, 0o644) // the server may run as another user
	}
	if err != nil {
		t.Fatalf("ffmpeg %q: %v", args, err)
	}
	return data
}

func cachedClip(folder string, options []string, output string) ([]byte, error) {
	for i, option := range options {
		if option == "-i" && (i < 2 || !slices.Equal(options[i-2:i], []string{"-f", "lavfi"})) {
			return nil, errors.New("each input must follow -f lavfi, because the cache would not notice a change of a file")
		}
	}
	program, err := exec.LookPath("ffmpeg")
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(program)
	if err != nil {
		return nil, err
	}
	// ffmpeg chooses the container by the extension, and writes other headers if it cannot seek.
	name := "clip" + filepath.Ext(output)
	if output == "-" {
		name = output
	}
	key := sha256.Sum256(fmt.Appendf(nil, "%q %d %d %q %q", program, info.Size(), info.ModTime().UnixNano(), options, name))
	kept := filepath.Join(folder, fmt.Sprintf("%x", key))
	if data, err := os.ReadFile(kept); err == nil {
		return data, nil
	}
	if err := encodeClip(program, options, name, kept); err != nil {
		return nil, err
	}
	return os.ReadFile(kept)
}

// encodeClip renames the finished clip, so that a concurrent test never reads a part of it.
func encodeClip(program string, options []string, name, kept string) error {
	if err := os.MkdirAll(filepath.Dir(kept), 0o755); err != nil {
		return err
	}
	scratch, err := os.MkdirTemp(filepath.Dir(kept), "encoding-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	var log bytes.Buffer
	cmd := exec.Command(program, slices.Concat([]string{"-v", "error", "-nostdin"}, options, []string{name})...)
	cmd.Dir, cmd.Stderr = scratch, &log
	piped, err := cmd.Output()
	if err != nil || log.Len() > 0 {
		return errors.Join(err, errors.New(log.String()))
	}
	file := filepath.Join(scratch, name)
	if name == "-" {
		if err := os.WriteFile(file, piped, 0o600); err != nil {
			return err
		}
	}
	return os.Rename(file, kept)
}
