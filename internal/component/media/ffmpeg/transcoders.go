package ffmpeg

import (
	"errors"
	"fmt"
	"sync"
)

// Errors of Transcoders.Reserve. Their texts are for users.
var (
	ErrMissing = errors.New("ffmpeg is not installed on the server")
	ErrLimit   = errors.New("the server runs as many transcoders as FJ_MAX_TRANSCODERS allows")
)

// Transcoders bounds the ffmpeg processes that convert cameras and files. A nil one has no ffmpeg.
type Transcoders struct {
	program string
	slots   chan struct{}
}

// NewTranscoders makes them. program is "" if there is no ffmpeg.
func NewTranscoders(program string, limit int) *Transcoders {
	if program == "" {
		return nil
	}
	return &Transcoders{program: program, slots: make(chan struct{}, limit)}
}

// Reserve takes the slot of one process until release, which may be called again. ErrMissing, ErrLimit.
func (t *Transcoders) Reserve() (program string, release func(), err error) {
	if t == nil {
		return "", nil, ErrMissing
	}
	select {
	case t.slots <- struct{}{}:
		return t.program, sync.OnceFunc(func() { <-t.slots }), nil
	default:
		return "", nil, fmt.Errorf("%w (%d)", ErrLimit, cap(t.slots))
	}
}
