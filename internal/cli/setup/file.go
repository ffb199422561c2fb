package setup

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/user"
	"strconv"
	"syscall"

	"github.com/fjord-media/fjord/internal/base/textfile"
)

// Header begins a new file.
const Header = "# The settings of a Fjord server. `man fjord` describes all variables. Restart the server after a change.\n"

// templateSum is the SHA-256 of the packaged fjord.env. That has only comments, which the new ones replace.
const templateSum = "b1424ddce1abe2d224d3119045363bd61374eb615f00170cf90115ea59bb719f"

// File is an environment file, which need not exist yet.
type File struct {
	Path string
	// ForService gives a new file to the service's group, as the package does, so that its members can run fjord check.
	ForService bool

	data    []byte
	missing bool
	blank   bool // it has nothing of the user's
}

// ReadFile refuses a file that could not be extended safely.
func ReadFile(path string) (File, error) {
	f := File{Path: path}
	info, err := os.Stat(path)
	if path == "-" || (err == nil && !info.Mode().IsRegular()) {
		return f, fmt.Errorf("%s is not a regular file; --print writes the settings to standard output", path)
	}

	data, err := textfile.Read(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return f, err
	}
	if bytes.IndexByte(data, 0) >= 0 {
		return f, fmt.Errorf("%s is not UTF-8. Save it as UTF-8 first", path)
	}

	f.missing = err != nil
	sum := sha256.Sum256(data)
	f.data, f.blank = data, len(data) == 0 || hex.EncodeToString(sum[:]) == templateSum
	return f, nil
}

// Add appends text in place, which keeps the file's owner and any link to it. It restricts the file first.
// After a failure, as on a full disk, the file has its earlier text, so that a second run sees no half of the settings.
func (f File) Add(text string) error {
	file, err := os.OpenFile(f.Path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	err = f.restrict(file)
	if err == nil {
		err = f.checkUnchanged()
	}
	if err == nil {
		err = f.write(file, text)
	}
	return errors.Join(err, file.Close())
}

// checkUnchanged refuses a file that was edited while the command waited for answers, because write would cut the edit off.
func (f File) checkUnchanged() error {
	data, err := textfile.Read(f.Path)
	if err == nil && !bytes.Equal(data, f.data) {
		err = fmt.Errorf("%s has changed meanwhile, so nothing was added. Run the command again", f.Path)
	}
	return err
}

// appender is an os.File with O_APPEND.
type appender interface {
	io.StringWriter
	Truncate(size int64) error
	Sync() error
}

func (f File) write(file appender, text string) error {
	kept := f.data
	if f.blank {
		kept, text = nil, Header+text
	}
	if bytes.HasSuffix(kept, []byte(`\`)) {
		text = "\n" + text // the backslash joins the next line to its value
	}

	err := file.Truncate(int64(len(kept)))
	if err == nil {
		_, err = file.WriteString(text)
	}
	if err == nil {
		err = file.Sync()
	}
	if err != nil {
		undone := file.Truncate(int64(len(kept)))
		if undone == nil {
			_, undone = file.WriteString(string(f.data[len(kept):]))
		}
		return errors.Join(err, undone)
	}
	return nil
}

// restrict leaves access to the owner, and to the group if that is the service's.
func (f File) restrict(file *os.File) error {
	info, err := file.Stat()
	if err != nil {
		return err
	}

	group := serviceGroup()
	if f.missing && f.ForService && group >= 0 && file.Chown(-1, group) == nil {
		return file.Chmod(0o640)
	}

	allowed := fs.FileMode(0o600)
	stat, known := info.Sys().(*syscall.Stat_t)
	if known && int(stat.Gid) == group {
		allowed = 0o640
	}
	return file.Chmod(info.Mode().Perm() & allowed)
}

// serviceGroup is -1 on a machine without the service.
func serviceGroup() int {
	group, err := user.LookupGroup("fjord")
	if err != nil {
		return -1
	}
	id, err := strconv.Atoi(group.Gid)
	if err != nil {
		return -1
	}
	return id
}
