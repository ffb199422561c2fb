package diagnostics

import (
	"slices"

	"github.com/fjord-media/fjord/config"
)

// DevelopmentWarning is for a server whose LiveKit keys suggest production, but which has no API
// token. A proxy that adds no header makes its clients look local.
func DevelopmentWarning(cfg config.Config) string {
	if !cfg.Development || !slices.ContainsFunc(cfg.LiveKit.Keys, func(k config.LiveKitKey) bool { return !IsExample(k.Secret) }) {
		return ""
	}
	return "the server has LiveKit keys but no API token, so the public token `development` controls every room, and a proxy may expose it: " +
		"set FJ_SERVER_API_TOKEN to a secret of your own, and FJ_PORT to keep the port"
}

// PublicKey names a setting of a development server that lets anyone sign tokens, or returns "".
func PublicKey(cfg config.Config) string {
	switch {
	case slices.ContainsFunc(cfg.LiveKit.Keys, func(k config.LiveKitKey) bool { return IsExample(k.Secret) }):
		return "FJ_LIVEKIT_KEYS"
	case IsExample(cfg.JoinKey) || IsExample(cfg.OldJoinKey):
		return "FJ_JOIN_KEY"
	case IsExample(cfg.SecretKeyBase) || IsExample(cfg.OldSecretKeyBase):
		return "FJ_SECRET_KEY_BASE"
	case cfg.Dist.Enabled && !cfg.IsSet("FJ_SECRET_KEY_BASE") && IsExample(cfg.Dist.Cookie): // the key is derived from token and cookie
		return "FJ_DIST_COOKIE"
	}
	return ""
}
