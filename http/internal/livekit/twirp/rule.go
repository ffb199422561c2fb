package twirp

import "github.com/fjord-media/fjord/internal/rules/project"

// Claims are what a verified token says.
type Claims interface {
	Backend() project.Caller
}

// Rule says which keys a method takes, and whether its success gets an audit line.
type Rule int

// The rules. A method for projects must confine itself to its caller's rooms and items.
const (
	// ServerChange and ServerRead take only FJ_LIVEKIT_KEYS.
	ServerChange Rule = iota
	ServerRead
	// ProjectChange also takes the keys of projects, unless they are read-only.
	ProjectChange
	// ProjectRead takes every key, and must give a read-only one no secret.
	ProjectRead
)

func (r Rule) reads() bool { return r == ServerRead || r == ProjectRead }

func (r Rule) check(c project.Caller) error {
	switch {
	case c.ReadOnly && r != ProjectRead:
		return Errorf(PermissionDenied, "permissions denied: a read-only key cannot use this method")
	case c.Project != "" && r != ProjectRead && r != ProjectChange:
		return Errorf(PermissionDenied, "permissions denied: a project's key cannot use this method")
	}
	return nil
}
