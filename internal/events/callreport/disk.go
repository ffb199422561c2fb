package callreport

import (
	"context"
	"encoding/json"
	"strconv"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// The state file has the open connections, so that a node can report them after its own crash.
const (
	openGroup = "open"
	// aliveName has the last time at which they were open, in Unix milliseconds. The other names are
	// connection ids.
	aliveName = "alive"
)

// storedConnection is stored as JSON: fields may be added, but not renamed.
type storedConnection struct {
	Report  room.PeerReport
	Webhook string
}

// diskCopy has, by connection, what the file has of it.
type diskCopy map[string]sentCopy

// RunStoring stores the open connections until ctx ends. It is apart from Run, which may wait for a standby.
func (s *Service) RunStoring(ctx context.Context) error {
	for onDisk := (diskCopy{}); s.Store != nil; {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(run.UntilAligned(time.Second)):
			// A restart of the loop would forget which connections the file has.
			_ = run.Item("open connections", "", func() { onDisk.save(s.Store, s.live(), time.Now()) })
		}
	}
	return nil
}

// save stores connections as often as a standby gets them. A node without any writes nothing.
func (d diskCopy) save(store *statestore.Store, live []room.PeerReport, now time.Time) {
	if len(d)+len(live) == 0 {
		return
	}
	values := map[string][]byte{}
	for id := range d {
		values[id] = nil
	}
	for _, r := range live {
		id := r.Connection.ID
		delete(values, id)
		if d[id].outdated(r, now) {
			d[id] = sentCopy{now, r.SilentSince}
			values[id], _ = json.Marshal(storedConnection{r, r.Webhook}) // attributes are valid JSON
		}
	}
	for id, value := range values {
		// Its report may not be in the file yet, so an ended connection stays for one more round.
		if value == nil && !d[id].at.IsZero() {
			d[id] = sentCopy{}
			delete(values, id)
		} else if value == nil {
			delete(d, id)
		}
	}
	values[aliveName] = strconv.AppendInt(nil, now.UnixMilli(), 10)
	store.Update(statestore.Connections, openGroup, values)
}

// Interrupted is what the state file has of the previous process.
type Interrupted struct {
	Alive   time.Time                  // the last time at which it had connections
	Reports map[string]room.PeerReport // by connection; the caller deletes those that were reported
}

// ReadInterrupted returns the connections that were open.
func (s *Service) ReadInterrupted() (i Interrupted, err error) {
	i.Reports = map[string]room.PeerReport{}
	err = s.Store.Groups(statestore.Connections, func(_ string, values []statestore.Record) error {
		for _, v := range values {
			if v.Name == aliveName {
				ms, err := strconv.ParseInt(string(v.Value), 10, 64)
				if err != nil {
					return err
				}
				i.Alive = time.UnixMilli(ms).UTC()
				continue
			}
			var c storedConnection
			err := json.Unmarshal(v.Value, &c)
			if err != nil {
				return err
			}
			c.Report.Webhook = c.Webhook
			i.Reports[v.Name] = c.Report
		}
		return nil
	})
	return i, err
}

// ReportInterrupted reports them as lost with the node. It precedes RunStoring. flush queues the reports for
// the state file, so that they reach it no later than the removal of the connections.
func (s *Service) ReportInterrupted(i Interrupted, flush func()) {
	if i.Alive.IsZero() {
		return
	}
	for id, r := range i.Reports {
		_ = run.Item("connection", id, func() { s.finish(lostWithNode(r, i.Alive)) })
	}
	flush()
	s.Store.Drop(statestore.Connections, openGroup)
}
