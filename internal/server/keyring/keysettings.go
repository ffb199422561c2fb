package keyring

import (
	"cmp"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/base/clusterkey"
	"github.com/fjord-media/fjord/internal/config"
)

// The variables from which a key is derived. They are stored, in keyRecord.Source.
const (
	fromClusterSecret = "FJ_CLUSTER_SECRET" //nolint:gosec // the name of a variable
	fromCookie        = "FJ_DIST_COOKIE"    // together with the API token
	// fromOld follows either for a key that needs the _OLD form of a variable.
	fromOld = "_OLD"
)

// keySettings decide which signing keys a node still accepts. They are not safe for concurrent use.
type keySettings struct {
	cfg config.Config
	// current and old are the marks of the keys that FJ_SECRET_KEY_BASE and FJ_CLUSTER_SECRET determine,
	// and of those that their _OLD forms determine.
	current, old []string
	stretched    map[cluster.SecretInput]string
}

func newKeySettings(cfg config.Config) *keySettings {
	k := &keySettings{cfg: cfg, stretched: map[cluster.SecretInput]string{}}
	base := ""
	if cfg.IsSet("FJ_SECRET_KEY_BASE") {
		base = string(cfg.SecretKeyBase)
	}
	k.current = marksOf(base, clusterKey(cfg.Dist.Secret))
	k.old = marksOf(string(cfg.OldSecretKeyBase), clusterKey(cfg.Dist.OldSecret))
	return k
}

// review is the rule for a key that Fjord has generated or derived. The key stays accepted whatever
// replaces it, until the operator revokes it in one of two ways:
//   - A secret from which it was derived has another value, and its _OLD form does not have the earlier one.
//   - A rotation of FJ_SECRET_KEY_BASE or FJ_CLUSTER_SECRET ends. Whoever had the old secret may have read the key.
//
// The result is the record as it is to be stored under these settings.
func (k *keySettings) review(r keyRecord) (_ keyRecord, accepted bool) {
	source := k.derivable()[r.Key]
	if source == "" && (k.has(r.Source) || strings.HasSuffix(r.Source, fromOld)) {
		return r, false
	}
	if slices.ContainsFunc(r.Until, func(mark string) bool { return !slices.Contains(k.old, mark) && !slices.Contains(k.current, mark) }) {
		return r, false
	}
	r.Source, r.Until = source, k.old
	if r.Key == clusterKey(k.cfg.Dist.Secret) { // the old cluster secret has not revealed the new one's key
		r.Until = slices.DeleteFunc(slices.Clone(r.Until), func(mark string) bool { return mark == markOf(clusterKey(k.cfg.Dist.OldSecret)) })
	}
	return r, true
}

// has reports whether the operator has set a source.
func (k *keySettings) has(source string) bool {
	d := k.cfg.Dist
	switch source {
	case fromClusterSecret:
		return d.Secret != ""
	case fromCookie:
		return k.cfg.IsSet(fromCookie) && (d.Secret == "" || string(d.Cookie) != clusterkey.Cookie(string(d.Secret)))
	}
	return false
}

// derivable has the source of each key that these settings can derive, unless anyone can derive it.
// A node accepts such a key only if it or another node has used it.
func (k *keySettings) derivable() map[string]string {
	c, sources := k.cfg, map[string]string{}
	if c.Dist.OldSecret != "" {
		sources[clusterKey(c.Dist.OldSecret)] = fromClusterSecret + fromOld
	}
	if c.Dist.Secret != "" {
		sources[clusterKey(c.Dist.Secret)] = fromClusterSecret
	}
	if !k.has(fromCookie) {
		return sources
	}
	for _, apiToken := range []config.Secret{c.ServerAPIToken, cmp.Or(c.OldAPIToken, c.ServerAPIToken)} {
		for _, cookie := range []config.Secret{c.Dist.Cookie, cmp.Or(c.Dist.OldCookie, c.Dist.Cookie)} {
			if apiToken.IsExample() && cookie.IsExample() {
				continue
			}
			source := fromCookie
			if apiToken != c.ServerAPIToken || cookie != c.Dist.Cookie {
				source += fromOld
			}
			for _, key := range k.derive(apiToken, cookie) {
				sources[key.secret] = source
			}
		}
	}
	return sources
}

// derive returns the key of a token and a cookie that is hard to guess from a peer token, and then the
// plain one, with which stored links may be signed. It returns none if the two are not secret enough.
func (k *keySettings) derive(apiToken, cookie config.Secret) []tokenKey {
	in := cluster.SecretInput{Clustered: true, Development: k.cfg.Development, APIToken: string(apiToken), Cookie: string(cookie)}
	plain, source := cluster.ChooseSecret(in)
	if source != cluster.SecretDerived {
		return nil
	}
	stretched, known := k.stretched[in]
	if !known {
		stretched = cluster.StretchSecret(in)
		k.stretched[in] = stretched
		debug.FreeOSMemory() // Argon2id takes more memory than an idle server
	}
	if stretched == "" {
		return []tokenKey{{secret: plain, originals: true}}
	}
	return []tokenKey{{secret: stretched, originals: true}, {secret: plain, originals: true}}
}

// clusterKey is "" without a secret.
func clusterKey(secret config.Secret) string {
	if secret == "" {
		return ""
	}
	return clusterkey.SigningKey(string(secret))
}

// markOf names a key without revealing it. It is "" without a key, or if the key cannot sign.
func markOf(key string) string {
	if key == "" {
		return ""
	}
	signer, err := token.New(key)
	if err != nil {
		return ""
	}
	return signer.Mark()
}

func marksOf(keys ...string) (marks []string) {
	for _, key := range keys {
		if mark := markOf(key); mark != "" && !slices.Contains(marks, mark) {
			marks = append(marks, mark)
		}
	}
	return marks
}
