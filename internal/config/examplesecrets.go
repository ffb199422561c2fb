package config

import (
	"encoding/base64"
	"slices"
	"strings"
)

// exampleValues are those that the manual, the Compose files or the package of any release show.
// A value stays here when the manual drops it, because servers still have it.
var exampleValues = []string{
	"development", "fishjam_cookie", "jellyfish_cookie", "secret", "a-secret", "another-secret", "a-third-secret", "and-me",
	"long-and-random", "the-new-one", "the-old-one", "an-example-use-a-random-one-of-your-own",
}

const exampleWebhookKey = "MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwMfKQ9r8GKYqr"

const randomSecret = "the output of `openssl rand -hex 32`"

// IsExample reports whether anyone can know a secret. It also recognizes a recipe's command that no shell has run.
func (s Secret) IsExample() bool {
	text := strings.ToLower(strings.Trim(string(s), "\"' \t\r\n"))
	isPlaceholder := strings.HasPrefix(strings.NewReplacer("-", "", "_", "").Replace(text), "changeme")
	isWebhookKey := base64.StdEncoding.EncodeToString([]byte(s)) == exampleWebhookKey

	return slices.Contains(exampleValues, text) || isPlaceholder || isWebhookKey || strings.Contains(text, "openssl rand")
}

// IsDefaultCookie reports whether a secret is the cookie of Fishjam or Jellyfish nodes that have none.
func (s Secret) IsDefaultCookie() bool { return s == defaultCookie || s == jellyfishCookie }

// ExampleSecret is a variable whose value anyone can know.
type ExampleSecret struct {
	Variable    string // without _OLD
	Old         bool   // the value is that of its _OLD form
	Allows      string // what anyone can do with it
	Replacement string
	// Tolerated says that a real server starts with it: it is being replaced, or Fishjam's nodes have it.
	Tolerated bool
}

// ExampleSecrets lists the variables that are set to a public value.
func (c Config) ExampleSecrets() []ExampleSecret { return c.exampleSecrets(c.IsSet) }

func (c Config) exampleSecrets(isSet func(variable string) bool) (list []ExampleSecret) {
	for _, s := range []struct {
		name                string
		now, old            Secret
		used                bool
		allows, replacement string
	}{
		{"FJ_SERVER_API_TOKEN", c.ServerAPIToken, c.OldAPIToken, true, "control every room", randomSecret},
		{"FJ_SECRET_KEY_BASE", c.SecretKeyBase, c.OldSecretKeyBase, true, "forge tokens and invitations", randomSecret},
		{"FJ_JOIN_KEY", c.JoinKey, c.OldJoinKey, true, "forge join tokens", randomSecret},
		{"FJ_LIVEKIT_KEYS", c.LiveKit.exampleSecret(), "", true, "control every room", "a key, a colon and " + randomSecret},
		{"FJ_WEBHOOK_SECRET", c.WebhookSecret, c.OldWebhookSecret, true, "forge webhooks", "whsec_ and the output of `openssl rand -base64 32`"},
		{"FJ_DIST_COOKIE", c.Dist.Cookie, c.Dist.OldCookie, c.Dist.Enabled, "join this cluster through its distribution port", randomSecret},
		{"FJ_DIST_GOSSIP_SECRET", c.Dist.Gossip.Secret, "", c.Dist.Enabled, "forge discovery packets", randomSecret},
		{"FJ_S3_SECRET_ACCESS_KEY", c.S3.SecretAccessKey, "", true, "use a bucket that accepts it", "the secret of your own access key"},
	} {
		if !s.used {
			continue
		}

		if isSet(s.name) && s.now.IsExample() {
			isFishjams := s.name == "FJ_DIST_COOKIE" && s.now.IsDefaultCookie()
			list = append(list, ExampleSecret{Variable: s.name, Allows: s.allows, Replacement: s.replacement, Tolerated: isFishjams})
		}
		if s.old.IsExample() {
			list = append(list, ExampleSecret{Variable: s.name, Old: true, Allows: s.allows, Tolerated: true})
		}
	}
	return list
}

// exampleSecret is one of the keys' secrets that anyone can know, or "".
func (l LiveKit) exampleSecret() Secret {
	for _, key := range l.Keys {
		if key.Secret.IsExample() {
			return key.Secret
		}
	}
	return ""
}

// PublicKey names a setting that lets anyone sign tokens, or returns "".
func (c Config) PublicKey() string {
	// In development mode, a cluster derives its key from the token and the cookie.
	derivesKey := c.Development && c.Dist.Enabled && !c.IsSet("FJ_SECRET_KEY_BASE")

	switch {
	case c.LiveKit.exampleSecret() != "":
		return "FJ_LIVEKIT_KEYS"
	case c.JoinKey.IsExample() || c.OldJoinKey.IsExample():
		return "FJ_JOIN_KEY"
	case c.SecretKeyBase.IsExample() || c.OldSecretKeyBase.IsExample():
		return "FJ_SECRET_KEY_BASE"
	case derivesKey && c.Dist.Cookie.IsExample():
		return "FJ_DIST_COOKIE"
	}
	return ""
}
