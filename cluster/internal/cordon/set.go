// Package cordon records which nodes get no new rooms. Every Fjord node has a copy, and two copies
// merge to the same result in any order: for each node, the later decision wins.
package cordon

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"
)

const (
	// MaxCordoned is the number of cordons beyond which Decide refuses another.
	MaxCordoned = 256
	// maxDecisions bounds a Set. It leaves room for lifted cordons, which must be remembered: a node
	// that was away would otherwise restore them.
	maxDecisions = 2 * MaxCordoned
	maxName      = 255     // an Erlang atom
	maxTime      = 1 << 53 // exact in every JSON reader, and far from overflow
	// MaxEncoded bounds an encoded Set, in a message or on disk.
	MaxEncoded = 1 << 20
	// version is the number of the format in docs/develop/formats.md.
	version = 1
)

// Errors of Decide and Decode.
var (
	ErrTooMany = fmt.Errorf("%d nodes are cordoned already; lift a cordon first", MaxCordoned)
	ErrVersion = errors.New("written by a newer release")
)

// Decision cordons a node or lifts its cordon.
type Decision struct {
	Cordoned bool  `json:"cordoned"`
	At       int64 `json:"at"` // Unix milliseconds
	// Removed says that the node has left for good, which also lifts its cordon.
	Removed bool `json:"removed,omitempty"`
}

// replaces orders two decisions about one node. On a tie the cordon wins, because it loses no room.
// Otherwise a removal wins, because release 0.4.0 has stored it without that field.
func (d Decision) replaces(old Decision) bool {
	return d.At > old.At || d.At == old.At && (d.Cordoned || d.Removed && !old.Cordoned)
}

// Set is the last decision about each node. It is immutable: methods return a new one.
type Set map[string]Decision

// Has reports whether a node is cordoned.
func (s Set) Has(name string) bool { return s[name].Cordoned }

// Names lists the cordoned nodes, sorted.
func (s Set) Names() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s)), func(name string) bool { return !s.Has(name) })
}

// Decide adds a decision. It replaces the known one even if that came from a clock that is ahead.
func (s Set) Decide(name string, cordoned bool, now time.Time) (Set, error) {
	if cordoned && !s.Has(name) && len(s.Names()) >= MaxCordoned {
		return nil, ErrTooMany
	}
	d := Decision{Cordoned: cordoned, At: max(now.UnixMilli(), s[name].At+1)}
	if err := validate(name, d); err != nil {
		return nil, err
	}
	return s.Merge(Set{name: d}), nil
}

// Agrees reports whether another node's copy needs no exchange.
func (s Set) Agrees(other Set) bool {
	return maps.Equal(s, other)
}

// Merge combines two copies. Beyond maxDecisions it drops the oldest, lifted cordons first.
func (s Set) Merge(other Set) Set {
	merged := Set{}
	maps.Copy(merged, s)
	for name, d := range other {
		if d.replaces(merged[name]) {
			merged[name] = d
		}
	}
	if excess := len(merged) - maxDecisions; excess > 0 {
		rank := func(name string) int64 {
			if merged.Has(name) {
				return merged[name].At + maxTime
			}
			return merged[name].At
		}
		names := slices.SortedFunc(maps.Keys(merged), func(a, b string) int { return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a, b)) })
		for _, name := range names[:excess] {
			delete(merged, name)
		}
	}
	return merged
}

type document struct {
	Version int `json:"version"`
	Nodes   Set `json:"nodes"`
}

// Encode returns the JSON that nodes exchange and store.
func (s Set) Encode() []byte {
	text, _ := json.Marshal(document{Version: version, Nodes: s}) // cannot fail for these types
	return text
}

// Decode reads and validates what Encode wrote.
func Decode(text []byte) (Set, error) {
	if len(text) > MaxEncoded {
		return nil, fmt.Errorf("larger than %d bytes", MaxEncoded)
	}
	var doc document
	err := json.Unmarshal(text, &doc)
	switch {
	case doc.Version > version: // its other fields may have other types
		return nil, fmt.Errorf("format %d: %w", doc.Version, ErrVersion)
	case err != nil:
		return nil, err
	case doc.Version != version:
		return nil, errors.New("the format's version is missing")
	}
	for name, d := range doc.Nodes {
		if err := validate(name, d); err != nil {
			return nil, err
		}
	}
	return Set{}.Merge(doc.Nodes), nil
}

func validate(name string, d Decision) error {
	if len(name) > maxName || !strings.Contains(name, "@") || strings.ContainsFunc(name, unicode.IsControl) {
		return fmt.Errorf("invalid node name %.64q", name)
	}
	if d.At <= 0 || d.At >= maxTime {
		return fmt.Errorf("invalid time %d for node %s", d.At, name)
	}
	return nil
}
