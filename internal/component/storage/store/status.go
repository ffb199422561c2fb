package store

import (
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/base/run"
)

// Status describes a recording that has not reached its destination.
type Status struct {
	Room      string
	Component string
	Folder    string
	Writing   bool  // its component is running
	Failure   error // of the last attempt; nil: there has been none that failed
	Refused   bool  // waiting does not fix Failure
	OwnBucket bool  // it goes to the bucket of the node's environment
}

// Status lists the recordings that have not reached their destination, by directory.
func (u *Uploads) Status() []Status {
	u.mu.Lock()
	defer u.mu.Unlock()
	list := make([]Status, 0, len(u.open))
	for _, up := range u.open {
		list = append(list, Status{
			Room: up.entry.Room, Component: up.entry.Component, Folder: up.Folder(), Writing: up.writing, Failure: up.failure, Refused: up.refused,
			OwnBucket: up.invalid == nil && up.entry.Target == nil && !up.entry.Local,
		})
	}
	slices.SortFunc(list, func(a, b Status) int { return strings.Compare(a.Folder, b.Folder) })
	return list
}

// matching calls match with u.mu held.
func (u *Uploads) matching(match func(*Upload) bool) (list []*Upload) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, up := range u.open {
		if match(up) {
			list = append(list, up)
		}
	}
	return list
}

// Waiting is the number of finished recordings that are not in their bucket yet.
func (u *Uploads) Waiting() int {
	return len(u.matching(func(up *Upload) bool { return !up.writing }))
}

// Failing is the number of uploads that have made no progress since an attempt failed.
func (u *Uploads) Failing() int {
	return len(u.matching(func(up *Upload) bool { return up.failure != nil }))
}

// Unfinished is the number of recordings that a drain waits for: all but the refused ones.
func (u *Uploads) Unfinished() int {
	return len(u.matching(func(up *Upload) bool { return !up.refused }))
}

// Failed is the number of uploads that have been reported as failed.
func (u *Uploads) Failed() int64 { return u.failed.Load() }

// Retry ends the backoff of all uploads.
func (u *Uploads) Retry() {
	for _, up := range u.matching(func(up *Upload) bool { return up.failure != nil }) {
		run.Wake(up.wake)
	}
}
