package config

import (
	"encoding/base64"
	"fmt"
	"strings"
)

// webhookSecretPrefix begins the keys of Standard Webhooks.
const webhookSecretPrefix = "whsec_"

// leastWebhookKey is how many bytes that convention wants at least.
const leastWebhookKey = 24

// readWebhookSecret decodes a key of Standard Webhooks. What editors and env files leave
// around it can't be part of it, and is dropped.
func readWebhookSecret(field func(c *Config) *Secret) func(*reader, value) {
	return func(r *reader, v value) {
		text := strings.TrimSpace(strings.TrimPrefix(v.text, byteOrderMark))
		text = strings.TrimPrefix(strings.TrimSpace(unquote(text)), webhookSecretPrefix)
		key, err := base64.StdEncoding.DecodeString(text)
		if err != nil || len(key) < leastWebhookKey {
			r.problem(v.name, fmt.Sprintf("Expected %s and at least %d random bytes in base64.", webhookSecretPrefix, leastWebhookKey),
				`set %s to what this prints: echo "%s$(openssl rand -base64 32)"`, v.name, webhookSecretPrefix)
			return
		}
		*field(&r.c) = Secret(key)
	}
}

func webhookVariables() []Variable {
	return []Variable{
		{
			Name: "FJ_WEBHOOK_SECRET", Ancestor: noAncestor, Type: "`whsec_` and base64", Default: "unset: not signed", Secret: true, HasFile: true, clusterWide: true,
			Doc:  "Key that [signs webhooks](../guides/webhooks.md): `whsec_` and at least 24 random bytes in base64.",
			read: readWebhookSecret(func(c *Config) *Secret { return &c.WebhookSecret }),
			show: func(c Config) string { return string(c.WebhookSecret) },
		},
		old("FJ_WEBHOOK_SECRET", "Webhooks carry a signature by each.",
			readWebhookSecret(func(c *Config) *Secret { return &c.OldWebhookSecret }), func(c *Config) *Secret { return &c.OldWebhookSecret }),
	}
}
