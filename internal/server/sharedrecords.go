package server

import (
	"context"
	"log/slog"
	"sync/atomic"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
	"github.com/fjord-media/fjord/internal/state/statestore"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// sealingKeysGroup of the table of keys has each generated key that has sealed a shared record, under its mark.
const sealingKeysGroup = "sealing"

func (f *frontend) recordOptions(log *slog.Logger) sharedrecord.Options {
	s := f.server
	return sharedrecord.Options{Store: s.state, Sealer: &recordSealer{Uploads: f.recordings.Uploads, state: s.state}, Nodes: &s.nodes, Registry: &f.records, Logger: log}
}

// recordSealer copies a generated key into the state file before the first record that needs it, because
// a backup has no other file.
type recordSealer struct {
	*store.Uploads
	state  *statestore.Store
	copied atomic.Bool
}

// Seal implements sharedrecord.Sealer.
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

// sealingKeys are the copies of recordSealer.
func (s *server) sealingKeys() (keys [][]byte) {
	_ = s.state.Group(statestore.Keys, sealingKeysGroup, func(r statestore.Record) error { // openKeyring has read this table
		keys = append(keys, append([]byte(nil), r.Value...))
		return nil
	})
	return keys
}

// unsharedRecords offers the records to the other nodes, and lists those that no node which stays has taken.
func (s *server) unsharedRecords(ctx context.Context, staying []string) (list []overview.Unshared) {
	for _, kind := range s.frontend.records.SendAll(ctx, staying) {
		list = append(list, overview.Unshared{Kind: overview.UnsharedRecord, Text: "the stored records of the kind " + kind})
	}
	return list
}

// oldUploadKeys are the keys with which earlier runs may have sealed uploads and shared records.
func (s *server) oldUploadKeys() [][]byte {
	cfg := s.cfg
	// Without a configured key, journals of version 1 were sealed with the derived one.
	derived, _ := cluster.ChooseSecret(cluster.SecretInput{
		Clustered: true, Development: true, APIToken: string(cfg.ServerAPIToken), Cookie: string(cfg.Dist.Cookie),
	})
	keys := append(s.sealingKeys(), []byte(derived))
	if key := clusterKey(cfg.Dist.Secret); key != "" { // release 0.4.0 sealed with it, and did not store it
		keys = append(keys, []byte(key))
	}
	for _, key := range s.keys.all() {
		keys = append(keys, []byte(key.secret))
	}
	return keys
}
