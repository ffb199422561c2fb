package cli

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/iotest"

	"github.com/fjord-media/fjord/internal/testkit/powerloss"
)

// The sample is a state file of version 1.
func TestBackupReplacesAFileOnlyWithAnIntactCopy(t *testing.T) {
	good, err := os.ReadFile("../../testdata/formats/events-1/backup.db")
	path := filepath.Join(t.TempDir(), "nightly.db")
	if err == nil {
		err = writeBackup(path, bytes.NewReader(good))
	}
	if err != nil {
		t.Fatal(err)
	}
	for name, response := range map[string]io.Reader{
		"damaged":     bytes.NewReader(bytes.ReplaceAll(good, []byte("marks/"), []byte("Marks/"))),
		"short":       bytes.NewReader(good[:len(good)/2]),
		"empty":       bytes.NewReader(nil),
		"interrupted": io.MultiReader(bytes.NewReader(good), iotest.ErrReader(io.ErrUnexpectedEOF)),
	} {
		err := writeBackup(path, response)
		after, _ := os.ReadFile(path)
		if files, _ := os.ReadDir(filepath.Dir(path)); err == nil || !bytes.Equal(after, good) || len(files) != 1 {
			t.Errorf("%s: %v, with the files %v", name, err, files)
		}
	}
}

func TestBackupSurvivesAPowerLoss(t *testing.T) {
	disk := powerloss.New(t)
	good, err := os.ReadFile("../../testdata/formats/events-1/backup.db")
	err = errors.Join(err, writeBackup(filepath.Join(disk.Root, "nightly.db"), bytes.NewReader(good)))
	if err != nil {
		t.Fatal(err)
	}
	disk.ExpectAllSynced()
}

func TestBackupPrintsOnlyAnIntactCopy(t *testing.T) {
	good, err := os.ReadFile("../../testdata/formats/events-1/backup.db")
	if err != nil {
		t.Fatal(err)
	}
	temporary := t.TempDir()
	t.Setenv("TMPDIR", temporary)

	var out bytes.Buffer
	err = printBackup(&out, bytes.NewReader(good[:len(good)/2]))
	if err == nil || out.Len() > 0 {
		t.Errorf("half a copy: %v, after %d bytes", err, out.Len())
	}
	err = printBackup(&out, bytes.NewReader(good))
	if err != nil || !bytes.Equal(out.Bytes(), good) {
		t.Errorf("a whole copy: %v, after %d of %d bytes", err, out.Len(), len(good))
	}
	left, _ := os.ReadDir(temporary)
	if len(left) > 0 {
		t.Errorf("TMPDIR still has %v", left)
	}

	t.Setenv("TMPDIR", filepath.Join(temporary, "missing"))
	err = printBackup(io.Discard, io.MultiReader(bytes.NewReader(good[:100]), iotest.ErrReader(io.ErrUnexpectedEOF)))
	if err == nil {
		t.Error("an interrupted response without TMPDIR is no error")
	}
}
