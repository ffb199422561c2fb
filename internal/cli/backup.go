package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// backupLimit bounds the download from the local server.
const backupLimit = 10 * time.Minute

// standardOutput is the argument that stands for it. "./-" names a file.
const standardOutput = "-"

func backupCommand() command {
	return command{
		name: "backup", args: "[flags] FILE", summary: "write a consistent copy of the running server's state to a file, or with - to standard output",
		uses: localAPIVariables(), run: runBackup,
	}
}

func runBackup(c call) int {
	if len(c.args) != 1 || c.args[0] == "" {
		_, _ = fmt.Fprintln(c.stderr, "Usage: fjord backup [flags] FILE")
		return exitUsage
	}
	target := c.args[0]
	if target == standardOutput && isTerminal(c.stdout) {
		_, _ = fmt.Fprintln(c.stderr, "fjord backup: standard output is a terminal, which would corrupt the copy. "+
			"Redirect it to a file, and run docker or kubectl without -t")
		return exitUsage
	}

	cfg, _, ok := load(c)
	if !ok {
		return exitFailure
	}
	ctx, cancel := context.WithTimeout(context.Background(), backupLimit)
	defer cancel()
	response, err := callServer(ctx, cfg, http.MethodGet, "/backup", nil, http.StatusOK)
	if err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord backup:", err)
		return exitFailure
	}
	defer func() { _ = response.Body.Close() }()

	messages := c.stdout
	if target == standardOutput {
		messages = c.stderr
		target = "the copy to standard output"
		err = printBackup(c.stdout, response.Body)
	} else {
		err = writeBackup(target, response.Body)
	}
	if err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord backup:", err)
		return exitFailure
	}

	_, _ = fmt.Fprintf(messages, "Wrote %s. Keep it private: it has the signing key and the credentials of components.\n", target)
	if c.args[0] != standardOutput && !statestore.IsRestorable(target) {
		_, _ = fmt.Fprintln(messages, "When you restore it, give it a name such as backup.db, because a server ignores other files.")
	}
	return exitOK
}

func writeBackup(path string, content io.Reader) error {
	return replacePrivately(path, content, func(draft string) error {
		return verifyBackup(draft, path+" is unchanged")
	})
}

// printBackup verifies the copy in a temporary file first. A container with a read-only root cannot have
// one. Its server is the same program, which has verified the copy, and an interrupted response is an error.
func printBackup(out io.Writer, content io.Reader) error {
	draft, err := os.CreateTemp("", "fjord-backup-*")
	if err == nil {
		defer func() { _ = draft.Close() }()
		err = fillDraft(draft, content)
		if err != nil {
			return err
		}
		content = draft
	}

	_, err = io.Copy(out, content)
	if err == nil {
		err = syncIfFile(out)
	}
	if err != nil {
		return fmt.Errorf("the copy on standard output is incomplete: %w", err)
	}
	return nil
}

// fillDraft leaves a verified copy open at its beginning, and without a name, so that SIGPIPE leaves no keys behind.
func fillDraft(draft *os.File, content io.Reader) error {
	defer func() { _ = os.Remove(draft.Name()) }()

	_, err := io.Copy(draft, content)
	if err != nil {
		return fmt.Errorf("cannot receive the copy in %s, the folder of TMPDIR: %w", os.TempDir(), err)
	}
	err = verifyBackup(draft.Name(), "nothing was written")
	if err != nil {
		return err
	}

	_, err = draft.Seek(0, io.SeekStart)
	return err
}

// syncIfFile also reveals the write errors that a network file system reports late.
func syncIfFile(out io.Writer) error {
	file, isFile := out.(*os.File)
	if !isFile {
		return nil
	}
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return err
	}
	return durable.SyncFile(file)
}

// verifyBackup keeps a damaged copy from replacing a good one. effect is what a damaged copy means for the target.
func verifyBackup(draft, effect string) error {
	switch err := statestore.Verify(draft); {
	case err == nil, errors.Is(err, statestore.ErrNewer): // a later release has verified its copy
		return nil
	case errors.Is(err, statestore.ErrUnreadable):
		return fmt.Errorf("the server's copy is damaged, so %s. Keep your last backup: the server may refuse its state file at the next start", effect)
	default:
		return fmt.Errorf("cannot verify the copy: %w", err)
	}
}

func writePrivately(path string, content []byte) error {
	return replacePrivately(path, bytes.NewReader(content), func(string) error { return nil })
}

// replacePrivately replaces a file only by a complete and verified one, which has mode 0600.
func replacePrivately(path string, content io.Reader, verify func(draft string) error) error {
	info, err := os.Lstat(path)
	if err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s exists and is not a regular file", path)
	}
	// A server would continue to write to the replaced file, and lose those changes at its next start.
	if store.Held(path) {
		return fmt.Errorf("%s is in use, probably as a server's state file. Name another file for the copy", path)
	}
	return durable.Replace(path, durable.SharedDraft(path), func(draft string) error {
		file, err := os.OpenFile(draft, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return fmt.Errorf("cannot write %s: %w", path, err)
		}
		_, err = io.Copy(file, content)
		err = errors.Join(err, file.Close())
		if err != nil {
			return err
		}
		return verify(draft)
	})
}
