package eventlog

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/internal/state/statestore"
)

// joinWait bounds how long a slow disk delays a webhook.
const joinWait = 100 * time.Millisecond

type joinCounts struct{ appended, awaited uint64 }

// AwaitJoins writes the joins that have been appended, without flushDelay. It precedes a webhook: after a
// crash, only a stored join gets its leave, and the receiver would otherwise keep the peer forever.
func (l *Log) AwaitJoins(ctx context.Context) {
	l.mu.Lock()
	joins := l.joins
	l.mu.Unlock()
	if joins.awaited == joins.appended || l.opts.Store == nil {
		return
	}
	l.Flush()
	ctx, cancel := context.WithTimeout(ctx, joinWait)
	defer cancel()
	_ = l.opts.Store.Await(ctx, statestore.Events, hex(uint64(l.own))) // the store reports a disk that fails
	l.mu.Lock()
	defer l.mu.Unlock()
	l.joins.awaited = max(l.joins.awaited, joins.appended)
}
