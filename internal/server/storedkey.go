package server

import (
	"context"

	"github.com/fjord-media/fjord/internal/statestore"
)

// generatedKeyGroup is the record of the signing key that a node without a shared secret generates.
const generatedKeyGroup = "generated"

// loadGeneratedKey returns "" if the node has stored none.
func loadGeneratedKey(state *statestore.Store) (key string, err error) {
	err = state.Groups(statestore.Keys, func(group string, records []statestore.Record) error {
		if group == generatedKeyGroup {
			key = string(records[0].Value)
		}
		return nil
	})
	return key, err
}

// keepGeneratedKey stores the key with which this node signs. If the disk fails, the store retries,
// and it writes the key before or with any room.
func (s *server) keepGeneratedKey(ctx context.Context, key string) {
	s.restartedAt = s.began.UnixMilli()
	s.state.Put(statestore.Keys, generatedKeyGroup, "", []byte(key))
	_ = s.state.Await(ctx, statestore.Keys, generatedKeyGroup) // the store logs the cause
}

// acceptGeneratedKey keeps the links of a node valid that has got a configured or a derived key. An
// operator who names the old key of a rotation has named the only other one that is valid.
func (s *server) acceptGeneratedKey(key string) {
	if s.cfg.OldSecretKeyBase != "" {
		s.main.Info("Deleting the generated signing key, because FJ_SECRET_KEY_BASE is being rotated")
		s.state.Drop(statestore.Keys, generatedKeyGroup)
		return
	}
	s.keys = append(s.keys, tokenKey{secret: key, retired: true})
}

// clusterKeyGroup is the record of the signing key that a node derives from the secrets of its cluster.
// Those variables go when the node becomes a single server, and openRetiredKeys then accepts the key.
const clusterKeyGroup = "cluster"

// keepClusterKey replaces the key at each start in a cluster, so a changed secret ends the earlier one.
func (s *server) keepClusterKey(derived bool) {
	switch {
	case derived:
		s.state.Put(statestore.Keys, clusterKeyGroup, "", []byte(s.keys[0].secret))
	case s.cfg.Dist.Enabled || s.cfg.OldSecretKeyBase != "":
		s.state.Drop(statestore.Keys, clusterKeyGroup)
	}
}
