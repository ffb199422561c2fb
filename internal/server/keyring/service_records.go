package keyring

import (
	"context"
	"log/slog"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// RecordOptions are those of a set of shared records.
func (s *Service) RecordOptions(log *slog.Logger) sharedrecord.Options {
	return sharedrecord.Options{Store: s.opts.Store, NoStore: s.opts.NoStore, Nodes: s.opts.Nodes, Registry: &s.records, Logger: log}
}

// RunRecords keeps the shared records equal to those of the other nodes, until ctx is done.
func (s *Service) RunRecords(ctx context.Context) error { return s.records.Run(ctx) }

// unsharedRecords offers the records to the other nodes, and lists those that no node which stays has taken.
func (s *Service) unsharedRecords(ctx context.Context, staying []string) (list []overview.Unshared) {
	for _, kind := range s.records.SendAll(ctx, staying) {
		list = append(list, overview.Unshared{Kind: overview.UnsharedRecord, Text: "the stored records of the kind " + kind})
	}
	return list
}

// OldUploadKeys are the keys with which earlier runs may have sealed uploads and shared records.
func (s *Service) OldUploadKeys() [][]byte {
	cfg := s.opts.Config
	// Without a configured key, journals of version 1 were sealed with the derived one.
	derived, _ := cluster.ChooseSecret(cluster.SecretInput{
		Clustered: true, Development: true, APIToken: string(cfg.ServerAPIToken), Cookie: string(cfg.Dist.Cookie),
	})
	keys := append(s.opts.Store.GeneratedKeys(), []byte(derived))
	if key := clusterKey(cfg.Dist.Secret); key != "" { // release 0.4.0 sealed with it, and did not store it
		keys = append(keys, []byte(key))
	}
	for _, key := range s.keys.all() {
		keys = append(keys, []byte(key.secret))
	}
	return keys
}

// UnreadableRecords is sharedrecord.Registry.Unreadable.
func (s *Service) UnreadableRecords() map[string]int { return s.records.Unreadable() }
