package component

import (
	"errors"
	"syscall"

	"github.com/fjord-media/fjord/internal/base/diskspace"
)

// Cause is a failure for which LiveKit has a status or a code. Its JSON is part of the format egress-4.
type Cause struct {
	Kind CauseKind `json:"kind"` // "": any other failure, or none
	Text string    `json:"text"`
}

// CauseKind is the kind of a Cause.
type CauseKind string

// The kinds.
const (
	DiskFull CauseKind = "disk_full"
	NoSource CauseKind = "no_source" // the participant or the track has never appeared
)

// noSourceError has the name of that source.
type noSourceError string

func (e noSourceError) Error() string { return string(e) + " not found" }

// CauseOf classifies the failure of a component, which may be nil.
func CauseOf(failure error) Cause {
	if missing, is := errors.AsType[noSourceError](failure); is {
		return Cause{NoSource, missing.Error()}
	}
	if errors.Is(failure, diskspace.ErrNoSpace) || errors.Is(failure, syscall.ENOSPC) || errors.Is(failure, syscall.EDQUOT) {
		return Cause{DiskFull, "the egress has ended early, because the node's disk is full"}
	}
	return Cause{}
}
