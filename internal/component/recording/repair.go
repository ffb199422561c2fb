package recording

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/fjord-media/fjord/internal/component/media/mediafile"
	"github.com/fjord-media/fjord/internal/component/media/mp4"
)

// Repair cuts each file of an interrupted recording back to its last whole fragment or term.
func Repair(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		name := filepath.Join(dir, e.Name())
		info, unknown := e.Info()
		switch {
		case unknown == nil && info.Size() == 0 && listed(e.Name()), strings.HasSuffix(name, unfinishedSuffix) && listed(strings.TrimSuffix(e.Name(), unfinishedSuffix)):
			err = errors.Join(err, os.Remove(name))
		case filepath.Ext(name) == ".mp4":
			err = errors.Join(err, mp4.Repair(name))
		case filepath.Ext(name) == ".webm":
			err = errors.Join(err, mp4.Truncate(name, mediafile.WholeWebMLength))
		case filepath.Ext(name) == ".msr":
			err = errors.Join(err, mp4.Truncate(name, wholeRawLength))
		}
	}
	return err
}

// wholeRawLength is the length of an msr file up to the end of its last whole term.
func wholeRawLength(file io.ReaderAt, size int64) (whole int64) {
	var head [8]byte
	for at := int64(len(rawMagic)); ; whole = at {
		if _, err := file.ReadAt(head[:], at); err != nil || !bytes.HasPrefix(head[:], termMagic) {
			return whole
		}
		if at += int64(len(head)) + int64(binary.BigEndian.Uint32(head[4:])); at > size {
			return whole
		}
	}
}
