package project

import (
	"context"
	"strings"
)

// Caller is an authenticated backend. A key of FJ_LIVEKIT_KEYS has only a name, and reaches what has no project.
type Caller struct {
	Key      string // its name in the audit log
	Project  ID
	SeesAll  bool // it reaches every project too
	ReadOnly bool // it changes nothing, and gets no media, file or secret
}

// Operator has the API token.
func Operator() Caller { return Caller{Key: "api-token", SeesAll: true} }

// IsOperator reports whether it may do everything.
func (c Caller) IsOperator() bool { return c.SeesAll && !c.ReadOnly }

// Reaches reports whether the room with an id, and everything that names that room, exists for the caller.
func (c Caller) Reaches(room string) bool { return c.SeesAll || Of(room) == c.Project }

type onlyKey struct{}

// Only narrows the lists that are read with a context to one project's items. They are narrowed before they are
// paged, counted or sent between nodes. A room that is created with it, and without an id, belongs to that project.
func Only(ctx context.Context, p ID) context.Context { return context.WithValue(ctx, onlyKey{}, p) }

// OnlyIn returns the argument of Only, and whether ctx comes from it.
func OnlyIn(ctx context.Context) (p ID, only bool) {
	p, only = ctx.Value(onlyKey{}).(ID)
	return p, only
}

// Narrow is Only for a caller that does not see all.
func (c Caller) Narrow(ctx context.Context) context.Context {
	if c.SeesAll {
		return ctx
	}
	return Only(ctx, c.Project)
}

// Filter is OnlyIn as a part of a request between nodes. Its zero value passes all.
type Filter struct {
	Only *ID `json:"onlyProject,omitzero"`
}

// FilterIn is the filter of a context.
func FilterIn(ctx context.Context) Filter {
	if p, only := OnlyIn(ctx); only {
		return Filter{&p}
	}
	return Filter{}
}

// Hides reports whether the items of a room are left out.
func (f Filter) Hides(room string) bool { return f.Only != nil && Of(room) != *f.Only }

// Names reports whether a search is a room's whole id, in any case. A project's key may leave out its prefix.
func (f Filter) Names(search, room string) bool {
	return strings.EqualFold(search, room) || (f.Only != nil && strings.EqualFold(f.Only.Room(search), room))
}
