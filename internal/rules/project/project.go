// Package project says who owns a room, and what a key reaches. A room's id tells its project, so rooms, events and
// files need no further field, and the SFU knows nothing of projects.
package project

import (
	"crypto/rand"
	"errors"
	"strings"

	"github.com/fjord-media/fjord/internal/base/addressrule"
)

// ID is a project's name with a random suffix, so a project never inherits what an earlier one with its name has left.
// The empty ID stands for everything that has no project.
type ID string

const (
	// separator follows the project's id in the id of a room. No project's id has it.
	separator = "--"
	// idMark precedes the random part of an id.
	idMark     = "_p"
	randomSize = 10
	maxName    = 40
)

// isName reports whether a text is words of lower-case letters and digits, joined by single hyphens. Each event
// of a room asks it several times, which is too often for a regular expression.
func isName(text string) bool {
	for word := range strings.SplitSeq(text, "-") {
		if word == "" || strings.ContainsFunc(word, func(c rune) bool { return (c < 'a' || c > 'z') && (c < '0' || c > '9') }) {
			return false
		}
	}
	return len(text) <= maxName
}

// ErrName refuses the name of a new project.
var ErrName = errors.New("a project's name has 1 to 40 lower-case letters, digits and single hyphens, such as clinic-a")

// NewID makes the id of a new project. ErrName.
func NewID(name string) (ID, error) {
	if !isName(name) {
		return "", ErrName
	}
	return ID(name + idMark + randomText(randomSize)), nil
}

func randomText(size int) string { return strings.ToLower(rand.Text()[:size]) }

func isRandomText(text string) bool {
	return !strings.ContainsFunc(text, func(c rune) bool { return (c < 'a' || c > 'z') && (c < '2' || c > '7') })
}

// Valid reports whether it has the form of a project's id.
func (p ID) Valid() bool {
	name, suffix, _ := strings.Cut(string(p), idMark)
	return len(suffix) == randomSize && isRandomText(suffix) && isName(name)
}

// Name is the one that the operator has chosen.
func (p ID) Name() string {
	name, _, _ := strings.Cut(string(p), idMark)
	return name
}

// Of is the project of a room's id. That project may have been deleted.
func Of[Room ~string](room Room) ID {
	owner, _, found := strings.Cut(string(room), separator)
	if !found || !ID(owner).Valid() {
		return ""
	}
	return ID(owner)
}

// Prefix begins the id of each of its rooms.
func (p ID) Prefix() string {
	if p == "" {
		return ""
	}
	return string(p) + separator
}

// Room is the id of the room that a project means by a text: its full id, or the part after the prefix.
// So the id of another project's room names a room of this one, which is missing.
func (p ID) Room(text string) string {
	if strings.HasPrefix(text, p.Prefix()) {
		return text
	}
	return p.Prefix() + text
}

// Local is a room's id without the prefix of its project.
func Local[Room ~string](room Room) string { return string(room)[len(Of(room).Prefix()):] }

// Addresses is where the URLs that a request gives a room may lead, under the operator's rule for their kind.
func (p ID) Addresses(rule addressrule.Rule) addressrule.Rule {
	if p == "" {
		return rule
	}
	return rule.OrPublic()
}

// AddressNotAllowed goes between an address of a project and the variable that would allow it.
const AddressNotAllowed = "is not allowed: a project reaches only public addresses, or those of the server's "

// AddressRefusal says that a host is outside of Addresses. variable names the operator's rule.
func (p ID) AddressRefusal(host, variable string) string {
	if p == "" {
		return host + " is not allowed by " + variable
	}
	return host + " " + AddressNotAllowed + variable
}

// Typed is the name or the id that a user means with a text.
func Typed(text string) string { return strings.ToLower(strings.TrimSpace(text)) }
