package sip

import (
	"fmt"
	"net"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"github.com/emiago/sipgo/sip"

	"github.com/fjord-media/fjord/internal/component"
)

// maxCredential is the most bytes of a username or password.
const maxCredential = 256

var (
	hostName = regexp.MustCompile(`^[\w.-]{1,254}$`)
	// notUser matches an escape, or a character that RFC 3261 §25.1 forbids in the user of a URI.
	notUser = regexp.MustCompile(`%[0-9A-Fa-f]{2}|[^\w.!~*'()&=+$,;?/-]`)
)

// account is what a provider knows the room by.
type account struct {
	host               string
	port               int
	username, password string
}

func (a account) uri(user string) sip.Uri {
	return sip.Uri{Scheme: "sip", User: user, Host: a.host, Port: a.port}
}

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

func read(o component.Options) (account, error) {
	given, _ := o["registrarCredentials"].(map[string]any)
	fields := component.Options(given)
	a := account{
		host: strings.TrimPrefix(strings.TrimSpace(fields.Text("address")), "sip:"), port: defaultPort,
		username: strings.TrimSpace(fields.Text("username")), password: fields.Text("password"),
	}
	if host, port, err := net.SplitHostPort(a.host); err == nil {
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil || n == 0 {
			return a, component.ErrRegistrar
		}
		a.host, a.port = host, int(n)
	}
	if !hostName.MatchString(a.host) {
		return a, component.ErrRegistrar
	}
	// The username also goes into the Authorization header, which has no escape for a line break.
	if len(a.username) > maxCredential || len(a.password) > maxCredential || strings.ContainsFunc(a.username, unicode.IsControl) {
		return a, component.ErrSIPCredentials
	}
	return a, nil
}
