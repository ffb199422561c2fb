package sip

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/component"
)

func credentials(address, username, password string) component.Options {
	return component.Options{"registrarCredentials": map[string]any{"address": address, "username": username, "password": password}}
}

func TestCredentialsAreChecked(t *testing.T) {
	for _, c := range []struct {
		address, username, password string
		want                        error
	}{
		{" sip:pbx.example:5070\n", "room", "Zq\"\r\n", nil},
		{"pbx", "room\r\nX-Extra: yes\r\nX-B: ", "Zq", component.ErrSIPCredentials},
		{"pbx", "ro\x00om", "Zq", component.ErrSIPCredentials},
		{"pbx", strings.Repeat("u", 257), "Zq", component.ErrSIPCredentials},
		{"pbx", "room", strings.Repeat("Zq", 129), component.ErrSIPCredentials},
		{"pbx\r\nX-Extra", "room", "Zq", component.ErrRegistrar},
		{"pbx\tx:5060", "room", "Zq", component.ErrRegistrar},
		{"pbx>;x", "room", "Zq", component.ErrRegistrar},
		{"room:Zq@pbx", "room", "Zq", component.ErrRegistrar},
		{strings.Repeat("h", 255), "room", "Zq", component.ErrRegistrar},
	} {
		o := credentials(c.address, c.username, c.password)
		properties, err := Kind{}.Check(o)
		if !errors.Is(err, c.want) || strings.Contains(fmt.Sprint(properties, err), "Zq") {
			t.Errorf("%.30q at %.30q: %v, %v", c.username, c.address, properties, err)
		}
		if a, _ := read(component.Decode(o, options{})); a.password != c.password {
			t.Errorf("Check changed the password to %q", a.password)
		}
	}
}

func TestUsernameIsEscaped(t *testing.T) {
	for username, want := range map[string]string{
		"+49301234": "+49301234", " room\n": "room", "ann@example.com": "ann%40example.com", "ann%40example.com": "ann%40example.com",
		`a b>"c:\`: "a%20b%3E%22c%3A%5C", "100%": "100%25", "jö": "j%C3%B6",
	} {
		if a, err := read(component.Decode(credentials("pbx", username, ""), options{})); err != nil || a.user() != want {
			t.Errorf("%q: %q, %v", username, a.user(), err)
		}
	}
}

// FuzzAccount: accepted credentials cannot leave their place in a header.
func FuzzAccount(f *testing.F) {
	f.Add("sip:pbx.example:5070", "ann@example.com")
	f.Add("pbx", "room\r\nX-Extra: yes")
	f.Fuzz(func(t *testing.T, address, username string) {
		a, err := read(component.Decode(credentials(address, username, ""), options{}))
		if err != nil {
			return
		}
		uri := a.uri(a.user())
		text := uri.String()
		if _, err := url.PathUnescape(text); err != nil || strings.Count(text, "@") > 1 || strings.Count(text, ":") > 2 ||
			strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`<>"\`, r) }) {
			t.Errorf("%q", text)
		}
	})
}

func TestTransportOfAccount(t *testing.T) {
	for _, c := range []struct{ address, transport, fingerprint, want string }{
		{"pbx", "", "", "udp"}, {"pbx", "tcp", "", "tcp"}, {"sips:pbx", "", "", "tls"}, {"pbx", "", "ab", "tls"},
		{"sips:pbx", "tcp", "", ""}, {"pbx", "udp", "ab", ""},
	} {
		o := credentials(c.address, "room", "")
		o["transport"], o["certificateFingerprint"] = c.transport, c.fingerprint
		if a, err := read(component.Decode(o, options{})); (err != nil) != (c.want == "") || err == nil && a.transport != c.want {
			t.Errorf("%+v: %s, %v", c, a.transport, err)
		}
	}
}
