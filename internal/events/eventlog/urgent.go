package eventlog

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/internal/state/statestore"
)

// urgentWait bounds how long a slow disk delays a webhook.
const urgentWait = 100 * time.Millisecond

type urgentCounts struct{ appended, awaited uint64 }

// AwaitUrgent writes the urgent records that have been appended, without flushDelay. It precedes a webhook, because
// the closing events after a crash follow the stored log: a join that it lacks would never get its leave, and a
// room whose deletion it lacks would also be reported as crashed.
func (l *Log) AwaitUrgent(ctx context.Context) {
	l.mu.Lock()
	urgent := l.urgent
	l.mu.Unlock()
	if urgent.awaited == urgent.appended || l.opts.Store == nil {
		return
	}
	l.Flush()
	ctx, cancel := context.WithTimeout(ctx, urgentWait)
	defer cancel()
	_ = l.opts.Store.Await(ctx, statestore.Events, hex(uint64(l.own))) // the store reports a disk that fails
	l.mu.Lock()
	defer l.mu.Unlock()
	l.urgent.awaited = max(l.urgent.awaited, urgent.appended)
}
