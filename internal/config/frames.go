package config

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// frameOrigin is an entry of FJ_CALL_FRAME_ORIGINS.
type frameOrigin struct {
	scheme string // empty if the entry has none
	host   string // in lower-case ASCII; may begin with "*."
	port   string // a number, "*" or empty
	path   string // what follows the origin, without a final slash
}

func readCallFrameOrigins(r *reader, v value) {
	for _, entry := range list(v.text) {
		origin, err := parseFrameOrigin(strings.Trim(entry, `"'`))
		if err != nil {
			r.problem(v.name, fmt.Sprintf("%q is not an origin: %v.", entry, err),
				"set %s to the sites that embed the call page, such as https://example.com or *.example.com, or unset it", v.name)
			continue
		}
		if origin.path != "" {
			r.note(slog.LevelWarn, v.name, fmt.Sprintf("%s has a path in %s. Browsers compare only origins, so every page of that site may embed the call page", v.name, entry))
		}
		if origin.scheme == "http" && !origin.local() {
			r.note(slog.LevelWarn, v.name, fmt.Sprintf("%s lists %s. Browsers allow no camera and no microphone in a frame of a page without HTTPS", v.name, entry))
		}
		for _, source := range origin.sources() {
			if !slices.Contains(r.c.CallFrameOrigins, source) {
				r.c.CallFrameOrigins = append(r.c.CallFrameOrigins, source)
			}
		}
	}
}

func parseFrameOrigin(entry string) (frameOrigin, error) {
	var origin frameOrigin
	address := strings.TrimPrefix(entry, "//")
	if scheme, rest, ok := strings.Cut(address, "://"); ok && !strings.ContainsAny(scheme, "/?#") {
		origin.scheme, address = strings.ToLower(scheme), rest
		if origin.scheme != "http" && origin.scheme != "https" {
			return origin, errors.New("the scheme must be https or http")
		}
	}
	if end := strings.IndexAny(address, "/?#"); end >= 0 {
		address, origin.path = address[:end], strings.TrimRight(address[end:], "/")
	}
	if strings.Contains(address, "@") {
		return origin, errors.New("it has a user name")
	}
	if strings.HasPrefix(address, "[") || strings.Count(address, ":") > 1 {
		return origin, errors.New("browsers match no IPv6 address in this list, so use a host name")
	}
	host, port, hasPort := strings.Cut(address, ":")
	number, err := strconv.ParseUint(port, 10, 16)
	switch {
	case !hasPort || port == "*":
		origin.port = port
	case err != nil || number == 0:
		return origin, errors.New("the port must be a number from 1 to 65535, or *")
	default:
		origin.port = strconv.FormatUint(number, 10)
	}
	origin.host, err = frameHost(host)
	return origin, err
}

// frameHost returns a host as a Content-Security-Policy has it. It lets no character pass that
// could end the policy's directive.
func frameHost(host string) (string, error) {
	name, wildcard := strings.CutPrefix(host, "*.")
	if host == "*" || wildcard && !strings.Contains(strings.TrimSuffix(name, "."), ".") && name != "localhost" {
		return "", errors.New("it would let any site embed the call page")
	}
	if _, isBoolean := parseBool(host); isBoolean || host == "self" || host == "none" {
		return "", errors.New("this variable takes no keywords")
	}
	ascii, err := asciiDomain(name)
	if err != nil || ascii == "" {
		return "", errors.New("a host name has only letters, digits, hyphens and dots, after an optional *. at its start")
	}
	_, err = netip.ParseAddr(ascii)
	if endsInNumber(ascii) && (err != nil || wildcard) {
		return "", errors.New("it has neither a host name nor an IPv4 address")
	}
	if wildcard {
		return "*." + ascii, nil
	}
	return ascii, nil
}

// local reports whether browsers treat the origin as secure without HTTPS.
func (o frameOrigin) local() bool {
	ip, err := netip.ParseAddr(o.host)
	return err == nil && ip.IsLoopback() || o.host == "localhost" || strings.HasSuffix(o.host, ".localhost")
}

// sources are the origin's entries in frame-ancestors. Each has a scheme, because browsers would
// otherwise assume that of the call page.
func (o frameOrigin) sources() []string {
	address := strings.TrimSuffix(o.host+":"+o.port, ":")
	switch {
	case o.scheme != "":
		return []string{o.scheme + "://" + address}
	case o.local():
		return []string{"http://" + address, "https://" + address}
	}
	return []string{"https://" + address}
}
