package server

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/config"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

const (
	// questionSigningKeys reads a node's keyOffer.
	questionSigningKeys = "signing_keys"
	// questionRetiredKeys is that of release 0.4.0. It reads a list of generated keys.
	questionRetiredKeys = "retired_keys"
	// maxCopiedKeys bounds the work for an invalid token, which is checked against each key.
	maxCopiedKeys = 16
)

// keyOffer has a node's keys by their marks, because a link can reach any node. A record without its
// Key is of use only to a node that can derive it.
type keyOffer map[string]keyRecord

// offer reveals the earlier keys only over a private connection, and never a key of the settings.
func (r *keyring) offer(private bool) keyOffer {
	r.mu.Lock()
	defer r.mu.Unlock()
	offer := keyOffer{}
	for i, key := range r.all() {
		at := slices.IndexFunc(r.records, func(k keyRecord) bool { return k.Key == key.secret })
		if at < 0 {
			continue
		}
		k := r.records[at]
		if !private || i < r.inUse {
			k.Key = ""
		}
		offer[key.mark] = k
	}
	return offer
}

// adopt accepts and stores the keys of another node that this node's settings do not revoke.
func (r *keyring) adopt(offer keyOffer, private bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	derivable := map[string]string{}
	for key := range r.settings.derivable() {
		derivable[markOf(key)] = key
	}
	for _, mark := range slices.Sorted(maps.Keys(offer)) {
		k := offer[mark]
		if !private || k.Key == "" {
			k.Key = derivable[mark]
		}
		k, accepted := r.settings.review(k)
		if k.Key == "" || !accepted || r.has(k.Key) {
			continue
		}
		if len(r.all())-r.inUse >= maxCopiedKeys {
			return errors.New("too many earlier signing keys")
		}
		if err := r.accept(tokenKey{secret: k.Key}); err != nil {
			return err
		}
		r.records = append(r.records, k)
		r.store()
	}
	return nil
}

// privateLinks reports whether only nodes of the cluster can read or forge what nodes send each other.
func (s *server) privateLinks() bool {
	return s.cfg.Dist.TLS.Used() && s.cfg.Dist.TLS.Verify != config.VerifyNone
}

func (s *server) serveSigningKeys(context.Context, []byte) ([]byte, error) {
	return json.Marshal(s.keys.offer(s.privateLinks()))
}

// serveRetiredKeys omits the keys that end with a secret, because release 0.4.0 would keep them.
func (s *server) serveRetiredKeys(context.Context, []byte) ([]byte, error) {
	keys := []string{}
	for _, k := range s.keys.offer(s.privateLinks()) {
		if k.Key != "" && k.Source == "" && len(k.Until) == 0 {
			keys = append(keys, k.Key)
		}
	}
	return json.Marshal(keys)
}

// copyKeysOf is a nodes.Copy.
func (s *server) copyKeysOf(ctx context.Context, other nodes.Run) error {
	offer, err := nodes.Call[keyOffer](ctx, &s.nodes, other.Node, questionSigningKeys, nil)
	if errors.Is(err, nodes.ErrUnsupported) {
		offer, err = s.offerOfOlderNode(ctx, other.Node)
	}
	if refused := s.keys.adopt(offer, s.privateLinks()); refused != nil { // a retry would not help
		s.main.Warn("cannot copy earlier signing keys; this node may refuse older links", "node", other.Node, "error", refused)
	}
	return err
}

// offerOfOlderNode has the marks that the node advertises, and the generated keys that it shares.
func (s *server) offerOfOlderNode(ctx context.Context, node string) (keyOffer, error) {
	offer := keyOffer{}
	for _, mark := range s.cluster.KeysOf(node) {
		offer[mark] = keyRecord{}
	}
	response, err := s.cluster.AskNode(ctx, node, questionRetiredKeys, nil)
	if errors.Is(err, cluster.ErrUnknownQuestion) {
		return offer, nil
	}
	var keys []string
	if err == nil {
		err = json.Unmarshal(response, &keys)
	}
	for _, key := range keys[:min(len(keys), maxCopiedKeys)] {
		offer[markOf(key)] = keyRecord{Key: key}
	}
	return offer, err
}
