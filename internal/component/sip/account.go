package sip

import (
	"cmp"
	"fmt"
	"net"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"github.com/emiago/sipgo/sip"

	"github.com/fjord-media/fjord/internal/base/lazyregexp"
	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/component"
)

// maxCredential is the most bytes of a username or password.
const maxCredential = 256

var (
	hostName = lazyregexp.New(`^[\w.-]{1,254}$`)
	// notUser matches an escape, or a character that RFC 3261 §25.1 forbids in the user of a URI.
	notUser = regexp.MustCompile(`%[0-9A-Fa-f]{2}|[^\w.!~*'()&=+$,;?/-]`)
)

const (
	defaultPort    = 5060
	defaultTLSPort = 5061
)

// Transports, as the option and URIs spell them.
const (
	overUDP = "udp"
	overTCP = "tcp"
	overTLS = "tls"
)

// account is how the node reaches a provider and authenticates there.
type account struct {
	host               string
	port               int // 0: DNS or the transport's default
	username, password string
	authUsername       string // for challenges; "": username
	transport          string
	fingerprint        string // of the only certificate to accept, in hexadecimal
	register           bool
}

func (a account) uri(user string) sip.Uri {
	uri := sip.Uri{Scheme: "sip", User: escapeHash(user), Host: a.host, Port: a.port}
	if a.transport != overUDP {
		uri.UriParams.Add("transport", a.transport)
	}
	return uri
}

// identity is a user's address in From and To. RFC 3261 §19.1.1 has no port there, but Kamailio
// on another port than 5060 takes an address without it for another domain's.
func (a account) identity(user string) string {
	uri := sip.Uri{Scheme: "sip", User: escapeHash(user), Host: a.host}
	if a.port != defaultPort {
		uri.Port = a.port
	}
	return "<" + uri.String() + ">"
}

// escapeHash is for the only character of a number that a URI cannot have.
func escapeHash(user string) string { return strings.ReplaceAll(user, "#", "%23") }

// user is the username as the user of a URI. The library writes URIs without escaping.
func (a account) user() string {
	return notUser.ReplaceAllStringFunc(a.username, func(match string) (escaped string) {
		if len(match) == 3 && match[0] == '%' {
			return match
		}
		for _, b := range []byte(match) {
			escaped += fmt.Sprintf("%%%02X", b)
		}
		return escaped
	})
}

func read(o options) (account, error) {
	address, secure := strings.CutPrefix(strings.TrimSpace(o.Registrar.Address), "sips:")
	a := account{
		host: strings.TrimPrefix(address, "sip:"), username: strings.TrimSpace(o.Registrar.Username), password: o.Registrar.Password,
		transport: cmp.Or(o.Transport, overUDP), fingerprint: o.Fingerprint, register: o.Register == nil || *o.Register,
	}
	if secure || a.fingerprint != "" {
		a.transport = cmp.Or(o.Transport, overTLS)
		if a.transport != overTLS {
			return a, reason.Errorf(component.ErrRegistrar, "a sips: address or a certificateFingerprint needs the transport tls")
		}
	}
	if host, port, err := net.SplitHostPort(a.host); err == nil {
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil || n == 0 {
			return a, component.ErrRegistrar
		}
		a.host, a.port = host, int(n)
	}
	if !hostName().MatchString(a.host) {
		return a, component.ErrRegistrar
	}
	// The username also goes into the Authorization header, which has no escape for a line break.
	if len(a.username) > maxCredential || len(a.password) > maxCredential || strings.ContainsFunc(a.username, unicode.IsControl) {
		return a, component.ErrSIPCredentials
	}
	return a, nil
}
