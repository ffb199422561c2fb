package server

import (
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/config"
)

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

// revokesTokens reports whether backends sign tokens, which outlast their rooms.
func (s *server) revokesTokens() bool { return len(s.joinKeys())+len(s.cfg.LiveKit.Keys) > 0 }
