package config

import (
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
)

// The values of Config.HTTPS.
const (
	HTTPSACME       = "acme"
	HTTPSProxy      = "proxy"
	HTTPSSelfSigned = "self-signed"
)

// httpsVariable must be read before FJ_DOMAIN, which may be an IP address only if this variable is set.
func httpsVariable() Variable {
	return Variable{
		Name: "FJ_HTTPS", Ancestor: noAncestor, Type: "acme, proxy or self-signed", Default: "acme",
		Doc: "Who [provides HTTPS](../operate/https.md) for `FJ_DOMAIN`: a CA such as Let's Encrypt, a reverse proxy in front of Fjord, " +
			"or a certificate that Fjord signs itself. If you set it, `FJ_DOMAIN` may be an IP address, which must be public for `acme`.",
		read: readHTTPS,
		show: func(c Config) string { return c.HTTPS },
	}
}

func readHTTPS(r *reader, v value) {
	word := strings.NewReplacer("_", "", "-", "", " ", "", "'", "").Replace(strings.ToLower(trimPasted(v.text)))
	mode, ok := map[string]string{"acme": HTTPSACME, "letsencrypt": HTTPSACME, "proxy": HTTPSProxy, "selfsigned": HTTPSSelfSigned}[word]
	if !ok {
		r.problem(v.name, "Expected acme, proxy or self-signed, got: "+v.text, "set %s to one of these, or unset it", v.name)
	}
	r.c.HTTPS = mode
}

// withoutCA reports whether FJ_HTTPS rules out a certificate from a CA.
func (c Config) withoutCA() bool {
	return slices.Contains([]string{HTTPSProxy, HTTPSSelfSigned}, c.HTTPS)
}

// RTMPIP is the address of RTMPPort. A reverse proxy passes on only HTTP, so its default of FJ_IP does not apply.
func (c Config) RTMPIP() netip.Addr {
	if c.HTTPS == HTTPSProxy && !c.IsSet("FJ_IP") {
		return netip.IPv4Unspecified()
	}
	return c.IP
}

// finishHTTPS follows finishResources. The server creates the self-signed certificate when it starts.
func finishHTTPS(r *reader) {
	c, name := &r.c, r.nameOf("FJ_HTTPS")
	switch {
	case c.HTTPS == "":
	case !r.set("FJ_DOMAIN"):
		r.problem(name, "FJ_DOMAIN is not set.", "set FJ_DOMAIN to the name at which clients reach this server, or unset %s", name)
	case r.set("FJ_SSL_CERT_PATH"):
		r.problem(name, "FJ_SSL_CERT_PATH provides HTTPS too.", "unset one of them")
	case c.HTTPS == HTTPSProxy:
		c.PublicHTTPS = true
	case c.HTTPS == HTTPSSelfSigned:
		c.SSLCertPath = filepath.Join(c.ResourcesBasePath, "certificates", HTTPSSelfSigned, c.Domain+".pem")
		c.SSLKeyPath = c.SSLCertPath
		c.derived["FJ_SSL_CERT_PATH"], c.derived["FJ_SSL_KEY_PATH"] = "FJ_DOMAIN", "FJ_DOMAIN"
	}
}
