package keyring

import (
	"sync/atomic"

	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// sealingKeysGroup of the table of keys has each generated key that has sealed a shared record, under its mark.
const sealingKeysGroup = "sealing"

// recordSealer copies a generated key into the state file before the first record that needs it, because
// a backup has no other file.
type recordSealer struct {
	*store.Uploads
	state  *statestore.Store
	copied atomic.Bool
}

// Seal implements statestore.Sealer.
func (r *recordSealer) Seal(secret string) ([]byte, error) {
	if !r.copied.Load() {
		key, err := r.GeneratedKey()
		if err != nil {
			return nil, err
		}
		if key != nil {
			r.state.Put(statestore.Keys, sealingKeysGroup, markOf(string(key)), key)
		}
		r.copied.Store(true)
	}
	return r.Uploads.Seal(secret)
}
