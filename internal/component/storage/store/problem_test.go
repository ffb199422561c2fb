package store

import (
	"os"
	"path/filepath"
	"testing"
)

func TestProblemOutlastsACrash(t *testing.T) {
	n := startNode(t, Options{})
	up, err := n.Begin(filepath.Join(n.root, "streams", "r", "part"), Entry{Room: "r", Kind: "recording", Local: true})
	if err == nil {
		err = os.WriteFile(filepath.Join(up.Folder(), "a.mp4"), []byte("media"), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	up.NoteProblem("no video")
	up.release() // as the end of its process does
	if o := startNode(t, Options{Root: n.root}).outcome(); o.Err != nil || o.Problem != "no video; "+interrupted {
		t.Errorf("%+v", o)
	}
}
