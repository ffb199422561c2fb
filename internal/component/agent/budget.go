package agent

import (
	"fmt"
	"sync/atomic"
)

// Limits of queued audio, in bytes.
const (
	maxQueued  = 16 << 20 // of one agent: almost six minutes of PCM at 24 kHz
	nodeBudget = 192 << 20
	// assured is what an agent may queue even when others have used up nodeBudget.
	assured = 1 << 20
)

// nodeQueued is the sum of all budgets of the process.
var nodeQueued atomic.Int64

// budget counts the queued bytes of one agent.
type budget struct{ queued atomic.Int64 }

func (b *budget) add(bytes int) {
	b.queued.Add(int64(bytes))
	nodeQueued.Add(int64(bytes))
}

// check returns a *RequestError if the agent may not queue that much more.
func (b *budget) check(bytes int) error {
	switch own := b.queued.Load() + int64(bytes); {
	case own > maxQueued:
		return &RequestError{Code: closePolicy, Reason: fmt.Sprintf("trackData: more than %d MiB of audio are queued", maxQueued>>20)}
	case own > assured && nodeQueued.Load()+int64(bytes) > nodeBudget:
		return &RequestError{Code: closePolicy, Reason: fmt.Sprintf("trackData: the node's agents have queued %d MiB of audio; queue at most %d MiB", nodeBudget>>20, assured>>20)}
	}
	return nil
}
