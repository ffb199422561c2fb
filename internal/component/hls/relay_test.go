package hls

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

// No request of another node reads outside the streams' folder.
func FuzzNodeRequests(f *testing.F) {
	root := f.TempDir()
	if err := os.MkdirAll(filepath.Join(root, RecordingsFolder, "r"), 0o700); err != nil {
		f.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(root, "outside.m3u8"), []byte("#EXTM3U\n"), 0o600); err != nil {
		f.Fatal(err)
	}
	f.Add([]byte(`{"Room":"..","Name":"outside.m3u8","Stored":true}`))
	f.Add([]byte(`{"Room":"r","Name":"../../outside.m3u8","Stored":true,"Offset":-1}`))
	f.Add([]byte(`{"Room":"r","Name":"index.m3u8","Query":"_HLS_msn=9","Live":true,"ID":"x"}`))
	f.Add([]byte(`{"Room":"..","Name":"outside.m3u8","Stored":true,"Life":1}`))
	f.Fuzz(func(t *testing.T, request []byte) {
		streams := &Streams{Resources: root}
		if response, _ := streams.Answer(t.Context(), request); len(response) > 2 {
			t.Errorf("a file was served: %q", response)
		}
		if response, _ := streams.Leftovers.Answer(t.Context(), request); bytes.Contains(response, []byte("EXTM3U")) {
			t.Errorf("a file was served: %q", response)
		}
	})
}
