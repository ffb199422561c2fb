package setup

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/net/idna"
)

func splitList(text string) []string {
	return strings.FieldsFunc(text, func(c rune) bool { return c == ',' || unicode.IsSpace(c) || unicode.Is(unicode.Cf, c) })
}

// unquote removes the quotes and brackets that a shell leaves around a pasted value.
func unquote(text string) string {
	return strings.TrimFunc(text, func(c rune) bool {
		return unicode.IsSpace(c) || unicode.Is(unicode.Quotation_Mark, c) || strings.ContainsRune("<>`", c)
	})
}

// parseOrigins turns pasted URLs and host names into entries of FJ_CHECK_ORIGIN.
func parseOrigins(typed []string) (origins []string, err error) {
	for _, text := range splitList(strings.Join(typed, ",")) {
		origin, ok := parseOrigin(unquote(text))
		if !ok {
			return nil, fmt.Errorf("--app: %q is not the address of a web site, such as https://app.example.com or http://localhost:3000", text)
		}
		if !slices.Contains(origins, origin) {
			origins = append(origins, origin)
		}
	}
	return origins, nil
}

func parseOrigin(text string) (origin string, ok bool) {
	if !strings.Contains(text, "//") {
		text = "//" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.User != nil || !slices.Contains([]string{"", "http", "https"}, u.Scheme) || strings.HasSuffix(u.Host, ":") {
		return "", false
	}
	host, wildcard := strings.CutPrefix(u.Hostname(), "*.")
	if addr, err := netip.ParseAddr(host); err == nil {
		host = addr.String()
	} else if host, err = idna.Lookup.ToASCII(strings.TrimSuffix(host, ".")); err != nil || host == "" {
		return "", false
	}
	if wildcard {
		host = "*." + host
	}
	if port, err := strconv.Atoi(u.Port()); err == nil && port > 65535 {
		return "", false
	}
	host = strings.TrimSuffix(net.JoinHostPort(host, u.Port()), ":")
	switch {
	case u.Scheme != "":
		return u.Scheme + "://" + host, true
	case wildcard || strings.Contains(host, ":"):
		return "//" + host, true
	}
	return host, true
}
