package keyring

import (
	"errors"
	"maps"
	"slices"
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
