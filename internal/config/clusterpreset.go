package config

import (
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"unicode"

	"github.com/fjord-media/fjord/internal/base/clusterkey"
)

const (
	clusterSecretName  = "FJ_CLUSTER_SECRET" //nolint:gosec // the name of a variable
	clusterServersName = "FJ_CLUSTER_SERVERS"

	// Anyone who reaches the distribution port, or has a peer token, can test guesses offline.
	minClusterSecret = 32
	// Random hexadecimal text of that length has about 30 different pairs of adjacent characters.
	minDistinctPairs = 18
)

// clusterVariables must be read before the variables for which they set defaults.
func clusterVariables() []Variable {
	secret, oldSecret := func(c *Config) *Secret { return &c.Dist.Secret }, func(c *Config) *Secret { return &c.Dist.OldSecret }
	return inGroup(GroupDistribution, []Variable{
		{
			Name: clusterServersName, Ancestor: noAncestor, Type: "addresses or DNS names separated by spaces or commas", Default: "unset",
			Doc: "The servers of a [cluster with one name](../cluster/one-name.md). It needs `FJ_CLUSTER_SECRET`, and " +
				"[changes the defaults](cluster.md#the-cluster-preset) of distribution and routing.",
			read: readServers,
			show: func(c Config) string { return strings.Join(c.Dist.Servers, " ") },
		},
		{
			Name: clusterSecretName, Ancestor: noAncestor, Type: "string", Default: "unset", Secret: true, HasFile: true, clusterWide: true,
			Doc:  "At least 32 random characters. Fjord derives the cookie, the signing key and the TLS certificates between nodes from it.",
			read: readClusterSecret(secret),
			show: func(c Config) string { return string(c.Dist.Secret) },
		},
		old(clusterSecretName, "Nodes can connect with either secret, and tokens of both are valid.", readClusterSecret(oldSecret), oldSecret),
	})
}

func isClusterVariable(v Variable) bool { return strings.HasPrefix(v.Name, "FJ_CLUSTER_") }

// trimPasted removes what editors and terminals add around a value.
func trimPasted(text string) string {
	return unquote(strings.TrimFunc(text, func(c rune) bool { return unicode.IsSpace(c) || invisible(c) }))
}

func readClusterSecret(field func(c *Config) *Secret) func(*reader, value) {
	return func(r *reader, v value) {
		text := trimPasted(v.text)
		if text == "" && strings.HasSuffix(v.variable, oldSuffix) {
			return
		}
		if why := weakness(text); why != "" {
			r.problem(v.name, "The secret is weak: "+why+".", "set %s to what `openssl rand -hex 32` prints, the same on all servers", v.name)
			return
		}
		*field(&r.c) = Secret(text)
	}
}

func weakness(secret string) string {
	pairs := map[string]bool{}
	for i := 2; i <= len(secret); i++ {
		pairs[secret[i-2:i]] = true
	}
	words := strings.NewReplacer("-", "", "_", "", " ", "").Replace(strings.ToLower(secret))
	has := func(part string) bool { return strings.Contains(words, part) }
	switch {
	case has("opensslrand"):
		return "it is a command that no shell has run"
	case len(secret) < minClusterSecret:
		return fmt.Sprintf("it has %d characters, and needs at least %d", len(secret), minClusterSecret)
	case len(pairs) < minDistinctPairs, has("123456789012"), has("abcdefghijkl"):
		return "it has a simple pattern"
	case slices.ContainsFunc([]string{"changeme", "example", "password", "clustersecret"}, has):
		return "it is a placeholder"
	}
	return ""
}

func readServers(r *reader, v value) {
	const fix = "set %s to the servers' addresses, such as 192.0.2.1,192.0.2.2, or to a DNS name that has them"
	entries := list(strings.ReplaceAll(trimPasted(v.text), ";", ","))
	if len(entries) == 0 {
		r.problem(v.name, "The value is empty.", fix, v.name)
	}
	for _, entry := range entries {
		server, why := parseServer(entry)
		if why != "" {
			r.problem(v.name, fmt.Sprintf("%q %s.", entry, why), fix, v.name)
		} else if !slices.Contains(r.c.Dist.Servers, server) {
			r.c.Dist.Servers = append(r.c.Dist.Servers, server)
		}
	}
}

// parseServer returns the canonical form of an address or a name, or else why it is neither.
func parseServer(entry string) (server, why string) {
	bare := strings.Trim(entry, `[]"'`)
	if addr, ok := parseIP(bare); ok {
		if addr.IsUnspecified() || addr.IsMulticast() || addr.Zone() != "" {
			return "", "is not an address at which other servers reach one server"
		}
		return addr.Unmap().String(), ""
	}
	_, _, noPort := net.SplitHostPort(entry)
	name, err := asciiDomain(strings.ReplaceAll(bare, "_", "a")) // service names may have underscores
	switch {
	case strings.Contains(entry, "@"):
		return "", "is a node name, which belongs in FJ_DIST_NODES"
	case strings.Contains(entry, "/"):
		return "", "is a URL or a network"
	case noPort == nil:
		return "", "has a port, which belongs in FJ_DIST_MIN_PORT"
	case err != nil, endsInNumber(name):
		return "", "is neither an IP address nor a DNS name"
	case strings.Contains(bare, "_"):
		return bare, ""
	case strings.HasSuffix(bare, "."): // without search domains
		return name + ".", ""
	}
	return name, ""
}

// applyPreset sets the defaults that follow from the cluster variables.
func (r *reader) applyPreset(table []Variable) {
	r.preset = map[string]value{}
	given := func(name string) value {
		v := table[slices.IndexFunc(table, func(v Variable) bool { return v.Name == name })]
		if file := r.raw(fileVariable(v)); v.HasFile && file.rank != rankUnset {
			return file
		}
		return r.raw(v)
	}
	set := func(source, name, text string) { r.preset[name] = value{name, text, source, rankPreset} }
	d := r.c.Dist
	for name, derive := range map[string]func(string) string{"FJ_DIST_COOKIE": clusterkey.Cookie, "FJ_SECRET_KEY_BASE": clusterkey.SigningKey} {
		if d.Secret == "" || given(name).rank > rankImage {
			continue
		}
		set(clusterSecretName, name, derive(string(d.Secret)))
		if d.OldSecret != "" && d.OldSecret != d.Secret {
			set(clusterSecretName+oldSuffix, name+oldSuffix, derive(string(d.OldSecret)))
		}
	}
	if len(d.Servers) == 0 {
		return
	}
	strategies := StrategyDNS // an address resolves to itself
	if given("FJ_DIST_NODES").text != "" {
		strategies += " " + StrategyNodesList
	}
	for name, text := range map[string]string{
		"FJ_DIST_ENABLED": "true", "FJ_DIST_MODE": "name", "FJ_DIST_MIN_PORT": "9000",
		"FJ_DIST_STRATEGY_NAME": strategies, "FJ_DIST_QUERY": strings.Join(d.Servers, " "),
	} {
		set(clusterServersName, name, text)
	}
}

// finishPreset derives the settings that also depend on other variables.
func finishPreset(r *reader) {
	c, d := &r.c, &r.c.Dist
	derive := func(source, name string, set func()) {
		if !r.set(name) {
			set()
			r.seen[name] = value{variable: name, name: source, rank: rankPreset}
		}
	}
	checkPreset(r)
	if d.Secret != "" {
		derive(clusterSecretName, "FJ_DIST_TLS_CERT", func() { d.TLS.Derived = true })
	}
	if cookie := Secret(clusterkey.Cookie(string(d.Secret))); d.Secret != "" && d.Cookie != cookie {
		d.FallbackCookie = cookie // nodes get or lose FJ_DIST_COOKIE one at a time
	}
	if d.TLS.Derived {
		derive(clusterSecretName, "FJ_DIST_TLS_VERIFY", func() { d.TLS.Verify = VerifyChain })
	}
	if len(d.Servers) == 0 || !d.Enabled {
		return
	}
	// The server replaces the host by its address, and keeps the record type of that address.
	derive(clusterServersName, "FJ_DIST_NODE_NAME", func() { d.NodeName = "fjord@" + r.hostname() })
	derive(clusterServersName, "FJ_DIST_RESOURCE_TYPES", func() {})
	if c.WebRTC.Used && !c.FeatureRequestRouting {
		derive(clusterServersName, "FJ_ROOM_ROUTING", func() { c.RoomRouting = RoutingSpanning })
	}
	if c.Domain != "" && !r.set("FJ_CHECK_ORIGIN") {
		c.derived["FJ_CHECK_ORIGIN"] = "FJ_DOMAIN" // its default is the host, which all nodes share
	}
	if _, isIP := parseIP(c.Domain); c.ACME.Used() && c.WebRTC.Used && !isIP {
		derive(clusterServersName, "FJ_ACME_ADDRESSES", func() { c.ACME.Addresses = true })
	}
	if c.Domain != "" && c.RoomRouting == RoutingSpanning {
		derive("FJ_DOMAIN", "FJ_PEER_HOST", func() { c.PeerHost = c.Host })
	}
}

func checkPreset(r *reader) {
	d, secret := r.c.Dist, r.nameOf(clusterSecretName)
	switch {
	case r.set(clusterServersName) && !r.set(clusterSecretName):
		r.problem(secret, "FJ_CLUSTER_SERVERS is set, but FJ_CLUSTER_SECRET is not.", "set it to what `openssl rand -hex 32` prints, the same on all servers")
	case d.Secret == "":
	case d.Secret == r.c.ServerAPIToken:
		r.problem(secret, "The secret is the API token, so every backend could join the cluster and read its keys.", "give %s a value of its own", secret)
	case !r.set(clusterServersName) && !r.set("FJ_DIST_ENABLED") && d.OldSecret == "": // a former member needs both until the rotation ends
		r.note(slog.LevelWarn, secret, secret+" is set, but FJ_CLUSTER_SERVERS is not: this node runs alone")
	case r.set("FJ_DIST_TLS_CERT") && d.TLS.CertPath == "":
		r.note(slog.LevelWarn, secret, "FJ_DIST_TLS_CERT is empty, which turns off the encryption that "+secret+" provides")
	}
}

// checkDerivedTLS refuses the settings that need certificate files.
func checkDerivedTLS(r *reader) {
	for _, name := range []string{"FJ_DIST_TLS_KEY", "FJ_DIST_TLS_CACERT", "FJ_DIST_TLS_CLIENT_CERT", "FJ_DIST_TLS_CLIENT_KEY", "FJ_DIST_TLS_VERIFY"} {
		if v := r.seen[name]; v.text != "" && v.text != VerifyChain {
			r.problem(v.name, name+" does not apply to the certificates of FJ_CLUSTER_SECRET.", "unset it, or set FJ_DIST_TLS_CERT to use your own certificates")
		}
	}
}
