package config

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// maxDrain, one day, keeps mistaken units out.
const maxDrain = 24 * time.Hour

// maxLimit is the greatest limit of a count: it stays a small integer on the BEAM.
const maxLimit = 1<<27 - 2

// maxReportMemory, in MiB, keeps a number of bytes out, and fits an int of 32 bits as bytes.
const maxReportMemory = 2047

// limitVariables say how much a node takes on, and how it ends.
func limitVariables() []Variable {
	drain := seconds(0, maxDrain)
	return []Variable{
		{
			Name: "FJ_METRICS_ROOM_LABELS", Ancestor: noAncestor, Type: "boolean", Default: "true", Boolean: true,
			Doc:  "Include metrics of single rooms, six series for each. Set `false` on nodes with many rooms.",
			read: boolean("FJ_METRICS_ROOM_LABELS", func(c *Config) *bool { return &c.MetricsRoomLabels }),
			show: func(c Config) string { return strconv.FormatBool(c.MetricsRoomLabels) },
		},
		{
			Name: "FJ_METRICS_PPROF", Ancestor: noAncestor, Type: "boolean", Default: "false", Boolean: true,
			Doc:  "Serve Go's [profiles](../operate/monitoring.md#profiles) at `/debug/pprof/` on the metrics port, without authentication.",
			read: boolean("FJ_METRICS_PPROF", func(c *Config) *bool { return &c.MetricsPprof }),
			show: func(c Config) string { return strconv.FormatBool(c.MetricsPprof) },
		},
		{
			Name: "FJ_REPORT_MEMORY", Ancestor: noAncestor, Type: "MiB", Default: "64",
			Doc:  "MiB of memory for [call reports](reports.md#memory). With 0, a node serves none after a participant has left, but the event log still has them.",
			read: mebibytes(0, maxReportMemory, func(c *Config) *int { return &c.ReportMemory }),
			show: func(c Config) string { return strconv.Itoa(c.ReportMemory) },
		},
		{
			Name: "FJ_MAX_ROOMS", Ancestor: noAncestor, Type: "number", Default: "no limit",
			Doc:  "Most rooms that this node holds. Further ones go to other nodes, or are refused if there is none.",
			read: number(1, maxLimit, func(c *Config) *int { return &c.MaxRooms }),
			show: func(c Config) string { return showNumber(c.MaxRooms) },
		},
		{
			Name: "FJ_MAX_FORWARDED_TRACKS", Ancestor: noAncestor, Type: "number", Default: "no limit",
			Doc:  "While this node forwards that many tracks, new rooms go to other nodes.",
			read: number(1, maxLimit, func(c *Config) *int { return &c.MaxForwardedTracks }),
			show: func(c Config) string { return showNumber(c.MaxForwardedTracks) },
		},
		{
			Name: "FJ_DRAIN_TIMEOUT", Ancestor: noAncestor, Type: "seconds, or a time such as 10m", Default: "0",
			Doc: "How long calls may continue after SIGTERM (graceful shutdown). A single server waits only for calls that cannot reconnect. " +
				"Your supervisor [must wait longer](../operate/restarts.md#your-own-supervisor) before it kills the process.",
			read: duration(drain, func(c *Config) *time.Duration { return &c.DrainTimeout }),
			show: func(c Config) string { return drain.show(c.DrainTimeout) },
		},
		{
			Name: "FJ_RESTART_IN_PLACE", Ancestor: noAncestor, Type: "`true`, `false` or `all`", Default: "true", Boolean: true,
			Doc: "Says that this server returns with its data folder after SIGTERM, so that a single server, or servers that stop together, [store their rooms](../operate/restarts.md#restart-without-waiting). " +
				"Set `false` if its disk does not return. With `all`, it stops at once even if you have set `FJ_DRAIN_TIMEOUT`.",
			read: readRestartInPlace,
			show: showRestartInPlace,
		},
	}
}

func webhookAllowVariables() []Variable {
	return []Variable{
		{
			Name: "FJ_WEBHOOK_ALLOW", Ancestor: noAncestor, Type: "addresses, networks, host names, `public`; separated by spaces or commas", Default: "unset: any", clusterWide: true,
			Doc: "Where webhooks may go: to networks (`10.1.0.0/16`), to the Internet (`public`: no loopback, private, link-local or other special addresses), or to " +
				"hosts (`hooks.example.com`, `*.example.com`), whatever they resolve to. Unset, a room's webhook may be any URL, as in Fishjam; in a project, any public one.",
			read: readWebhookAllow,
			show: func(c Config) string { return c.WebhookAllow.String() },
		},
	}
}

// The values of FJ_ROOM_ROUTING.
const (
	RoutingOff         = "off"         // a room answers on its node only
	RoutingTransparent = "transparent" // every node answers for every room of a Fjord node
	RoutingSpanning    = "spanning"    // that, and rooms span nodes and survive them
)

func readRoomRouting(r *reader, v value) {
	if v.text != RoutingOff && v.text != RoutingTransparent && v.text != RoutingSpanning {
		r.problem(v.name, fmt.Sprintf("Expected off, transparent or spanning, got: %s", v.text), "set %s to one of these, or unset it", v.name)
		return
	}
	r.c.RoomRouting = v.text
}

// finishRouting: the two ways of routing make different room ids, and spanning rooms have needs.
func finishRouting(r *reader) {
	spanning := r.c.RoomRouting == RoutingSpanning
	if spanning && !r.c.WebRTC.Used {
		r.problem(r.nameOf("FJ_ROOM_ROUTING"), "Rooms span nodes over the media port, which FJ_WEBRTC_USED=false closes.", "unset one of the two")
	}
	if !spanning && r.c.PeerHost != "" {
		r.problem(r.nameOf("FJ_PEER_HOST"), "Peers can join through any node only where rooms span nodes.", "set FJ_ROOM_ROUTING=spanning on all nodes, or unset it")
	}
	if r.c.FeatureRequestRouting && (spanning || r.c.RoomRouting == RoutingTransparent) {
		r.problem(r.nameOf("FJ_ROOM_ROUTING"), "FJ_FEATURE_FLAG_REQUEST_ROUTING_ENABLED routes requests in another way.", "unset one of the two")
	}
}

// The values of FJ_ROOM_PLACEMENT.
const (
	PlacementReserved = "reserved" // creations in flight count as rooms
	PlacementPlain    = "plain"    // only what members report counts, as in Fishjam
)

func readRoomPlacement(r *reader, v value) {
	if v.text != PlacementReserved && v.text != PlacementPlain {
		r.problem(v.name, fmt.Sprintf("Expected reserved or plain, got: %s", v.text), "set %s to one of these, or unset it", v.name)
		return
	}
	r.c.RoomPlacement = v.text
}

func featureVariables() []Variable {
	const routing = "FJ_FEATURE_FLAG_REQUEST_ROUTING_ENABLED"
	return inGroup(GroupFeature, []Variable{
		{
			Name: routing, Type: "boolean", Default: "false", Boolean: true, clusterWide: true,
			Doc:  "Put the node's name into room ids, so that any node can pass a request on to the one that has the room.",
			read: boolean(routing, func(c *Config) *bool { return &c.FeatureRequestRouting }),
			show: func(c Config) string { return strconv.FormatBool(c.FeatureRequestRouting) },
		},
		{
			Name: "FJ_ROOM_ROUTING", Ancestor: noAncestor, Type: "off, transparent or spanning", Default: "off", clusterWide: true,
			Doc: "With `transparent`, every Fjord node answers REST requests for the rooms of all Fjord nodes, with ids of your own too. " +
				"With `spanning`, rooms also span nodes and survive them. With `off`, a room is found on its own node only, as in Fishjam 0.6.",
			read: readRoomRouting,
			show: func(c Config) string { return c.RoomRouting },
		},
		{
			Name: "FJ_PEER_HOST", Ancestor: noAncestor, Type: "host[:port][/path]", Default: "`FJ_HOST` of the peer's node",
			Doc: "Where peers of spanning rooms connect: a load balancer or floating address of all Fjord nodes, or with `FJ_CLUSTER_SERVERS` their DNS name. Clients need it to come back when their node dies.",
			read: func(r *reader, v value) {
				if v.text != "" || len(r.c.Dist.Servers) == 0 { // an empty value overrides the preset
					readHostInto(r, v, &r.c.PeerHost)
				}
			},
			show: func(c Config) string { return c.PeerHost },
		},
		{
			Name: "FJ_REGION", Ancestor: noAncestor, Type: "text", Default: "none",
			Doc:  "Label of nodes that are near each other, which keeps rooms and media in their [region](../cluster/regions.md).",
			read: func(r *reader, v value) { r.c.Region = strings.ToLower(strings.TrimSpace(v.text)) },
			show: func(c Config) string { return c.Region },
		},
		{
			Name: "FJ_ROOM_PLACEMENT", Ancestor: noAncestor, Type: "reserved or plain", Default: "reserved",
			Doc:  "How the node for a new room is [chosen](cluster.md#room-placement). `reserved` takes the one with the least load, and `plain` chooses as Fishjam 0.6 does.",
			read: readRoomPlacement,
			show: func(c Config) string { return c.RoomPlacement },
		},
	})
}

// list splits a value at commas and white space, line breaks included.
func list(text string) []string {
	return strings.FieldsFunc(text, func(c rune) bool { return c == ',' || unicode.IsSpace(c) })
}

// restartAll is the value of FJ_RESTART_IN_PLACE with which a single server never waits.
const restartAll = "all"

func readRestartInPlace(r *reader, v value) {
	all := strings.EqualFold(v.text, restartAll)
	is, ok := parseBool(v.text)
	if !ok && !all {
		r.problem(v.name, "Bad FJ_RESTART_IN_PLACE environment variable value. Expected true, false or all, got: "+v.text,
			"set %s to true, false or all", v.name)
		return
	}
	r.c.RestartInPlace, r.c.RestartNeverWaits = is || all, all
}

func showRestartInPlace(c Config) string {
	if c.RestartNeverWaits {
		return restartAll
	}
	return strconv.FormatBool(c.RestartInPlace)
}
