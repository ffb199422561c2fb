package config

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"net/mail"
	"net/netip"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/net/idna"

	"github.com/fjord-media/fjord/internal/base/ipscope"
	"github.com/fjord-media/fjord/internal/base/textfile"
)

const (
	httpsPort = 443
	httpPort  = 80

	letsEncrypt = "https://acme-v02.api.letsencrypt.org/directory"
)

// ACME says where the certificate of Config.Domain comes from. It is zero without a
// domain, and when the operator provides the certificate.
type ACME struct {
	Directory   string // URL of the CA's directory
	Email       string // contact address; may be empty
	CACertPath  string // PEM roots that verify Directory; empty: the system's
	StoragePath string // absolute path of the account and the certificates
	Addresses   bool   // the node also obtains a certificate for its public address
}

// Used reports whether Fjord obtains its certificate.
func (a ACME) Used() bool { return a.Directory != "" }

// MediaFollowsDomain reports whether the media address is the one that Domain resolves to.
func (c Config) MediaFollowsDomain() bool { return c.Domain != "" && c.WebRTC.TurnName != "" }

func domainVariables() []Variable {
	return []Variable{
		httpsVariable(),
		{
			Name: "FJ_DOMAIN", Ancestor: noAncestor, Type: "domain name", Default: "unset",
			Doc: "Public name of this node, which turns on [automatic HTTPS](../operate/https.md), and changes the defaults of addresses and ports. " +
				"Unless `FJ_HTTPS` or `FJ_SSL_CERT_PATH` says otherwise, Fjord obtains a certificate, and accepts the CA's terms for you.",
			read: readDomain,
			show: func(c Config) string { return c.Domain },
		},
		{
			Name: "FJ_ACME_DIRECTORY", Ancestor: noAncestor, Type: "URL", Default: "that of Let's Encrypt",
			Doc:  "ACME directory of the CA that issues the certificate for `FJ_DOMAIN`.",
			read: readDirectory,
			show: func(c Config) string { return c.ACME.Directory },
		},
		{
			Name: "FJ_ACME_EMAIL", Ancestor: noAncestor, Type: "email address", Default: "unset",
			Doc:  "Contact address of the account at the CA.",
			read: readEmail,
			show: func(c Config) string { return c.ACME.Email },
		},
		{
			Name: "FJ_ACME_CA_CERT_PATH", Ancestor: noAncestor, Type: "path", Default: "the system's root certificates",
			Doc:  "PEM root certificates that verify `FJ_ACME_DIRECTORY`, for a private CA or a test CA.",
			read: text(func(c *Config) *string { return &c.ACME.CACertPath }),
			show: func(c Config) string { return c.ACME.CACertPath },
		},
		{
			Name: "FJ_ACME_STORAGE_PATH", Ancestor: noAncestor, Type: "path", Default: "`<FJ_RESOURCES_BASE_PATH>/certificates`",
			Doc:  "Folder for the account at the CA, the certificate and their private keys. It must survive restarts, because CAs limit how often they issue.",
			read: readStoragePath,
			show: func(c Config) string { return c.ACME.StoragePath },
		},
		{
			Name: "FJ_ACME_ADDRESSES", Ancestor: noAncestor, Type: "boolean", Default: "false; true with `FJ_CLUSTER_SERVERS` and a CA", Boolean: true,
			Doc: "Each node also obtains a [certificate for its public address](../operate/https.md#a-certificate-for-each-nodes-address), at which clients can reach it without DNS. " +
				"A client that sends no SNI then gets that certificate instead of the one for `FJ_DOMAIN`.",
			read: boolean("FJ_ACME_ADDRESSES", func(c *Config) *bool { return &c.ACME.Addresses }),
			show: func(c Config) string { return strconv.FormatBool(c.ACME.Addresses) },
		},
		{
			Name: "FJ_REDIRECT_PORT", Ancestor: noAncestor, Type: "port, or 0", Default: "with `FJ_DOMAIN` 80 if it is free, else 0: none",
			Doc:  "Port that redirects HTTP to HTTPS.",
			read: readRedirectPort,
			show: func(c Config) string { return showNumber(c.RedirectPort) },
		},
	}
}

// readDomain accepts a name as it is copied from an address bar or a zone file.
func readDomain(r *reader, v value) {
	refuse := func(why, fix string, args ...any) {
		r.problem(v.name, fmt.Sprintf("%q %s.", v.text, why), fix, args...)
	}
	const example = "set %s to one name of this server, such as call.example.com"
	name := strings.TrimSpace(strings.TrimPrefix(v.text, byteOrderMark))
	for _, scheme := range []string{"https://", "http://", "wss://", "ws://"} {
		if len(name) >= len(scheme) && strings.EqualFold(name[:len(scheme)], scheme) {
			name = name[len(scheme):]
		}
	}
	name, path, _ := strings.Cut(name, "/")
	port := ""
	if host, number, err := net.SplitHostPort(name); err == nil {
		name, port = host, number
	}
	addr, isIP := parseIP(strings.Trim(strings.TrimSuffix(name, "."), "[]"))
	ascii, err := asciiDomain(name)
	if isIP {
		ascii, err = addr.Unmap().String(), nil
	}
	switch {
	case strings.TrimSpace(v.text) == "":
		r.problem(v.name, "The value is empty.", example+", or unset it", v.name)
	case isIP && r.c.HTTPS == "":
		refuse("is an IP address, not a domain name", example+"; without a name, add FJ_HTTPS=self-signed, or FJ_HTTPS=acme for a public address, or set FJ_HOST instead", v.name)
	case isIP && (!addr.IsGlobalUnicast() || addr.Zone() != ""):
		refuse("is not an address at which clients reach this server", "set %s to its address on the network", v.name)
	case isIP && r.c.HTTPS == HTTPSACME && !ipscope.IsPublic(addr.Unmap()):
		refuse("is a private address, and CAs certify only public ones", "set %s to the server's public address, or set FJ_HTTPS=self-signed", v.name)
	case strings.Contains(name, "*"):
		refuse("is a wildcard", example, v.name)
	case len(list(v.text)) > 1:
		refuse("is more than one name", example, v.name)
	case !isIP && (err != nil || endsInNumber(ascii) || path != "" && !strings.Contains(ascii, ".")): // the last is a mistyped scheme
		refuse("is not a valid domain name", example, v.name)
	case !isIP && !strings.Contains(ascii, "."):
		refuse("is not a fully qualified domain name", example+"; on localhost, browsers need no HTTPS", v.name)
	case path != "":
		refuse("has a path", "set %s to %s; a path prefix belongs in FJ_HOST", v.name, ascii)
	case port != "" && port != strconv.Itoa(httpsPort):
		refuse("has a port", "set %s to %s, and FJ_PORT to the port", v.name, ascii)
	default:
		r.c.Domain = ascii
	}
}

// asciiDomain is a name as browsers send it in SNI and Origin: in lower case and
// Punycode, without the final dot.
func asciiDomain(name string) (string, error) {
	profile := idna.New(idna.MapForLookup(), idna.BidiRule(), idna.CheckHyphens(false), idna.VerifyDNSLength(true))
	return profile.ToASCII(strings.TrimSuffix(name, "."))
}

// endsInNumber is true for a mistyped IPv4 address: no top-level domain is a number.
func endsInNumber(name string) bool {
	return strings.Trim(name[strings.LastIndexByte(name, '.')+1:], "0123456789") == ""
}

func readDirectory(r *reader, v value) {
	u, err := url.Parse(strings.TrimSpace(v.text))
	if err != nil || u.Scheme != "https" || u.Hostname() == "" || u.User != nil {
		r.problem(v.name, "Expected an https URL, got: "+v.text, "set %s to the URL of an ACME directory, or unset it for Let's Encrypt", v.name)
		return
	}
	r.c.ACME.Directory = u.String()
}

func readEmail(r *reader, v value) {
	text := strings.TrimPrefix(strings.TrimSpace(v.text), "mailto:")
	if text == "" {
		return
	}
	address, err := mail.ParseAddress(text)
	if err != nil {
		r.problem(v.name, "Expected an email address, got: "+v.text, "set %s to one address, or unset it", v.name)
		return
	}
	r.c.ACME.Email = address.Address
}

func readStoragePath(r *reader, v value) {
	if strings.TrimSpace(v.text) == "" {
		r.problem(v.name, "The value is empty.", "set %s to a folder, or unset it", v.name)
		return
	}
	r.c.ACME.StoragePath = r.expandPath(v.text)
}

func readRedirectPort(r *reader, v value) {
	var ok bool
	if r.c.RedirectPort, ok = parsePort(v.text, 0); !ok {
		r.problem(v.name, "Expected a port number, got: "+v.text, "set %s to a number from 1 to %d, or to 0 for no redirect", v.name, maxPort)
	}
}

// finishDomain derives every setting that the operator has left unset.
func finishDomain(r *reader) {
	c := &r.c
	finishACME(r)
	if !r.set("FJ_DOMAIN") {
		return
	}
	if !r.set("FJ_SERVER_API_TOKEN") {
		r.problem("FJ_SERVER_API_TOKEN", "FJ_DOMAIN opens the server to the Internet, and there is no API token.",
			"set FJ_SERVER_API_TOKEN (or FJ_SERVER_API_TOKEN_FILE) to a secret of your own")
	}
	derive := func(variable string, set func()) {
		if !r.set(variable) {
			set()
			c.derived[variable] = "FJ_DOMAIN"
		}
	}
	publicPort := httpsPort
	if c.HTTPS != HTTPSProxy {
		derive("FJ_IP", func() { c.IP = netip.IPv4Unspecified() }) // a wildcard listener accepts IPv6 too
		publicPort = c.Port
		noteOtherHost(r)
		if c.Port != httpPort {
			derive("FJ_REDIRECT_PORT", func() { c.RedirectPort = httpPort })
		}
	}
	derive("FJ_HOST", func() { c.Host = strings.TrimSuffix(net.JoinHostPort(c.Domain, strconv.Itoa(publicPort)), ":443") })
	if w := &c.WebRTC; w.Used {
		derive("FJ_WEBRTC_TURN_IP", func() { w.follow(c.Domain) })
		derive("FJ_WEBRTC_TURN_LISTEN_IP", func() { w.TurnListenIP = netip.IPv4Unspecified() })
		derive("FJ_WEBRTC_TURN_PORT_RANGE", func() { w.TurnPortMax = w.TurnPortMin })
	}
}

// noteOtherHost warns of an FJ_HOST that only a proxy or a forwarded port can make work. Most are
// left over from a setup without FJ_DOMAIN, and the server then looks healthy while no client connects.
func noteOtherHost(r *reader) {
	c, name := r.c, r.nameOf("FJ_HOST")
	u, err := url.Parse("//" + c.Host)
	if err != nil || c.Domain == "" || !r.set("FJ_HOST") {
		return
	}
	host, _ := asciiDomain(u.Hostname()) // an invalid name differs from the domain
	if addr, isIP := parseIP(u.Hostname()); isIP {
		host = addr.String()
	}
	var but string
	switch port := cmp.Or(u.Port(), strconv.Itoa(httpsPort)); {
	case c.ACME.Used() && host != c.Domain:
		but = "the certificate is for " + c.Domain
	case port != strconv.Itoa(c.Port) && port != strconv.Itoa(httpsPort): // 443 is commonly forwarded, for the CA
		but = "Fjord listens on port " + strconv.Itoa(c.Port)
	default:
		return
	}
	r.note(slog.LevelWarn, name, fmt.Sprintf("%s sends clients to %s, but %s. Unless a proxy serves that address, unset %[1]s", name, c.Host, but))
}

func finishACME(r *reader) {
	a := &r.c.ACME
	if !r.set("FJ_DOMAIN") || r.c.withoutCA() || r.set("FJ_SSL_CERT_PATH") || r.set("FJ_SSL_KEY_PATH") {
		if *a != (ACME{}) {
			r.note(slog.LevelWarn, "FJ_DOMAIN", "The FJ_ACME_ variables are ignored: Fjord obtains a certificate only with FJ_DOMAIN and without FJ_SSL_CERT_PATH or another FJ_HTTPS")
		}
		*a = ACME{}
		return
	}
	if a.Directory == "" {
		a.Directory = letsEncrypt
	}

	_, isIP := parseIP(r.c.Domain)
	if a.Addresses && (isIP || !r.c.WebRTC.Used) {
		r.note(slog.LevelWarn, "FJ_ACME_ADDRESSES", "FJ_ACME_ADDRESSES is ignored: it needs a DNS name in FJ_DOMAIN, and the media address of WebRTC")
		a.Addresses = false
	}

	if a.StoragePath == "" {
		a.StoragePath = filepath.Join(r.c.ResourcesBasePath, "certificates")
	}
	if a.CACertPath == "" {
		return
	}
	name := r.nameOf("FJ_ACME_CA_CERT_PATH")
	if roots, err := r.sys.ReadFile(a.CACertPath); err != nil {
		r.problem(name, fmt.Sprintf("The file cannot be read: %v.", err), "let %s name a readable PEM file", name)
	} else if !x509.NewCertPool().AppendCertsFromPEM(textfile.PEM(roots)) {
		r.problem(name, "The file has no PEM certificate.", "let %s name the CA's root certificate", name)
	}
}

func finishRedirect(r *reader) {
	name := r.nameOf("FJ_REDIRECT_PORT")
	switch {
	case r.c.RedirectPort == 0:
	case !r.c.TLS():
		r.problem(name, "There is no HTTPS to redirect to.", "set FJ_DOMAIN or FJ_SSL_CERT_PATH, or unset %s", name)
	case r.c.RedirectPort == r.c.Port:
		r.problem(name, "FJ_PORT is the same port.", "set %s to another port", name)
	}
}
