package config

import (
	"encoding/base64"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// exampleValues are those that the manual, the Compose files or the package of any release show.
// A value stays here when the manual drops it, because servers still have it.
var exampleValues = []string{
	"development", "fishjam_cookie", "jellyfish_cookie", "secret", "a-secret", "another-secret", "a-third-secret", "and-me",
	"long-and-random", "the-new-one", "the-old-one", "an-example-use-a-random-one-of-your-own",
}

const exampleWebhookKey = "MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwMfKQ9r8GKYqr"

const randomSecret = "the output of `openssl rand -hex 32`"

// leastSecret is how many characters a secret needs. Wrong tokens are not rate-limited, and a
// participant can test guesses of a signing secret offline.
const leastSecret = 16

// unexpanded matches the variables and commands of shells, Compose, Kubernetes and templates. A generated
// password may begin with $ too, so a bare name counts only if it is written as variables are.
var unexpanded = regexp.MustCompile(`\$\{[A-Za-z_]\w*(:?[-?+=][^}]*)?\}|^(\$\(.+\)|\x60.+\x60|\$?\{\{.+\}\}|%[A-Z_][A-Z\d_]*%|\$(env:)?[A-Z_][A-Z\d_]*|\$[a-z\d]*_[a-z\d_]*|\$[a-z]+)$`)

// bracketed matches the placeholders of tutorials, such as <your-api-token>.
var bracketed = regexp.MustCompile(`^<[a-z _-]+>$`)

// Flaw says why anyone can know or guess a secret, in words that follow its name. It is empty for a strong one.
type Flaw string

// The flaws of secrets.
const (
	FlawExample    Flaw = "is a public example value"
	FlawUnexpanded Flaw = "is a variable that no shell has expanded"
	FlawShort      Flaw = "has fewer than 16 characters"
)

// Flaw is empty for an unset secret too.
func (s Secret) Flaw() Flaw {
	switch {
	case s == "":
		return ""
	case s.IsExample():
		return FlawExample
	case unexpanded.MatchString(s.bare()):
		return FlawUnexpanded
	case utf8.RuneCountInString(s.bare()) < leastSecret:
		return FlawShort
	}
	return ""
}

// bare is a secret without the quotes and spaces that an env file may have left around it.
func (s Secret) bare() string { return strings.Trim(string(s), "\"' \t\r\n") }

// IsExample reports whether anyone can know a secret. It also recognizes a recipe's command that no shell has run.
func (s Secret) IsExample() bool {
	text := strings.ToLower(s.bare())
	isPlaceholder := strings.HasPrefix(strings.NewReplacer("-", "", "_", "").Replace(text), "changeme") || bracketed.MatchString(text)
	isWebhookKey := base64.StdEncoding.EncodeToString([]byte(s)) == exampleWebhookKey

	return slices.Contains(exampleValues, text) || isPlaceholder || isWebhookKey || strings.Contains(text, "openssl rand")
}

// IsDefaultCookie reports whether a secret is the cookie of Fishjam or Jellyfish nodes that have none.
func (s Secret) IsDefaultCookie() bool { return s == defaultCookie || s == jellyfishCookie }

// ExampleSecret is a variable whose value anyone can know or guess.
type ExampleSecret struct {
	Variable    string // without _OLD
	Old         bool   // the value is that of its _OLD form
	Flaw        Flaw
	Allows      string // what anyone can do with it
	Replacement string
	// Tolerated says that a real server starts with it: it is being replaced, or other nodes have chosen it.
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
		{clusterSecretName, c.Dist.Secret, c.Dist.OldSecret, true, "join this cluster and forge tokens", randomSecret},
		{"FJ_DIST_COOKIE", c.Dist.Cookie, c.Dist.OldCookie, c.Dist.Enabled, "join this cluster through its distribution port", randomSecret},
		{"FJ_DIST_GOSSIP_SECRET", c.Dist.Gossip.Secret, "", c.Dist.Enabled, "forge discovery packets", randomSecret},
		{"FJ_S3_SECRET_ACCESS_KEY", c.S3.SecretAccessKey, "", true, "use a bucket that accepts it", "the secret of your own access key"},
	} {
		if !s.used {
			continue
		}

		flaw := s.now.Flaw()
		isBuckets := s.name == "FJ_S3_SECRET_ACCESS_KEY" && flaw != FlawExample // its provider has the rules
		if isSet(s.name) && flaw != "" && !isBuckets {
			isFishjams := s.name == "FJ_DIST_COOKIE" && s.now.IsDefaultCookie()
			isClusters := flaw == FlawShort && (s.name == "FJ_DIST_COOKIE" || s.name == "FJ_DIST_GOSSIP_SECRET")
			list = append(list, ExampleSecret{Variable: s.name, Flaw: flaw, Allows: s.allows, Replacement: s.replacement, Tolerated: isFishjams || isClusters})
		}
		if s.old.Flaw() != "" {
			list = append(list, ExampleSecret{Variable: s.name, Old: true, Flaw: s.old.Flaw(), Allows: s.allows, Tolerated: true})
		}
	}
	return list
}

// exampleSecret is one of the keys' secrets that anyone can know or guess, or "".
func (l LiveKit) exampleSecret() Secret {
	for _, key := range l.Keys {
		if key.Secret.Flaw() != "" {
			return key.Secret
		}
	}
	return ""
}

// KeepsCookiePrivate reports whether the cookie is too weak to admit a node at a public address.
func (c Config) KeepsCookiePrivate() bool {
	isPublic := func(cookie Secret) bool { return cookie.Flaw() != "" && cookie.Flaw() != FlawShort }
	if c.Trial() && (isPublic(c.Dist.Cookie) || isPublic(c.Dist.OldCookie)) {
		return true
	}
	return c.Dist.Cookie.Flaw() == FlawShort && !c.Dist.TLS.Verified()
}

// PublicKey names a setting that lets anyone sign tokens, or returns "".
func (c Config) PublicKey() string {
	// In development mode, a cluster derives its key from the token and the cookie.
	derivesKey := c.Development && c.Dist.Enabled && !c.IsSet("FJ_SECRET_KEY_BASE")

	switch {
	case c.LiveKit.exampleSecret() != "":
		return "FJ_LIVEKIT_KEYS"
	case c.JoinKey.Flaw() != "" || c.OldJoinKey.Flaw() != "":
		return "FJ_JOIN_KEY"
	case c.SecretKeyBase.Flaw() != "" || c.OldSecretKeyBase.Flaw() != "":
		return "FJ_SECRET_KEY_BASE"
	case derivesKey && c.Dist.Cookie.Flaw() != "":
		return "FJ_DIST_COOKIE"
	}
	return ""
}
