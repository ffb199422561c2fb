package config

import (
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

func generalVariables() []Variable {
	table := []Variable{
		{
			Name: "FJ_SERVER_API_TOKEN", Type: "string", Default: "none; without one: development mode", Secret: true, HasFile: true, clusterWide: true,
			Doc: "Secret that your backend sends with REST requests (`Authorization: Bearer …`) and on the server websocket. Without one Fjord starts in development " +
				"mode: token `development`, port 5002, loopback addresses only. With that token, set or not, the server is a [trial](../operate/security.md#trials).",
			read: readAPIToken(func(c *Config) *Secret { return &c.ServerAPIToken }),
			show: func(c Config) string { return string(c.ServerAPIToken) },
		},
		old("FJ_SERVER_API_TOKEN", "Both are accepted.",
			readAPIToken(func(c *Config) *Secret { return &c.OldAPIToken }), func(c *Config) *Secret { return &c.OldAPIToken }),
		{
			Name: "FJ_HOST", HasFile: true, Type: "host[:port][/path]", Default: "`<FJ_IP>:<FJ_PORT>`",
			Doc: "Address where clients reach this node. `POST /room` answers it as `fishjam_address`, and the origin of a web page is compared with its host. " +
				"If the value begins with `https://`, so do all links to this node.",
			read: readHost,
			show: func(c Config) string { return c.Host },
		},
		{
			Name: "FJ_IP", Type: "IP address", Default: "127.0.0.1 (image: 0.0.0.0)",
			Doc:  "Address the HTTP server listens on.",
			read: ip("FJ_IP", func(c *Config) *netip.Addr { return &c.IP }),
			show: func(c Config) string { return c.IP.String() },
		},
		{
			Name: "FJ_PORT", Type: "port", Default: "8080, in development mode 5002",
			Doc:  "Port the HTTP server listens on.",
			read: port("FJ_PORT", func(c *Config) *int { return &c.Port }),
			show: func(c Config) string { return strconv.Itoa(c.Port) },
		},
		{
			Name: "FJ_SSL_KEY_PATH", Type: "path", Default: "unset",
			Doc:  "PEM private key. Together with `FJ_SSL_CERT_PATH` it turns on HTTPS.",
			read: text(func(c *Config) *string { return &c.SSLKeyPath }),
			show: func(c Config) string { return c.SSLKeyPath },
		},
		{
			Name: "FJ_SSL_CERT_PATH", Type: "path", Default: "unset",
			Doc:  "PEM certificate chain; see `FJ_SSL_KEY_PATH`.",
			read: text(func(c *Config) *string { return &c.SSLCertPath }),
			show: func(c Config) string { return c.SSLCertPath },
		},
		{
			Name: "FJ_SECRET_KEY_BASE", Type: "string", Default: "derived from `FJ_CLUSTER_SECRET`, else in a cluster from a secret token and cookie, else generated", Secret: true, HasFile: true, clusterWide: true,
			Doc: "Key that signs peer tokens and invitations. Fishjam nodes accept a Fjord node's tokens only if all have the same key. " +
				"A generated or derived key [stays accepted](../operate/secrets.md#signing-keys) when you set this variable.",
			read: secret(func(c *Config) *Secret { return &c.SecretKeyBase }),
			show: func(c Config) string { return string(c.SecretKeyBase) },
			compare: func(c Config) string { // a generated key is a node's own
				return map[bool]string{true: string(c.SecretKeyBase)}[c.IsSet("FJ_SECRET_KEY_BASE")]
			},
		},
		old("FJ_SECRET_KEY_BASE", "Peer tokens and invitations signed with it stay valid.",
			secret(func(c *Config) *Secret { return &c.OldSecretKeyBase }), func(c *Config) *Secret { return &c.OldSecretKeyBase }),
		{
			Name: "FJ_CHECK_ORIGIN", Type: "true, false, :conn or origins", Default: "true",
			Doc: "Which web pages may open websockets: those on `FJ_HOST`'s host (`true`), all (`false`), those on the host that was asked " +
				"(`:conn`, which heeds `Forwarded` and `X-Forwarded-Proto` and `-Host` of proxies), or those on a list besides, separated by spaces or commas (`host`, `//host:port`, `//*.host`, `scheme://host`). With the token `development` this goes " +
				"for REST too, and pages on loopback and 10.0.2.2 are let in besides. " +
				"A server that advertises `0.0.0.0` also accepts its own pages on loopback.",
			read: readCheckOrigin,
			show: func(c Config) string { return c.CheckOrigin.String() },
		},
		{
			Name: "FJ_CALL_FRAME_ORIGINS", Ancestor: noAncestor, Type: "origins", Default: "none",
			Doc: "Sites that may [embed the call page](../guides/embed.md) in a frame, separated by spaces or commas, such as `https://example.com` or `*.example.com`. " +
				"The dashboard can never be embedded.",
			read: readCallFrameOrigins,
			show: func(c Config) string { return strings.Join(c.CallFrameOrigins, " ") },
		},
		{
			Name: "FJ_PROXY_PROTOCOL_FROM", Ancestor: noAncestor, Type: "addresses or networks", Default: "unset",
			Doc:  "Proxies that may send the client's address in a [PROXY protocol](../operate/https.md#pass-tcp-through) header, separated by spaces or commas.",
			read: readProxyProtocolFrom,
			show: showProxyProtocolFrom,
		},
		{
			Name: "FJ_RESOURCES_BASE_PATH", Type: "path", Default: "the [data folder](../operate/state.md#the-data-folder) of the user; in a trial `./fishjam_resources`",
			Doc:  "Folder for the state file, which holds persistent rooms and a generated signing key, and for certificates, recordings, HLS and file sources. Keep it across restarts. If you set it, the server starts only if it can write there.",
			read: func(r *reader, v value) { r.c.ResourcesBasePath = r.expandPath(v.text) },
			show: func(c Config) string { return c.ResourcesBasePath },
		},
		{
			Name: "FJ_METRICS_IP", Type: "IP address", Default: "127.0.0.1 (image: 0.0.0.0)",
			Doc:  "Address of the Prometheus listener. Unless you set it, the listener refuses public addresses.",
			read: ip("FJ_METRICS_IP", func(c *Config) *netip.Addr { return &c.MetricsIP }),
			show: func(c Config) string { return c.MetricsIP.String() },
		},
		{
			Name: "FJ_METRICS_PORT", Type: "port", Default: "9568",
			Doc:  "Port of the Prometheus listener; the path is `/metrics`.",
			read: port("FJ_METRICS_PORT", func(c *Config) *int { return &c.MetricsPort }),
			show: func(c Config) string { return strconv.Itoa(c.MetricsPort) },
		},
		{
			Name: "FJ_LOG_LEVEL", Type: "debug, info, warning or error", Default: "info",
			Doc:  "Lowest severity to log. Audit lines ignore it. An unknown value causes a warning and counts as `info`.",
			read: readLogLevel,
			show: func(c Config) string { return c.LogLevel },
		},
		{
			Name: "FJ_STRUCTURED_LOGGING", Type: "boolean", Default: "false", Boolean: true,
			Doc:  "Write log lines as JSON objects (`time`, `severity`, `message`, `metadata`) instead of text.",
			read: boolean("FJ_STRUCTURED_LOGGING", func(c *Config) *bool { return &c.StructuredLogging }),
			show: func(c Config) string { return strconv.FormatBool(c.StructuredLogging) },
		},
		{
			Name: "FJ_GIT_COMMIT", Type: "string", Default: "dev",
			Doc:  "Commit that `/health` and the first log line show. The image sets it.",
			read: text(func(c *Config) *string { return &c.GitCommit }),
			show: func(c Config) string { return c.GitCommit },
		},
	}

	return slices.Concat(
		inGroup(GroupGeneral, slices.Concat(table, brandVariables())),
		inGroup(GroupHTTPS, domainVariables()),
		inGroup(GroupOperation, limitVariables()),
		inGroup(GroupEvents, slices.Concat(eventVariables(), webhookAllowVariables(), webhookVariables(), webhookTopicVariables())),
		inGroup(GroupTokens, slices.Concat(joinKeyVariables(), liveKitVariables())),
	)
}

// inGroup fills what the variables of a group have in common.
func inGroup(group Group, table []Variable) []Variable {
	for i := range table {
		table[i].Group = group
		if rest, ok := strings.CutPrefix(table[i].Name, "FJ_"); ok && table[i].Ancestor == "" {
			table[i].Ancestor = "JF_" + rest
		}
		if table[i].Ancestor == noAncestor {
			table[i].Ancestor = ""
		}
	}
	return table
}

// noAncestor marks variables that Fishjam does not have.
const noAncestor = "-"

// readHost takes a URL too: clients put the scheme before what they are told, and the
// origins of web pages are compared with the host alone.
func readHost(r *reader, v value) {
	scheme, _, _ := strings.Cut(strings.ToLower(trimPasted(v.text)), "://")
	r.c.PublicHTTPS = scheme == "https" || scheme == "wss"

	// Such a scheme goes into the links, so it draws no warning.
	if written, rest, ok := strings.Cut(v.text, "://"); ok && r.c.PublicHTTPS && strings.EqualFold(written, scheme) {
		v.text = strings.TrimRight(rest, "/")
	}

	readHostInto(r, v, &r.c.Host)
}

func readHostInto(r *reader, v value, into *string) {
	host := strings.TrimSpace(strings.TrimPrefix(v.text, byteOrderMark))
	if scheme, rest, ok := strings.Cut(host, "://"); ok && !strings.ContainsAny(scheme, "./:[") {
		host = strings.TrimRight(rest, "/")
	}
	switch {
	case host == "":
		r.problem(v.name, "The value is empty.", "set %s to the address clients use, such as media.example.com:443, or unset it", v.name)
		return
	case strings.ContainsFunc(host, func(c rune) bool { return c == '"' || c == '\'' || c == ',' || unicode.IsSpace(c) || invisible(c) }):
		r.problem(v.name, fmt.Sprintf("Expected host[:port][/path], got: %s", v.text), "set %s to one address that clients use, such as media.example.com:443", v.name)
		return
	case host != v.text:
		r.note(slog.LevelWarn, v.name, fmt.Sprintf("%s is host[:port][/path], without a scheme or white space: taken as %s", v.name, host))
	}
	*into = host
}

func readLogLevel(r *reader, v value) {
	switch v.text {
	case "debug", "info", "warning", "error":
		r.c.LogLevel = v.text
	default:
		r.note(slog.LevelWarn, v.name, fmt.Sprintf(
			"Provided unknown level of logs: %s. Valid values are info, debug, warning, error.\nSet value to default - info.", v.text))
	}
}

func readCheckOrigin(r *reader, v value) {
	if v.text == ":conn" {
		r.c.CheckOrigin = OriginCheck{Mode: OriginConn}
		return
	}
	if is, ok := parseBool(v.text); ok {
		if !is {
			r.c.CheckOrigin = OriginCheck{Mode: OriginAny}
		}
		return
	}
	allowed := list(v.text)
	if len(allowed) == 0 {
		r.problem(v.name, "The list of origins is empty.", "set %s to true, false, :conn or origins separated by spaces or commas, or unset it", v.name)
		return
	}
	r.c.CheckOrigin = OriginCheck{Mode: OriginList, Allowed: allowed}
}

// String is the value as FJ_CHECK_ORIGIN takes it.
func (o OriginCheck) String() string {
	switch o.Mode {
	case OriginHost:
		return "true"
	case OriginAny:
		return "false"
	case OriginConn:
		return ":conn"
	case OriginList:
	}
	return strings.Join(o.Allowed, " ")
}
