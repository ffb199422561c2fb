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

func backupCommand() command {
	return command{
		name: "backup", args: "[flags] FILE", summary: "write a consistent copy of the running server's state to a file",
		uses: localAPIVariables(), run: runBackup,
	}
}

func runBackup(c call) int {
	if len(c.args) != 1 || c.args[0] == "" {
		_, _ = fmt.Fprintln(c.stderr, "Usage: fjord backup [flags] FILE")
		return exitUsage
	}
	cfg, _, ok := load(c)
	if !ok {
		return exitFailure
	}
	ctx, cancel := context.WithTimeout(context.Background(), backupLimit)
	defer cancel()
	response, err := callServer(ctx, cfg, http.MethodGet, "/backup", nil, http.StatusOK)
	if err == nil {
		err = writeBackup(c.args[0], response.Body)
		_ = response.Body.Close()
	}
	if err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord backup:", err)
		return exitFailure
	}
	_, _ = fmt.Fprintf(c.stdout, "Wrote %s. Keep it private: it has the signing key and the credentials of components.\n", c.args[0])
	return exitOK
}

// writeBackup verifies the copy, because release 0.4.0 sends a damaged file as it is.
func writeBackup(path string, content io.Reader) error {
	return replacePrivately(path, content, func(draft string) error {
		switch err := statestore.Verify(draft); {
		case err == nil, errors.Is(err, statestore.ErrNewer): // a later release has verified its copy
			return nil
		case errors.Is(err, statestore.ErrUnreadable):
			return fmt.Errorf("the server's copy is damaged, so %s is unchanged. Keep your last backup: the server may refuse its state file at the next start", path)
		default:
			return fmt.Errorf("cannot verify the copy: %w", err)
		}
	})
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
