package domain

import (
	"context"
	"fmt"
	"log/slog"
	"path"
	"sync"

	"github.com/caddyserver/certmagic"

	"github.com/fjord-media/fjord/internal/config"
)

// clusterStorage is a certmagic.Storage whose lock and pending challenge reach both the nodes
// that share its folder and those of the group.
type clusterStorage struct {
	certmagic.Storage // the folder
	group             *group
	log               *slog.Logger
	challengeKey      string
	unwritten         sync.Map // values that the folder has refused, by key
	folderLocked      bool     // belongs to the lock's holder
}

func caFolder(cfg config.Config) string {
	issuer := certmagic.ACMEIssuer{CA: cfg.ACME.Directory}
	return path.Join("acme", certmagic.StorageKeys.Safe(issuer.IssuerKey()))
}

func newClusterStorage(cfg config.Config, g *group, log *slog.Logger) *clusterStorage {
	return &clusterStorage{
		Storage: folderStorage{&certmagic.FileStorage{Path: cfg.ACME.StoragePath}}, group: g, log: log,
		challengeKey: path.Join(caFolder(cfg), "challenge_tokens", cfg.Domain+".json"),
	}
}

// Store makes the value available to Load even if it returns an error. The challenge is sent to
// the group beforehand, so that no request from the Internet causes one between nodes.
func (s *clusterStorage) Store(ctx context.Context, key string, value []byte) error {
	if key == s.challengeKey {
		s.group.update(func(own *status) { own.Challenge = value })
		s.group.exchange(ctx)
	}
	err := s.Storage.Store(ctx, key, value)
	if err != nil {
		s.unwritten.Store(key, value)
	} else {
		s.unwritten.Delete(key)
	}
	return err
}

// Load implements certmagic.Storage.
func (s *clusterStorage) Load(ctx context.Context, key string) ([]byte, error) {
	if key == s.challengeKey {
		if value := s.group.challenge(); value != nil {
			return value, nil
		}
	}
	kept, _ := s.unwritten.Load(key)
	if value, ok := kept.([]byte); ok {
		return value, nil
	}
	return s.Storage.Load(ctx, key)
}

// Delete implements certmagic.Storage.
func (s *clusterStorage) Delete(ctx context.Context, key string) error {
	if key == s.challengeKey {
		s.group.update(func(own *status) { own.Challenge = nil })
	}
	s.unwritten.Delete(key)
	return s.Storage.Delete(ctx, key)
}

// Lock fails only when ctx ends. The lock saves duplicate orders, so a folder that cannot be
// locked must not let the certificate expire.
func (s *clusterStorage) Lock(ctx context.Context, name string) error {
	limited, cancel := context.WithTimeout(ctx, 3*attemptLimit)
	defer cancel()
	err := s.group.lock(limited)
	if err == nil {
		err = s.Storage.Lock(limited, name)
	}
	if s.folderLocked = err == nil; s.folderLocked {
		return nil
	}
	s.log.Debug(fmt.Sprintf("The certificate's storage is not locked: %v", err))
	return ctx.Err()
}

// Unlock implements certmagic.Locker.
func (s *clusterStorage) Unlock(ctx context.Context, name string) error {
	defer s.group.unlock(ctx)
	if !s.folderLocked {
		return nil
	}
	return s.Storage.Unlock(ctx, name)
}
