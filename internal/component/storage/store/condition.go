package store

import "errors"

// maxFetched bounds an object that is read into memory. It is the playlist of a week of short segments.
const maxFetched = 64 << 20

// Condition limits a write to a state of its key. The zero value replaces any object. A store that
// lacks conditions, or whose policy forbids them, writes without.
type Condition struct {
	Absent  bool   // the key has no object
	Version string // the object is still the one that Send or Fetch has returned this for
}

// Errors of Upload.Send and Upload.Fetch.
var (
	ErrChanged    = errors.New("the key has another object than expected")
	ErrUnreadable = errors.New("the store does not allow reading")
)
