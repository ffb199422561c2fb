// Package printable makes text from other systems safe for a terminal, a header or an attribute.
package printable

import (
	"strings"
	"unicode"
)

// Text replaces each character that is not printable by a space, and invalid UTF-8 by U+FFFD.
func Text(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text)
}
