package recording

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestNamesOfARoomReadNoOtherRoom(t *testing.T) {
	const part = partPrefix + "2026-12-26 01:02:03.000000Z"
	library := &Library{Root: t.TempDir()}
	allocations := func(rooms int) float64 {
		for i := range rooms {
			for _, dir := range library.dirs(fmt.Sprint(i), part) {
				if err := os.MkdirAll(dir, 0o700); err != nil {
					t.Fatal(err)
				}
			}
		}
		return testing.AllocsPerRun(5, func() {
			names, err := library.Names("0")
			if err != nil || len(names) != 1 || names[0].Started.IsZero() {
				t.Fatal(names, err)
			}
		})
	}
	if one, many := allocations(1), allocations(100); many > 1.5*one {
		t.Errorf("%v allocations with one room, and %v with 100", one, many)
	}
	for _, room := range []string{"..", ".", "0/../1", filepath.Join("..", Folder, "1")} {
		if names, err := library.Names(room); len(names) > 0 || err != nil {
			t.Errorf("%q has %v: %v", room, names, err)
		}
	}
}

func TestUnreadableFolderIsNoMissingRecording(t *testing.T) {
	library := &Library{Root: t.TempDir()}
	if _, err := library.Describe("r", partPrefix); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("without folders: %v", err)
	}
	if err := os.WriteFile(filepath.Join(library.Root, Folder), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	_, listed := library.Names("r")
	if _, err := library.Describe("r", partPrefix); err == nil || errors.Is(err, fs.ErrNotExist) || listed == nil {
		t.Errorf("with a file in place of the folder: %v, %v", err, listed)
	}
}
