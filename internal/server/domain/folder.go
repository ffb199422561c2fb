package domain

import (
	"context"
	"os"
	"path/filepath"

	"github.com/caddyserver/certmagic"

	"github.com/fjord-media/fjord/internal/base/durable"
)

// folderStorage replaces the writes of certmagic.FileStorage, which does not sync folders.
type folderStorage struct{ *certmagic.FileStorage }

// Store implements certmagic.Storage.
func (s folderStorage) Store(_ context.Context, key string, value []byte) error {
	return writePrivately(s.Filename(key), value)
}

// Delete implements certmagic.Storage.
func (s folderStorage) Delete(_ context.Context, key string) error {
	return durable.RemoveAll(s.Filename(key))
}

// writePrivately replaces a file that other nodes may share.
func writePrivately(name string, data []byte) error {
	err := durable.MkdirAll(filepath.Dir(name), 0o700)
	if err != nil {
		return err
	}
	return durable.Replace(name, durable.SharedDraft(name), func(draft string) error { return os.WriteFile(draft, data, 0o600) })
}
