package diagnostics

import (
	"encoding/base64"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/config"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// exampleSecrets are those that the manual, the Compose files or the package of any release show.
// A value stays here when the manual drops it, because servers still have it.
var exampleSecrets = []string{
	"development", "fishjam_cookie", "jellyfish_cookie", "secret", "a-secret", "another-secret", "a-third-secret", "and-me",
	"long-and-random", "the-new-one", "the-old-one", "an-example-use-a-random-one-of-your-own",
}

const exampleWebhookKey = "MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwMfKQ9r8GKYqr"

// IsExample reports whether anyone can know a secret. It also recognizes a recipe's command that no shell has run.
func IsExample(secret config.Secret) bool {
	text := strings.ToLower(strings.Trim(string(secret), "\"' \t\r\n"))
	return slices.Contains(exampleSecrets, text) || strings.HasPrefix(strings.NewReplacer("-", "", "_", "").Replace(text), "changeme") ||
		strings.Contains(text, "openssl rand") || base64.StdEncoding.EncodeToString([]byte(secret)) == exampleWebhookKey
}

// ExampleSecrets reports the secrets that anyone can read in the manual. The manual's trials on
// one machine, which have the token "development", are exempt.
func ExampleSecrets(cfg config.Config) (list []overview.Problem) {
	if cfg.ServerAPIToken == "development" && (cfg.IP.IsLoopback() || IsLoopback(HostOf(cfg.Host))) {
		return nil
	}
	const generate = "the output of `openssl rand -hex 32`"
	var liveKit config.Secret
	for _, key := range cfg.LiveKit.Keys {
		if IsExample(key.Secret) {
			liveKit = key.Secret
		}
	}
	for _, s := range []struct {
		name         string
		now, old     config.Secret
		used         bool
		allows, with string
	}{
		{"FJ_SERVER_API_TOKEN", cfg.ServerAPIToken, cfg.OldAPIToken, true, "control every room", generate},
		{"FJ_SECRET_KEY_BASE", cfg.SecretKeyBase, cfg.OldSecretKeyBase, true, "forge tokens and invitations", generate},
		{"FJ_JOIN_KEY", cfg.JoinKey, cfg.OldJoinKey, true, "forge join tokens", generate},
		{"FJ_LIVEKIT_KEYS", liveKit, "", true, "control every room", "a key, a colon and " + generate},
		{"FJ_WEBHOOK_SECRET", cfg.WebhookSecret, cfg.OldWebhookSecret, true, "forge webhooks", "whsec_ and the output of `openssl rand -base64 32`"},
		{"FJ_DIST_COOKIE", cfg.Dist.Cookie, cfg.Dist.OldCookie, cfg.Dist.Enabled, "join this cluster through its distribution port", generate},
		{"FJ_DIST_GOSSIP_SECRET", cfg.Dist.Gossip.Secret, "", cfg.Dist.Enabled, "forge discovery packets", generate},
		{"FJ_S3_SECRET_ACCESS_KEY", cfg.S3.SecretAccessKey, "", true, "use a bucket that accepts it", "the secret of your own access key"},
	} {
		report := func(name, fix string) {
			list = append(list, overview.Problem{
				Severity: overview.SeverityError, Kind: overview.KindExampleSecret, Setting: s.name,
				Text: name + " is a public example value, so anyone can " + s.allows + ".", Fix: fix,
			})
		}
		if s.used && cfg.IsSet(s.name) && IsExample(s.now) {
			report(s.name, "Set it to "+s.with+", the same on all nodes, and restart.")
		}
		if s.used && IsExample(s.old) {
			report(s.name+"_OLD", "Finish the rotation, unset it, and restart.")
		}
	}
	return list
}
