package file

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/component"
)

const maxPath = 4096 // bytes

// open opens the source, which no link and no ".." may lead out of the folder. Paths with
// a slash in front, or with those of Windows, are understood.
func (k Kind) open(r *request) (*os.File, error) {
	root, err := os.OpenRoot(k.Folder)
	if err != nil {
		return nil, component.ErrFileNotFound
	}
	defer root.Close()
	if len(r.path) > maxPath {
		return nil, openError(syscall.ENAMETOOLONG)
	}
	name := strings.TrimLeft(r.path, "/")
	if _, err := root.Stat(name); err != nil {
		name = strings.ReplaceAll(name, `\`, "/")
	}
	if !filepath.IsLocal(name) {
		return nil, component.ErrFilePath
	}
	r.path = name
	file, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a named pipe would block until it has a writer
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		return nil, component.ErrFileNotFound
	case err != nil && strings.Contains(err.Error(), "escapes"): // there is no name for it
		return nil, component.ErrFilePath
	case err != nil:
		return nil, openError(err)
	}
	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() {
		_ = file.Close()
		return nil, component.ErrFileNotFound
	}
	return file, nil
}

// openError tells a path that cannot work from a failure of the node.
func openError(err error) error {
	for _, cause := range []syscall.Errno{syscall.ENAMETOOLONG, syscall.ELOOP, syscall.EINVAL, syscall.EACCES, syscall.ENXIO, syscall.EOPNOTSUPP} {
		if errors.Is(err, cause) {
			return reason.Errorf(component.ErrFilePath, "%w", cause)
		}
	}
	return fmt.Errorf("open source: %w", err)
}
