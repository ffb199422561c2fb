package rtsp

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/bluenviron/gortsplib/v5/pkg/base"

	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/component"
)

const (
	maxURI = 8192 // bytes
	mask   = "********"
)

// source is a camera's URI, with what it takes to keep its secrets out of responses and logs.
type source struct {
	uri     *base.URL
	shown   string   // the URI without its secrets
	secrets []string // in each spelling that an error may quote, longest first
	// ambiguous says that the host may be part of a password with unescaped characters.
	ambiguous bool
}

// parse reads a URI as users type it: with blanks around it, or with reserved characters in
// the password. Its errors quote nothing of the URI.
func parse(given string) (source, error) {
	invalid := func(fault string) (source, error) {
		return source{}, reason.Errorf(component.ErrSourceURI, "%s", fault)
	}
	if len(given) > maxURI {
		return invalid(fmt.Sprintf("it is longer than %d bytes", maxURI))
	}
	scheme, rest, ok := strings.Cut(strings.TrimSpace(given), "://")
	scheme = strings.ToLower(scheme)
	if !ok || scheme != "rtsp" && scheme != "rtsps" {
		return invalid("it has to begin with rtsp:// or rtsps://")
	}
	u, err := parseURL(scheme + "://" + rest)
	host := strings.LastIndex(authority(rest), "@") + 1 // where it starts in rest
	if at := strings.LastIndex(rest, "@"); at > 0 && (err != nil || at >= host && misread(rest[:at], u, rest[at+1:])) {
		name, password, _ := strings.Cut(rest[:at], ":")
		u, err = parseURL(scheme + "://" + url.UserPassword(name, password).String() + rest[at:])
		host = at + 1
	}
	hostName, _, _ := strings.Cut(authority(rest[host:]), ":")
	switch {
	case hostName == "":
		return invalid("it names no host")
	case err != nil:
		return invalid("its host or port is malformed, or it has a character that must be percent-encoded")
	case u.Port() == "":
		u.Host = strings.TrimSuffix(u.Host, ":") + map[string]string{"rtsp": ":554", "rtsps": ":322"}[scheme]
	case !validPort(u.Port()):
		return invalid("its port is not between 1 and 65535")
	}
	s := source{uri: u, shown: masked(given)}
	for _, secret := range secretsIn(rest) {
		s.ambiguous = s.ambiguous || secret.from < host+len(authority(rest[host:])) && secret.to > host
		s.secrets = append(s.secrets, spellings(rest[secret.from:secret.to])...)
	}
	if s.ambiguous {
		s.secrets = append(s.secrets, u.Host, u.Hostname(), u.Port())
	}
	slices.SortFunc(s.secrets, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) })
	s.secrets = slices.Compact(s.secrets)
	return s, nil
}

// zone matches an IPv6 host up to its zone, whose percent sign users rarely encode.
var zone = regexp.MustCompile(`([@/]\[[0-9a-fA-F]*:[0-9a-fA-F:.]*%)(?:25)?`)

func parseURL(text string) (*base.URL, error) {
	return base.ParseURL(zone.ReplaceAllString(text, "${1}25"))
}

// authority is the start of a text up to the path, query or fragment.
func authority(text string) string {
	if end := strings.IndexAny(text, "/?#"); end >= 0 {
		return text[:end]
	}
	return text
}

func validPort(text string) bool {
	n, err := strconv.ParseUint(text, 10, 16)
	return err == nil && n > 0
}

// misread reports whether u, the standard reading of before@after, took part of a password for
// the host, as in admin:12/34@10.0.0.5. An @ in the path or query of a plausible host stays there.
func misread(before string, u *base.URL, after string) bool {
	if !strings.Contains(before, ":") {
		return false
	}
	if u.Hostname() == "" || strings.HasSuffix(u.Host, ":") || u.Port() != "" && !validPort(u.Port()) {
		return true
	}
	other := url.URL{Host: authority(after)}
	_, err := netip.ParseAddr(other.Hostname())
	return (err == nil || validPort(other.Port())) && !strings.ContainsAny(u.Hostname(), ".:") && u.Hostname() != "localhost" && !strings.Contains(before, "=")
}

// span is the part text[from:to] of a text.
type span struct{ from, to int }

var (
	colon  = regexp.MustCompile(`(?i):|%3a`)
	equals = regexp.MustCompile(`(?i)=|%3d`)
	// secretName matches the names that cameras and streaming servers give to credentials.
	secretName = regexp.MustCompile(`(?i)pas|pw|psw|psd|token|auth|secret|key|sig|cred|session|jwt|hash|ticket|(^|[^a-z])(p|pin|code)$`)
	// A value ends only at the next name=, because a password may contain any separator.
	nextParameter = regexp.MustCompile(`&[A-Za-z][\w.-]*=`)
	secretSegment = regexp.MustCompile(`(?i)/(?:password|passwd|pass|pwd|token)[/:]`)
)

// secretsIn finds what may be a secret in a URI without its scheme, in order and without
// overlaps: all between the first colon and the last @, and the values of parameters with
// names such as password, in the query or in the path.
func secretsIn(rest string) []span {
	var found []span
	at := max(strings.LastIndex(rest, "@"), 0)
	if c := colon.FindStringIndex(rest[:at]); c != nil {
		found = append(found, span{c[1], at})
	}
	value := func(from int) {
		to := len(rest)
		if next := nextParameter.FindStringIndex(rest[from:]); next != nil {
			to = from + next[0]
		}
		found = append(found, span{from, to})
	}
	previous := len(authority(rest))
	for _, e := range equals.FindAllStringIndex(rest, -1) {
		if e[0] < previous {
			continue
		}
		name := rest[previous:e[0]]
		if secretName.MatchString(unescaped(name[strings.LastIndexAny(name, "/?&;")+1:])) {
			value(e[1])
		}
		previous = e[1]
	}
	if segment := secretSegment.FindStringIndex(rest); segment != nil {
		value(segment[1])
	}
	slices.SortFunc(found, func(a, b span) int { return a.from - b.from })
	var merged []span
	for _, s := range found {
		if last := len(merged) - 1; last >= 0 && s.from <= merged[last].to {
			merged[last].to = max(merged[last].to, s.to)
		} else {
			merged = append(merged, s)
		}
	}
	return merged
}

func unescaped(text string) string {
	if plain, err := url.PathUnescape(text); err == nil {
		return plain
	}
	return text
}

// spellings are a secret as typed, decoded and encoded, and its parts between delimiters.
func spellings(secret string) []string {
	plain := unescaped(secret)
	list := []string{secret, plain, url.QueryEscape(plain), url.PathEscape(plain), strings.Trim(strconv.Quote(plain), `"`)}
	list = append(list, strings.FieldsFunc(secret+" "+plain, func(r rune) bool { return strings.ContainsRune(" @/?#:&;=", r) })...)
	return slices.DeleteFunc(list, func(s string) bool { return s == "" })
}

// masked is a URI without its secrets.
func masked(text string) string {
	scheme, rest, _ := strings.Cut(text, "://")
	shown, from := scheme+"://", 0
	for _, s := range secretsIn(rest) {
		shown, from = shown+rest[from:s.from]+mask, s.to
	}
	return shown + rest[from:]
}

// host names the camera in the log.
func (s source) host() string {
	if s.ambiguous {
		return mask
	}
	return s.uri.Host
}

// maxQuoted is how many bytes of an error redact reads; a camera's SDP may have 128 KiB.
const maxQuoted = 2 * maxURI

var quotedURI = regexp.MustCompile(`(?i)(rtsps?://)\S*`)

// redact returns an error without secrets. The RTSP library quotes what a camera sends, and a
// camera may repeat the URI, or redirect to one with other credentials.
func (s source) redact(err error) error {
	if err == nil {
		return nil
	}
	text := err.Error()
	if malformed := (*url.Error)(nil); errors.As(err, &malformed) { // its reason quotes fragments of the URI
		text = strings.Replace(text, malformed.Error(), "the camera sent a malformed URI", 1)
	}
	text = quotedURI.ReplaceAllString(text[:min(len(text), maxQuoted)], "${1}"+mask)
	for _, secret := range s.secrets {
		text = without(text, secret)
	}
	if s.ambiguous {
		text += " (if the password contains @, / or ?, percent-encode them)"
	}
	return errors.New(text)
}

// without masks a secret in a text. One of fewer than four bytes counts only as a word of its own.
func without(text, secret string) string {
	if strings.Contains(mask, secret) {
		return text
	}
	if len(secret) >= 4 {
		return strings.ReplaceAll(text, secret, mask)
	}
	inWord := func(i int) bool {
		return i >= 0 && i < len(text) && (text[i]|0x20 >= 'a' && text[i]|0x20 <= 'z' || text[i] >= '0' && text[i] <= '9')
	}
	var b strings.Builder
	for i := 0; i < len(text); i++ {
		if strings.HasPrefix(text[i:], secret) && !inWord(i-1) && !inWord(i+len(secret)) {
			b.WriteString(mask)
			i += len(secret) - 1
		} else {
			b.WriteByte(text[i])
		}
	}
	return b.String()
}
