package config

import (
	"strconv"
	"time"
)

// maxEventLogSize, in MiB, fits an int of 32 bits as bytes.
const maxEventLogSize = 2047

// eventVariables bound the event log and the retries of webhooks.
func eventVariables() []Variable {
	retention, retry := seconds(30*time.Second, 90*24*time.Hour), seconds(time.Second, 90*24*time.Hour)
	return []Variable{
		{
			Name: "FJ_EVENT_RETENTION", Ancestor: noAncestor, Type: "seconds, or a time such as `72h` or `7d`", Default: "48h", clusterWide: true,
			Doc:  "How long the [event log](../guides/events.md#retention) keeps a notification, delivered or not: from 30 s to 90 days.",
			read: longDuration(retention, func(c *Config) *time.Duration { return &c.EventRetention }),
			show: func(c Config) string { return retention.show(c.EventRetention) },
		},
		{
			Name: "FJ_EVENT_LOG_SIZE", Ancestor: noAncestor, Type: "MiB", Default: "256",
			Doc:  "MiB of events in the [event log](../guides/events.md#retention), with the copies from other nodes: at most 2047. A node without a state file keeps at most 64 MiB, in memory.",
			read: mebibytes(1, maxEventLogSize, func(c *Config) *int { return &c.EventLogSize }),
			show: func(c Config) string { return strconv.Itoa(c.EventLogSize) },
		},
		{
			Name: "FJ_WEBHOOK_RETRY_TIME", Ancestor: noAncestor, Type: "seconds, or a time such as `72h` or `7d`", Default: "24h", clusterWide: true,
			Doc:  "How long Fjord [retries a webhook](../guides/webhooks.md#delivery). `FJ_EVENT_RETENTION` also ends the retries.",
			read: longDuration(retry, func(c *Config) *time.Duration { return &c.WebhookRetryTime }),
			show: func(c Config) string { return retry.show(c.WebhookRetryTime) },
		},
	}
}
