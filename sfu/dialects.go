package sfu

import (
	"maps"
	"slices"
)

// Dialects lists the values that PeerOptions.Dialect may have, except the empty one.
func (e *Engine) Dialects() []string { return slices.Sorted(maps.Keys(e.dialects))[1:] }
