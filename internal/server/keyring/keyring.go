package keyring

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// The groups of the table of keys.
const (
	// generatedKeyGroup has the key that a node without a shared secret signs with.
	generatedKeyGroup = "generated"
	// acceptedKeysGroup has a keyRecord under each key's mark. It is the format keys-1.
	acceptedKeysGroup = "accepted"
	// copiedKeysGroup is where release 0.4.0 stored the generated keys of other nodes.
	copiedKeysGroup = "copied"
)

// keyRecord is a signing key that Fjord has generated or derived. A key that the operator has set is never stored.
type keyRecord struct {
	Key    string `json:"key,omitempty"`
	Source string `json:"source,omitempty"` // the variable from which the settings derive it, if they do
	// Until has the marks of the secrets that are being rotated. The key ends with any of them.
	Until []string `json:"until,omitempty"`
}

// tokenKey is a key of peer tokens, invitations, stream keys and signed URLs.
type tokenKey struct {
	secret string
	// originals: nodes of the original know this key, or no other of this node's.
	originals bool
	mark      string
}

// keyring has all signing keys of a node: those of its settings, and then the earlier ones that
// keySettings.review accepts. Keys are added at any time, but only a start removes one.
type keyring struct {
	state *statestore.Store
	// allAccept reports whether all connected nodes accept a key.
	allAccept func(mark string, originals bool) bool
	generated string // the stored key of this node; "": none
	revoked   int    // how many keys this start has deleted

	signer *token.Signer
	keys   atomic.Pointer[[]tokenKey] // in the order of preference
	inUse  int                        // how many of keys are those of the settings

	mu       sync.Mutex
	settings *keySettings
	records  []keyRecord
}

// openKeyring reads the stored keys, without those that the settings revoke. Call use before anything else.
func openKeyring(state *statestore.Store, settings *keySettings, allAccept func(mark string, originals bool) bool) (*keyring, error) {
	r := &keyring{state: state, settings: settings, allAccept: allAccept}
	var stored, bare []keyRecord
	err := cmp.Or(
		state.Group(statestore.Keys, acceptedKeysGroup, func(record statestore.Record) error {
			var k keyRecord
			if json.Unmarshal(record.Value, &k) != nil || k.Key == "" {
				return errors.New("a signing key is unreadable")
			}
			stored = append(stored, k)
			return nil
		}),
		state.Group(statestore.Keys, copiedKeysGroup, func(record statestore.Record) error {
			bare = append(bare, keyRecord{Key: string(record.Value)})
			return nil
		}),
		state.Group(statestore.Keys, generatedKeyGroup, func(record statestore.Record) error {
			r.generated = string(record.Value)
			bare = append(bare, keyRecord{Key: r.generated})
			return nil
		}),
	)
	seen := map[string]bool{"": true}
	for _, k := range append(stored, bare...) {
		if seen[k.Key] {
			continue
		}
		seen[k.Key] = true
		if k, accepted := settings.review(k); accepted {
			r.records = append(r.records, k)
			continue
		}
		if r.revoked++; k.Key == r.generated {
			r.generated = ""
			state.Drop(statestore.Keys, generatedKeyGroup)
		}
	}
	return r, err
}

// use sets the keys of the settings, the newest first, and stores those that are derived.
func (r *keyring) use(keys []tokenKey) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.keys.Store(&[]tokenKey{})
	r.inUse = len(keys)
	for _, key := range keys {
		r.records = slices.DeleteFunc(r.records, func(k keyRecord) bool { return k.Key == key.secret })
		if source := r.settings.derivable()[key.secret]; source != "" {
			r.records = append(r.records, keyRecord{Key: key.secret, Source: source})
		}
		if err := r.accept(key); err != nil {
			return err
		}
	}
	for _, k := range r.records {
		if r.has(k.Key) {
			continue
		}
		if err := r.accept(tokenKey{secret: k.Key}); err != nil {
			return err
		}
	}
	r.store()
	r.state.Drop(statestore.Keys, copiedKeysGroup)
	return nil
}

func (r *keyring) store() {
	records := map[string][]byte{}
	for _, k := range r.records {
		records[markOf(k.Key)], _ = json.Marshal(k) //nolint:errchkjson // it has only strings
	}
	r.state.Replace(statestore.Keys, acceptedKeysGroup, records)
}

// accept appends a key to the signer's.
func (r *keyring) accept(key tokenKey) error {
	signer, err := token.New(key.secret)
	if err != nil {
		return err
	}
	key.mark = signer.Mark()
	keys := append(slices.Clone(r.all()), key)
	r.keys.Store(&keys)
	signer = signer.Replacing(nil, func() bool { return r.signing() >= len(keys) })
	if r.signer == nil {
		r.signer = signer
	} else {
		r.signer.Accept(signer)
	}
	return nil
}

// signing is the index of the first key that all connected nodes accept, so that a rolling restart
// changes the key when it is complete. Without such a key, it is the oldest of the settings.
func (r *keyring) signing() int {
	if i := slices.IndexFunc(r.all(), func(k tokenKey) bool { return r.allAccept(k.mark, k.originals) }); i >= 0 {
		return i
	}
	return r.inUse - 1
}

func (r *keyring) all() []tokenKey { return *r.keys.Load() }

func (r *keyring) has(key string) bool {
	return slices.ContainsFunc(r.all(), func(k tokenKey) bool { return k.secret == key })
}

// marks are in the order of preference, because other nodes keep only the first ones.
func (r *keyring) marks() (marks []string) {
	for _, key := range r.all() {
		marks = append(marks, key.mark)
	}
	return marks
}

// derived lists the accepted keys that come from one of the sources.
func (r *keyring) derived(sources ...string) (keys []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, k := range r.records {
		if slices.Contains(sources, strings.TrimSuffix(k.Source, fromOld)) {
			keys = append(keys, k.Key)
		}
	}
	return keys
}
