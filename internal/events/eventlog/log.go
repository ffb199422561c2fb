package eventlog

import (
	"cmp"
	"context"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

const (
	// flushDelay is how long changes are collected for one write. A crash loses that much, plus
	// the write that is in progress.
	flushDelay = 50 * time.Millisecond
	// expiryPeriod is how often a log looks for records beyond their retention.
	expiryPeriod = 10 * time.Second

	defaultRetention = 48 * time.Hour
	// memoryLimit caps Options.Limit for a log without a state file.
	memoryLimit = 64 << 20
)

// Options of Open.
type Options struct {
	Store     *statestore.Store // nil: the log is in memory
	Retention time.Duration     // zero: 48 hours
	Limit     int               // bytes of records; zero: 64 MiB
	Logger    *slog.Logger      // nil: none
}

// Log is the event log of a node.
type Log struct {
	opts     Options
	own      StreamID
	opened   time.Time
	capped   int   // the limit while the disk is nearly full, or 0; only the writer uses it
	since    int64 // in Unix microseconds, when the log began without earlier records; 0: unknown
	crash    crash
	note     stopNote
	problems *logx.Repeats
	writer   *run.Group
	wake     chan struct{} // one value is enough: a flush takes all changes

	// rewrite is held, before mu, while a page is read from the file, changed and put back.
	rewrite sync.Mutex

	mu        sync.Mutex // never held during disk access, because rooms wait for it
	index     index
	self      nodes.Run
	tail      tail
	evictions evictions
	onDrop    func([]Record)
	urgent    urgentCounts
}

// tail is where the next record is appended.
type tail struct {
	seq   uint64
	time  int64 // of the last record
	since int64 // of the first record of its page
}

func (t *tail) endPage() { t.seq = (t.seq + pageSlots - 1) / pageSlots * pageSlots }

// Open reads the summaries of the stored pages, and begins a new stream. It fails only for a
// damaged file. Close has to follow.
func Open(o Options) (*Log, error) {
	o.Retention = cmp.Or(o.Retention, defaultRetention)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Limit == 0 || o.Store == nil && o.Limit > memoryLimit {
		o.Limit = memoryLimit
	}
	l := &Log{
		opts: o, opened: time.Now(), own: 1 + rand.N[StreamID](1<<48-1), problems: logx.NewRepeats(o.Logger), wake: make(chan struct{}, 1),
		index: index{streams: map[StreamID]*stream{}, unsaved: map[PageKey]bool{}}, onDrop: func([]Record) {},
	}
	err := l.restore()
	if err != nil {
		return nil, err
	}
	l.writer = run.NewGroup(context.Background(), "event log", o.Logger)
	l.writer.GoCritical("writer", l.write)
	return l, nil
}

// Own is the stream that Append extends.
func (l *Log) Own() StreamID { return l.own }

// SetRun names this process, once its node has started.
func (l *Log) SetRun(self nodes.Run) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.self = self
	if s := l.index.streams[l.own]; s != nil {
		s.Run = self
	}
}

// Run returns the argument of SetRun.
func (l *Log) Run() nodes.Run {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.self
}

// Append adds a record, whose webhook the caller sends, and returns it with its stamp. It does not block.
func (l *Log) Append(r Record) Record {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := &l.tail
	t.time = max(t.time+1, time.Now().UnixMicro())
	if t.time-t.since > l.opts.Retention.Microseconds()/48 { // a page expires with its newest record
		t.endPage()
	}
	if t.seq%pageSlots == 0 {
		t.since = t.time
	}
	r.Stamp = Stamp{Position{l.own, t.seq}, t.time}
	t.seq++
	if r.Urgent {
		l.urgent.appended++
	}
	p := l.index.ensure(r.page(), Origin{Run: l.self, Local: true})
	grown := p.content
	grown.add(r)
	l.index.setContent(p, grown)
	p.claimed |= r.slot()
	p.newest = r.Time
	if p.size.all >= pageBytes {
		t.endPage()
	}
	l.scheduleFlush()
	return r
}

// isTail reports whether Append may extend a page. mu is held.
func (l *Log) isTail(p *page) bool { return p.PageKey == Position{l.own, l.tail.seq}.page() }

// Pending reports whether the log has a record whose webhook is not settled. It does not block.
func (l *Log) Pending(at Position) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.index.find(at.page())
	return p != nil && p.pending()&at.slot() != 0
}

// Settle notes that a record's webhook needs no further attempt. It does not block. A caller that has
// the webhook from elsewhere names its origin, so that the note reaches the nodes that have the record.
func (l *Log) Settle(at Position, origin nodes.Run) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.index.find(at.page())
	if p == nil {
		if origin.Node == "" || at.Stream == l.own {
			return
		}
		p = l.index.ensure(at.page(), Origin{Run: origin})
		p.newest = time.Now().UnixMicro()
	}
	l.index.settle(p, at.slot())
	l.scheduleFlush()
}

// Refuse notes that a receiver has refused a record's webhook, so that the next process continues its
// backoff. It does not block.
func (l *Log) Refuse(at Position) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.index.find(at.page()); p != nil {
		l.index.refuse(p, at.slot())
		l.scheduleFlush()
	}
}

// Refused reports whether some node has called Refuse. It does not block.
func (l *Log) Refused(at Position) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.index.find(at.page())
	return p != nil && p.Refused&at.slot() != 0
}

func (l *Log) scheduleFlush() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

func (l *Log) write(ctx context.Context) error {
	expiry := time.NewTicker(expiryPeriod)
	defer expiry.Stop()
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-expiry.C:
			l.expire()
		case <-l.wake:
			select {
			case <-ctx.Done():
			case <-time.After(flushDelay):
			}
		}
		l.shrink()
		l.Flush()
	}
	return nil
}

// Close gives the last changes to the state file, which the caller closes next.
func (l *Log) Close(ctx context.Context) error {
	err := l.writer.StopAndWait(ctx)
	if err == nil {
		l.Flush()
		l.opts.Store.Update(statestore.Events, logGroup, map[string][]byte{runningName: l.crash.marker(), noteName: l.note.record()})
	}
	return err
}
