package server

import (
	"cmp"
	"context"
	"log/slog"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/config"
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// settleSecret decides about the signing keys before anything uses them.
func (s *server) settleSecret(ctx context.Context) (err error) {
	c := &s.cfg
	settings := newKeySettings(*c)
	if s.keys, err = openKeyring(s.state, settings, s.allAccept); err != nil {
		return err
	}
	s.catchUp.Register(questionSigningKeys, s.copyKeysOf)
	if s.keys.revoked > 0 {
		s.main.Info("Deleting earlier signing keys, because a secret has been replaced. Their links no longer work", "keys", s.keys.revoked)
	}
	in := cluster.SecretInput{
		Random: cmp.Or(s.keys.generated, string(c.SecretKeyBase)), Clustered: c.Dist.Enabled, Development: c.Development,
		APIToken: string(c.ServerAPIToken), Cookie: string(c.Dist.Cookie),
	}
	if c.IsSet("FJ_SECRET_KEY_BASE") {
		in.Configured = string(c.SecretKeyBase)
	}
	key, source := cluster.ChooseSecret(in)
	c.SecretKeyBase = config.Secret(key)
	keys := []tokenKey{{secret: key, originals: true}}
	if old := string(c.OldSecretKeyBase); old != "" {
		keys = []tokenKey{{secret: key}, {secret: old, originals: true}}
	}
	severity := func(open slog.Level) slog.Level {
		if diagnostics.IsLoopback(c.IP.String()) && diagnostics.IsLoopback(diagnostics.HostOf(c.Host)) {
			return slog.LevelInfo // whoever tries a cluster on one machine has nothing to do
		}
		return open
	}
	switch source {
	case cluster.SecretDerived:
		keys = settings.derive(c.ServerAPIToken, c.Dist.Cookie)
		if c.OldAPIToken != "" || c.Dist.OldCookie != "" {
			keys = append(keys, settings.derive(cmp.Or(c.OldAPIToken, c.ServerAPIToken), cmp.Or(c.Dist.OldCookie, c.Dist.Cookie))...)
		}
		s.main.Log(ctx, severity(slog.LevelWarn), "FJ_SECRET_KEY_BASE is not set: the key of peer tokens is derived from FJ_SERVER_API_TOKEN and FJ_DIST_COOKIE. "+
			"Set it to the same value on every node to have tokens that Fishjam nodes accept too")
	case cluster.SecretAlone:
		s.main.Log(ctx, severity(slog.LevelError), "FJ_SECRET_KEY_BASE is not set, and FJ_DIST_COOKIE or FJ_SERVER_API_TOKEN is a well-known one: "+
			"peer tokens are valid on this node only. Set FJ_SECRET_KEY_BASE to the same value on every node")
	case cluster.SecretConfigured, cluster.SecretRandom:
	}
	if source == cluster.SecretRandom || source == cluster.SecretAlone {
		s.keepGeneratedKey(ctx, key)
	}
	return s.keys.use(keys)
}

// keepGeneratedKey stores the key with which this node signs. If the disk fails, the store retries,
// and it writes the key before or with any room.
func (s *server) keepGeneratedKey(ctx context.Context, key string) {
	s.restartedAt = s.began.UnixMilli()
	s.state.Put(statestore.Keys, generatedKeyGroup, "", []byte(key))
	_ = s.state.Await(ctx, statestore.Keys, generatedKeyGroup) // the store logs the cause
}

// allAccept is false until the node knows the others.
func (s *server) allAccept(mark string, originals bool) bool {
	c := s.nodes.cluster.Load()
	return c != nil && c.Accepts(mark, originals)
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
