// Package brand reads and checks the title, the accent color and the logo of the call page.
package brand

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// MaxTitle is the length of a title in characters.
const MaxTitle = 80

// Brand is that of a server or a project. Each field may be zero.
type Brand struct {
	Title  string
	Accent Color
	Logo   Logo
}

// Or fills the fields that are zero from another brand.
func (b Brand) Or(other Brand) Brand {
	b.Title, b.Accent = cmp.Or(b.Title, other.Title), cmp.Or(b.Accent, other.Accent)
	if b.Logo.IsZero() {
		b.Logo = other.Logo
	}
	return b
}

// ReadTitle puts a title on one line. Its error names the cause.
func ReadTitle(text string) (string, error) {
	title := strings.Join(strings.Fields(text), " ")
	switch length := utf8.RuneCountInString(title); {
	case !utf8.ValidString(title):
		return "", errors.New("it is not UTF-8")
	case strings.ContainsFunc(title, unicode.IsControl):
		return "", errors.New("it has a control character")
	case length > MaxTitle:
		return "", fmt.Errorf("it has %d characters, and may have %d", length, MaxTitle)
	}
	return title, nil
}
