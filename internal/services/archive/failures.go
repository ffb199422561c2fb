package archive

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Failure is a node that did not answer, and why.
type Failure struct {
	Node string
	Err  error
}

// addFailures keeps the first failure of each node.
func addFailures(list []Failure, more ...Failure) []Failure {
	for _, f := range more {
		if !slices.ContainsFunc(list, func(known Failure) bool { return known.Node == f.Node }) {
			list = append(list, f)
		}
	}
	return list
}

// NodeError is ErrNodeFailed with the nodes and their reasons.
type NodeError struct {
	Missing []Failure
	// DeletedOn are the nodes that have carried out a deletion all the same.
	DeletedOn []string
}

func (e *NodeError) Error() string {
	var reasons []string
	for _, f := range e.Missing {
		reasons = append(reasons, fmt.Sprintf("%s: %v", f.Node, f.Err))
	}
	return fmt.Sprintf("%v (%s)", ErrNodeFailed, strings.Join(reasons, "; "))
}

func (*NodeError) Unwrap() error { return ErrNodeFailed }

// add ignores a node that does not know the request: no retry would change its answer.
func (e *NodeError) add(failures ...Failure) {
	for _, f := range failures {
		if !errors.Is(f.Err, ErrUnsupported) {
			e.Missing = addFailures(e.Missing, f)
		}
	}
}

func (e *NodeError) addDeleted(nodes ...string) {
	e.DeletedOn = slices.Compact(slices.Sorted(slices.Values(append(e.DeletedOn, nodes...))))
}

func (e *NodeError) orNil() error {
	if len(e.Missing) == 0 {
		return nil
	}
	return e
}

// failed is a *NodeError, or nil.
func failed(failures []Failure) error {
	var e NodeError
	e.add(failures...)
	return e.orNil()
}
