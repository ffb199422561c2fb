package config

import (
	"slices"
	"strconv"
	"strings"
)

// webhookTopics are those of room.Topics, which this package must not import.
var webhookTopics = []string{"recording", "sip", "report"}

func readWebhookTopics(r *reader, v value) {
	for _, name := range list(strings.ToLower(v.text)) {
		switch {
		case !slices.Contains(webhookTopics, name):
			r.problem(v.name, "Unknown notification topic: "+name, "set %s to one or more of: %s", v.name, strings.Join(webhookTopics, ", "))
		case !slices.Contains(r.c.WebhookTopics, name):
			r.c.WebhookTopics = append(r.c.WebhookTopics, name)
		}
	}
}

func readWebhookFormat(r *reader, v value) {
	switch strings.ToLower(v.text) {
	case "json":
		r.c.WebhookJSON = true
	case "", "protobuf":
	default:
		r.problem(v.name, "Unknown webhook format: "+v.text, "set %s to protobuf or json", v.name)
	}
}

func webhookTopicVariables() []Variable {
	return []Variable{{
		Name: "FJ_WEBHOOK_URL", Ancestor: noAncestor, Type: "URL", Default: "none", Secret: true, clusterWide: true,
		Doc:  "The [default URL](../guides/webhooks.md#the-default-url) for rooms without a `webhookUrl`. A new value also applies to existing rooms and waiting events.",
		read: func(r *reader, v value) { r.c.WebhookURL = webhookURL(r, v) },
		show: func(c Config) string { return string(c.WebhookURL) },
	}, {
		Name: "FJ_WEBHOOK_URL_OLD", Ancestor: noAncestor, Type: "URL", Default: "none", Secret: true,
		Doc:  "Rooms and waiting events with exactly this URL use `FJ_WEBHOOK_URL` instead. It is for [rooms that release 0.4.0 created](../operate/upgrade-notes.md#upgrading-from-040).",
		read: readOldWebhookURL,
		show: func(c Config) string { return string(c.OldWebhookURL) },
	}, {
		Name: "FJ_WEBHOOK_TOPICS", Ancestor: noAncestor, Type: "names separated by spaces or commas", Default: "none", clusterWide: true,
		Doc:  "[Opt-in notifications](../guides/webhooks.md#opt-in-notifications) that webhooks get in addition to Fishjam's: `recording`, `sip`, `report`.",
		read: readWebhookTopics,
		show: func(c Config) string { return strings.Join(c.WebhookTopics, " ") },
	}, {
		Name: "FJ_WEBHOOK_FORMAT", Ancestor: noAncestor, Type: "protobuf or json", Default: "protobuf", clusterWide: true,
		Doc:  "The body of webhooks. [JSON](../guides/webhooks.md#json) adds an id, a time and the reason for a disconnect.",
		read: readWebhookFormat,
		show: func(c Config) string { return map[bool]string{false: "protobuf", true: "json"}[c.WebhookJSON] },
	}, {
		Name: "FJ_DISCONNECT_REASONS", Ancestor: noAncestor, Type: "boolean", Default: "false", Boolean: true, clusterWide: true,
		Doc:  "Add the [reason for a disconnect](../guides/webhooks.md#disconnect-reasons) to protobuf notifications, in webhooks and on server websockets.",
		read: boolean("FJ_DISCONNECT_REASONS", func(c *Config) *bool { return &c.DisconnectReasons }),
		show: func(c Config) string { return strconv.FormatBool(c.DisconnectReasons) },
	}, {
		Name: "FJ_PEER_TYPES", Ancestor: noAncestor, Type: "boolean", Default: "false", Boolean: true, clusterWide: true,
		Doc:  "Set `peerType` in notifications about WebRTC peers, as [Fishjam Cloud's SDKs](rest.md#fishjam-clouds-sdks) expect. Agents always have it.",
		read: boolean("FJ_PEER_TYPES", func(c *Config) *bool { return &c.PeerTypes }),
		show: func(c Config) string { return strconv.FormatBool(c.PeerTypes) },
	}}
}
