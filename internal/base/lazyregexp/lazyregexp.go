// Package lazyregexp compiles a regular expression at its first use. A long counted repetition
// such as {1,256} takes a millisecond to compile, which every command would otherwise pay at its start.
package lazyregexp

import (
	"regexp"
	"sync"
)

// New returns a function that returns the compiled expression, and panics if it is invalid.
func New(expression string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expression) })
}
