package server

import (
	"cmp"
	"context"
	"log/slog"
	"runtime/debug"
	"slices"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/config"
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/clusterkey"
	"github.com/fjord-media/fjord/internal/diagnostics"
)

// settleSecret decides about the key of peer tokens before anything uses it.
func (s *server) settleSecret(ctx context.Context) error {
	c := &s.cfg
	stored, err := loadGeneratedKey(s.state)
	if err != nil {
		return err
	}
	in := cluster.SecretInput{
		Random: cmp.Or(stored, string(c.SecretKeyBase)), Clustered: c.Dist.Enabled, Development: c.Development,
		APIToken: string(c.ServerAPIToken), Cookie: string(c.Dist.Cookie),
	}
	if c.IsSet("FJ_SECRET_KEY_BASE") {
		in.Configured = string(c.SecretKeyBase)
	}
	key, source := cluster.ChooseSecret(in)
	c.SecretKeyBase = config.Secret(key)
	s.keys = []tokenKey{{secret: key, originals: true}}
	if old := string(c.OldSecretKeyBase); old != "" {
		s.keys = []tokenKey{{secret: key}, {secret: old, originals: true}}
	}
	severity := func(open slog.Level) slog.Level {
		if diagnostics.IsLoopback(c.IP.String()) && diagnostics.IsLoopback(diagnostics.HostOf(c.Host)) {
			return slog.LevelInfo // whoever tries a cluster on one machine has nothing to do
		}
		return open
	}
	switch source {
	case cluster.SecretDerived:
		s.keys = derivedKeys(in, string(c.OldAPIToken), string(c.Dist.OldCookie))
		debug.FreeOSMemory() // most of what the server has used so far, and it needs no more such
		s.main.Log(ctx, severity(slog.LevelWarn), "FJ_SECRET_KEY_BASE is not set: the key of peer tokens is derived from FJ_SERVER_API_TOKEN and FJ_DIST_COOKIE. "+
			"Set it to the same value on every node to have tokens that Fishjam nodes accept too")
	case cluster.SecretAlone:
		s.main.Log(ctx, severity(slog.LevelError), "FJ_SECRET_KEY_BASE is not set, and FJ_DIST_COOKIE or FJ_SERVER_API_TOKEN is a well-known one: "+
			"peer tokens are valid on this node only. Set FJ_SECRET_KEY_BASE to the same value on every node")
	case cluster.SecretConfigured, cluster.SecretRandom:
	}
	s.keepClusterKey(source == cluster.SecretDerived || c.Dist.Secret != "" && key == clusterkey.SigningKey(string(c.Dist.Secret)))
	if source == cluster.SecretRandom || source == cluster.SecretAlone {
		s.keepGeneratedKey(ctx, key)
	} else if stored != "" {
		s.acceptGeneratedKey(stored)
	}
	return nil
}

// tokenKey is a key of peer tokens.
type tokenKey struct {
	secret string
	// originals: nodes of the original know this key, or no other of this node's.
	originals bool
	// retired: this node accepts the key, but never signs with it.
	retired bool
}

// derivedKeys are the newest, which is hard to guess from a token; that of releases
// before it; and likewise those of an API token and a cookie that are being replaced.
func derivedKeys(in cluster.SecretInput, oldToken, oldCookie string) []tokenKey {
	plain, _ := cluster.ChooseSecret(in)
	keys := []tokenKey{{secret: plain, originals: true}}
	if stretched := cluster.StretchSecret(in); stretched != "" {
		keys = []tokenKey{{secret: stretched, originals: true}, {secret: plain, originals: true}}
	}
	if oldToken == "" && oldCookie == "" {
		return keys
	}
	in.APIToken, in.Cookie = cmp.Or(oldToken, in.APIToken), cmp.Or(oldCookie, in.Cookie)
	if _, source := cluster.ChooseSecret(in); source != cluster.SecretDerived {
		return keys
	}
	return append(keys, derivedKeys(in, "", "")...)
}

// tokenSigner accepts what is signed with any key, and signs with the newest that all
// connected nodes accept, else with the last that is not retired.
func (s *server) tokenSigner() (signer *token.Signer, err error) {
	formerSigns := false
	for _, key := range slices.Backward(s.keys) {
		next, err := token.New(key.secret)
		if err != nil {
			return nil, err
		}
		if signer != nil {
			mark, fallback := next.Mark(), formerSigns
			next = next.Replacing(signer, func() bool { return fallback && !s.cluster.Accepts(mark, key.originals) })
		}
		formerSigns = !key.retired
		signer = next
	}
	return signer, nil
}

// webhookSecrets are the keys that sign webhooks: none, one, or two while one replaces
// the other.
func (s *server) webhookSecrets() [][]byte {
	return keysOf(s.cfg.WebhookSecret, s.cfg.OldWebhookSecret)
}

// joinKeys verify join tokens: none, one, or two while one replaces the other.
func (s *server) joinKeys() token.JoinKeys { return keysOf(s.cfg.JoinKey, s.cfg.OldJoinKey) }

func keysOf(secrets ...config.Secret) (keys [][]byte) {
	for _, key := range secrets {
		if key != "" {
			keys = append(keys, []byte(key))
		}
	}
	return keys
}

// oldAPIToken is the one that is accepted beside FJ_SERVER_API_TOKEN.
func (s *server) oldAPIToken() httpapi.OldToken {
	return httpapi.OldToken{Token: string(s.cfg.OldAPIToken), Used: s.oldToken.Note}
}
