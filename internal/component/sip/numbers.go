package sip

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"github.com/emiago/sipgo/sip"
)

var (
	// notNumber matches what is dropped from a caller's number, which becomes part of names and logs.
	notNumber = regexp.MustCompile(`[^\w+.*-]`)
	// placeholder matches what providers and PBXs send instead of a number. The digits spell ANONYMOUS,
	// RESTRICTED, UNAVAILABLE, UNKNOWN and BLOCKED on a keypad.
	placeholder = regexp.MustCompile(`(?i)^\+?([0.*_-]*|anonym\w*|restricted|unavailable|unknown|blocked|private|withheld|hidden|none|null|` +
		`no[_.-]?(number|caller[_.-]?id)|asterisk|266696687|7378742833|86282452253|8656696|2562533)$`)
)

// numberOf returns the user part of a URI, without its parameters.
func numberOf(uri sip.Uri) string {
	user := uri.User
	if uri.Scheme == "tel" {
		user = uri.Raw()
	}
	user, _, _ = strings.Cut(user, ";")
	if unescaped, err := url.PathUnescape(user); err == nil {
		user = unescaped
	}
	return fmt.Sprintf("%.64s", notNumber.ReplaceAllString(strings.ToValidUTF8(user, ""), ""))
}

// isWithheld reports whether the URI of a From header names no caller (RFC 3323 §4.1.1.3).
func isWithheld(from sip.Uri) bool {
	return strings.EqualFold(from.Host, "anonymous.invalid") || placeholder.MatchString(numberOf(from))
}
