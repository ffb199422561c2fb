package callreport

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

const (
	// copyPeriod is how old the figures in a standby's copy get. A connection is copied within a
	// second when it is new, and when its client falls silent or returns.
	copyPeriod = 10 * time.Second
	copyBatch  = 100 // connections per request
	// extendFor is how long heartbeats extend a copy. One that is not renewed by then has ended.
	extendFor = copyPeriod + 3*time.Second
	// heartbeatTimeout keeps an unreachable standby from delaying the next round.
	heartbeatTimeout = time.Second
	// staleAfter drops a copy that its node, although it responds, no longer renews.
	staleAfter = 6 * copyPeriod
	// finalWait lets the last reports of a node that has shut down arrive.
	finalWait = 2 * time.Second
	// maxCopyBytes bounds the copies of a standby: some 30,000 connections.
	maxCopyBytes = 32 << 20
	// retryAfter is how long a node that has refused copies gets none.
	retryAfter = 30 * time.Second
)

// copyRequest goes between nodes as JSON: fields may be added, but not renamed. One without
// Reports is a heartbeat: the connections that were copied still last at At.
type copyRequest struct {
	From     Run
	At       time.Time // by the sender's clock, like the times in Reports
	Reports  []room.PeerReport
	Webhooks map[string]string // by connection
	Release  bool              `json:",omitzero"` // in a heartbeat: another standby has the copies now
}

// liveCopy is the last known state of a connection on another node.
type liveCopy struct {
	report          room.PeerReport
	from            Run
	size            int
	at              time.Time // of the last copy or heartbeat
	renewed, lostAt time.Time // by our clock
}

// standby holds the copies of other nodes' connections.
type standby struct {
	mu     sync.Mutex
	copies map[string]liveCopy
	bytes  int
}

func (s *Service) takeCopies(_ context.Context, args []byte) ([]byte, error) {
	var request copyRequest
	if err := json.Unmarshal(args, &request); err != nil {
		return nil, err
	}
	b := &s.standby
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(request.Reports) == 0 {
		b.takeHeartbeat(request)
	}
	for _, r := range request.Reports {
		id, size := r.Connection.ID, len(args)/len(request.Reports)+overhead
		if b.drop(id); s.store.has(id) { // its end has overtaken the copy
			continue
		}
		if b.bytes+size > maxCopyBytes {
			return nil, errors.New("too many copies of connections")
		}
		r.Webhook = request.Webhooks[id]
		b.copies[id] = liveCopy{report: r, from: request.From, size: size, at: request.At, renewed: time.Now()}
		b.bytes += size
	}
	return []byte("{}"), nil
}

// takeHeartbeat is called with b.mu held.
func (b *standby) takeHeartbeat(request copyRequest) {
	now := time.Now()
	for id, c := range b.copies {
		switch {
		case c.from != request.From || request.At.Before(c.at):
		case request.Release:
			b.drop(id)
		case now.Sub(c.renewed) <= extendFor:
			c.at = request.At
			b.copies[id] = c
		}
	}
}

// Copies is how many connections of other nodes this one would report if their node were lost.
func (s *Service) Copies() int {
	s.standby.mu.Lock()
	defer s.standby.mu.Unlock()
	return len(s.standby.copies)
}

func (b *standby) drop(id string) {
	b.bytes -= b.copies[id].size
	delete(b.copies, id)
}

func (b *standby) forget(id string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.drop(id)
}

func (b *standby) of(id room.ID) (reports []room.PeerReport) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range b.copies {
		if c.report.ID == id {
			reports = append(reports, c.report)
		}
	}
	return reports
}

// orphans takes out the connections of lost nodes, as ended when their clients were last known
// to be present.
func (b *standby) orphans(cluster Cluster, now time.Time) (reports []room.PeerReport) {
	responding, lost := cluster.Others(), map[Run]bool{}
	b.mu.Lock()
	for _, c := range b.copies {
		lost[c.from] = false
	}
	b.mu.Unlock()
	for run := range lost { // without the lock, which the cluster's notifications wait for
		lost[run] = cluster.Lost(run)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for id, c := range b.copies {
		switch {
		case !lost[c.from]:
			if now.Sub(c.renewed) > staleAfter && slices.Contains(responding, c.from) {
				b.drop(id)
			}
		case c.lostAt.IsZero():
			c.lostAt = now
			b.copies[id] = c
		case now.Sub(c.lostAt) >= finalWait:
			b.drop(id)
			reports = append(reports, lostWithNode(c.report, c.at))
		}
	}
	return reports
}

// lostWithNode ends an open connection whose node was last known to run at a time.
func lostWithNode(r room.PeerReport, alive time.Time) room.PeerReport {
	r.Inferred, r.Connection.LeftAt, r.Connection.Reason = true, new(cmp.Or(r.SilentSince, alive)), new(room.NodeLost)
	r.SilentSince = time.Time{}
	r.Connection.Quality.OutageSince = nil // it may have ended since the copy
	return r
}

// copySender copies this node's connections to its standby.
type copySender struct {
	to      Run
	holder  Run                 // the last standby that has taken all copies
	copied  map[string]sentCopy // by connection
	refused map[Run]time.Time
}

// sentCopy is what the standby knows of a connection.
type sentCopy struct{ at, silentSince time.Time }

func (c sentCopy) outdated(r room.PeerReport, now time.Time) bool {
	// SilentSince is converted from a monotonic clock, so two readings may differ slightly.
	return now.Sub(c.at) >= copyPeriod || r.SilentSince.Sub(c.silentSince).Abs() > time.Second
}

// standbyOf is the next node in the ring of names, so that each node is the standby of one other.
func (c *copySender) standbyOf(cluster Cluster, now time.Time) (Run, bool) {
	for run, at := range c.refused {
		if now.Sub(at) >= retryAfter {
			delete(c.refused, run)
		}
	}
	others := slices.DeleteFunc(cluster.Others(), func(r Run) bool { _, refused := c.refused[r]; return refused })
	if len(others) == 0 {
		return Run{}, false
	}
	slices.SortFunc(others, func(a, b Run) int { return cmp.Compare(a.Node, b.Node) })
	return others[max(0, slices.IndexFunc(others, func(r Run) bool { return r.Node > cluster.Self().Node }))], true
}

func (c *copySender) send(ctx context.Context, s *Service, now time.Time) {
	to, ok := c.standbyOf(s.Cluster, now)
	if to != c.to {
		c.to, c.copied = to, nil
	}
	if !ok {
		return
	}
	var due []room.PeerReport
	copied := map[string]sentCopy{}
	for _, r := range s.live() {
		id := r.Connection.ID
		if copied[id] = c.copied[id]; copied[id].outdated(r, now) {
			due, copied[id] = append(due, r), sentCopy{now, r.SilentSince}
		}
	}
	c.copied = copied
	for batch := range slices.Chunk(due, copyBatch) {
		request := copyRequest{From: s.Cluster.Self(), At: time.Now().UTC().Truncate(time.Millisecond), Reports: batch, Webhooks: map[string]string{}}
		for _, r := range batch {
			request.Webhooks[r.Connection.ID] = r.Webhook
		}
		args, _ := json.Marshal(request) // attributes are valid JSON
		if _, err := s.Cluster.Ask(ctx, to.Node, requestCopy, args); err != nil {
			s.Logger.Debug("cannot copy call reports to a standby", "node", to.Node, "error", err)
			if c.refused == nil {
				c.refused = map[Run]time.Time{}
			}
			c.refused[to] = now
			return
		}
	}
	if len(copied) > len(due) {
		s.sendHeartbeat(ctx, to, copyRequest{})
	}
	// The former standby would report the same connections, with the time at which it was replaced.
	if c.holder != to && slices.Contains(s.Cluster.Others(), c.holder) {
		s.sendHeartbeat(ctx, c.holder, copyRequest{Release: true})
	}
	c.holder = to
}

// sendHeartbeat ignores a failure, because the next copy decides whether the standby is replaced.
func (s *Service) sendHeartbeat(ctx context.Context, to Run, request copyRequest) {
	ctx, cancel := context.WithTimeout(ctx, heartbeatTimeout)
	defer cancel()
	request.From, request.At = s.Cluster.Self(), time.Now().UTC().Truncate(time.Millisecond)
	args, _ := json.Marshal(request) // it has no reports
	_, _ = s.Cluster.Ask(ctx, to.Node, requestCopy, args)
}
