package server

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/config"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/statestore"
)

const (
	// questionRetiredKeys reads a node's retired signing keys.
	questionRetiredKeys = "retired_keys"
	// copiedKeysGroup has the retired keys of other nodes, each under its mark.
	copiedKeysGroup = "copied"
	// maxRetiredKeys bounds the work for an invalid token, which is checked against each key.
	maxRetiredKeys = 16
)

// retiredKeys are the generated keys of servers that ran alone before they joined the cluster. Every
// node stores and accepts them, because links of that time can reach any node. None signs with them.
// A single server accepts them too, and adds the key of the cluster that it has left.
// The set only grows, until a rotation of the signing key deletes it.
type retiredKeys struct {
	state  *statestore.Store
	signer *token.Signer

	mu   sync.Mutex
	keys []string
}

// openRetiredKeys returns nil if this node of a cluster must not exchange keys.
func (s *server) openRetiredKeys() (*retiredKeys, error) {
	if s.cfg.OldSecretKeyBase != "" {
		s.state.Drop(statestore.Keys, copiedKeysGroup)
		return nil, nil
	}
	if tls := s.cfg.Dist.TLS; s.cfg.Dist.Enabled && (!tls.Used() || tls.Verify == config.VerifyNone) {
		return nil, nil
	}
	r := &retiredKeys{state: s.state, signer: s.frontend.tokens}
	for _, key := range s.keys {
		if key.retired {
			r.keys = append(r.keys, key.secret)
		}
	}
	var stored []string
	err := s.state.Groups(statestore.Keys, func(group string, records []statestore.Record) error {
		for _, record := range records {
			if group == copiedKeysGroup {
				stored = append(stored, string(record.Value))
			}
		}
		return nil
	})
	if err = errors.Join(err, r.add(stored)); err != nil || s.cfg.Dist.Enabled {
		return r, err
	}
	former, err := s.state.Get(statestore.Keys, clusterKeyGroup, "")
	if string(former) != s.keys[0].secret {
		if err := r.add([]string{string(former)}); err != nil {
			s.main.Warn("the links of this server's former cluster are no longer valid", "error", err)
		}
	}
	return r, err
}

func (r *retiredKeys) add(keys []string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, key := range keys {
		if key == "" || slices.Contains(r.keys, key) {
			continue
		}
		if len(r.keys) >= maxRetiredKeys {
			return errors.New("too many keys of former single servers")
		}
		signer, err := token.New(key)
		if err != nil {
			return err
		}
		r.keys = append(r.keys, key)
		r.signer.Accept(signer)
		r.state.Put(statestore.Keys, copiedKeysGroup, signer.Mark(), []byte(key))
	}
	return nil
}

func (r *retiredKeys) serve(context.Context, []byte) ([]byte, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return json.Marshal(r.keys)
}

func (r *retiredKeys) copyFrom(ctx context.Context, c *cluster.Cluster, node string) error {
	if r == nil {
		return nil
	}
	response, err := c.AskNode(ctx, node, questionRetiredKeys, nil)
	if errors.Is(err, cluster.ErrUnknownQuestion) || errors.Is(err, context.Canceled) {
		return nil
	}
	var keys []string
	if err == nil {
		err = json.Unmarshal(response, &keys)
	}
	return errors.Join(err, r.add(keys))
}
