package config

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// LiveKit configures the routes for LiveKit's SDKs, which exist only if there are Keys.
type LiveKit struct {
	Keys         []LiveKitKey // the first signs webhooks
	NoAutoCreate bool         // a join does not create its room
	WebhookURL   Secret       // the first receiver of webhooks
	// MoreWebhookURLs are further receivers. They count only with a WebhookURL.
	MoreWebhookURLs []Secret

	RemoteUnmute bool // the backend may unmute a participant's track
	// MaxParticipants and EmptyTimeout are for a room whose creation names none. 0 is LiveKit's default.
	MaxParticipants int
	EmptyTimeout    time.Duration
}

// liveKitEmptyTimeout is what FJ_LIVEKIT_EMPTY_TIMEOUT takes.
var liveKitEmptyTimeout = seconds(time.Second, 365*24*time.Hour)

// WebhookURLs lists all receivers of webhooks.
func (l LiveKit) WebhookURLs() []Secret {
	if l.WebhookURL == "" {
		return nil
	}
	return append([]Secret{l.WebhookURL}, l.MoreWebhookURLs...)
}

// LiveKitKey is an API key with its secret.
type LiveKitKey struct {
	Name   string
	Secret Secret
}

// readLiveKitKeys takes the forms of YAML that LIVEKIT_KEYS and LiveKit's key files have in practice.
func readLiveKitKeys(r *reader, v value) {
	for line := range strings.Lines(strings.TrimPrefix(v.text, byteOrderMark)) {
		line, _, _ = strings.Cut(" "+line, " #")
		if line = strings.Trim(strings.TrimSpace(line), `"'`); strings.HasPrefix(line, "{") {
			line = strings.TrimSuffix(line[1:], "}")
		}
		for pair := range strings.SplitSeq(line, ",") {
			if pair = strings.TrimSpace(pair); !slices.Contains([]string{"", "}", "---", "keys:"}, pair) && !addLiveKitKey(r, v, pair) {
				r.problem(v.name, "Expected pairs of an API key and its secret, each key once.", `set %s to "key: secret", with commas between pairs`, v.name)
				return
			}
		}
	}
}

// addLiveKitKey only warns of a secret that is too short for HS256, because applications keep their keys.
// refuseExampleSecrets refuses one that is short enough to guess.
func addLiveKitKey(r *reader, v value, pair string) bool {
	around := func(c rune) bool { return unicode.IsSpace(c) || invisible(c) || c == '"' || c == '\'' }
	name, secret, _ := strings.Cut(pair, ":")
	if _, key, pasted := strings.Cut(name, "LIVEKIT_KEYS="); pasted { // a whole line of LiveKit's environment
		name = key
	}
	name, secret = strings.TrimFunc(name, around), strings.TrimFunc(secret, around)
	if name == "" || secret == "" || strings.Contains(secret, ": ") || slices.ContainsFunc(r.c.LiveKit.Keys, func(k LiveKitKey) bool { return k.Name == name }) {
		return false
	}
	if len(secret) < leastJoinKey {
		r.note(slog.LevelWarn, v.name, fmt.Sprintf("A secret in %s has fewer than %d characters, so a participant may guess it from a token; use what this prints: openssl rand -hex 32", v.name, leastJoinKey))
	}
	r.c.LiveKit.Keys = append(r.c.LiveKit.Keys, LiveKitKey{Name: name, Secret: Secret(secret)})
	return true
}

func liveKitVariables() []Variable {
	return []Variable{{
		Name: "FJ_LIVEKIT_KEYS", Ancestor: noAncestor, Type: "`key: secret`, separated by commas or lines", Default: "unset: off", Secret: true, HasFile: true, clusterWide: true,
		Doc:  "API keys that turn on the routes for [LiveKit's SDKs](livekit.md).",
		read: readLiveKitKeys,
		show: func(c Config) string { return strings.Repeat("*", len(c.LiveKit.Keys)) },
		compare: func(c Config) (pairs string) {
			for _, key := range c.LiveKit.Keys {
				pairs += fmt.Sprintf("%x:%x ", key.Name, string(key.Secret))
			}
			return pairs
		},
	}, {
		Name: "FJ_LIVEKIT_AUTO_CREATE", Ancestor: noAncestor, Type: "boolean", Default: "true", Boolean: true, clusterWide: true,
		Doc: "Let the join of a LiveKit client create its room.",
		read: func(r *reader, v value) {
			on := true
			boolean("FJ_LIVEKIT_AUTO_CREATE", func(*Config) *bool { return &on })(r, v)
			r.c.LiveKit.NoAutoCreate = !on
		},
		show: func(c Config) string { return strconv.FormatBool(!c.LiveKit.NoAutoCreate) },
	}, {
		Name: "FJ_LIVEKIT_MAX_PARTICIPANTS", Ancestor: noAncestor, Type: "number", Default: "0: no limit", clusterWide: true,
		Doc:  "The `max_participants` of a [LiveKit room](livekit.md#rooms) that is created without one.",
		read: number(0, math.MaxInt32, func(c *Config) *int { return &c.LiveKit.MaxParticipants }),
		show: func(c Config) string { return strconv.Itoa(c.LiveKit.MaxParticipants) },
	}, {
		Name: "FJ_LIVEKIT_EMPTY_TIMEOUT", Ancestor: noAncestor, Type: "seconds", Default: "300", clusterWide: true,
		Doc:  "The `empty_timeout` of a [LiveKit room](livekit.md#rooms) that is created without one: how long it waits for its first participant.",
		read: duration(liveKitEmptyTimeout, func(c *Config) *time.Duration { return &c.LiveKit.EmptyTimeout }),
		show: func(c Config) string {
			return liveKitEmptyTimeout.show(cmp.Or(c.LiveKit.EmptyTimeout, 300*time.Second))
		},
	}, {
		Name: "FJ_LIVEKIT_ENABLE_REMOTE_UNMUTE", Ancestor: noAncestor, Type: "boolean", Default: "false", Boolean: true, clusterWide: true,
		Doc:  "Let the backend unmute a LiveKit client's track with [`MutePublishedTrack`](livekit.md#roomservice). That turns on a microphone or a camera without asking its user.",
		read: boolean("FJ_LIVEKIT_ENABLE_REMOTE_UNMUTE", func(c *Config) *bool { return &c.LiveKit.RemoteUnmute }),
		show: func(c Config) string { return strconv.FormatBool(c.LiveKit.RemoteUnmute) },
	}, {
		Name: "FJ_LIVEKIT_WEBHOOK_URL", Ancestor: noAncestor, Type: "URLs separated by spaces or commas", Default: "none", Secret: true, clusterWide: true,
		Doc:  "Where [webhooks in LiveKit's format](livekit.md#webhooks) go. Each URL gets all of them, signed with the first key of `FJ_LIVEKIT_KEYS`.",
		read: readLiveKitWebhookURLs,
		show: func(c Config) string {
			var urls []string
			for _, url := range c.LiveKit.WebhookURLs() {
				urls = append(urls, string(url))
			}
			return strings.Join(urls, " ")
		},
	}}
}
