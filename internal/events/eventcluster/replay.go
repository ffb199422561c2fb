package eventcluster

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// RequestRead is the request that Replay.Serve serves.
const RequestRead = "events_read"

const (
	// MaxPage is the most events of a page.
	MaxPage = 1000
	// maxShareBytes ends a node's share early if its events are large.
	maxShareBytes = 512 << 10
)

// Replay reads the logs of all nodes as one.
type Replay struct {
	Log     *eventlog.Log
	Cluster nodes.Cluster
	// Verbatim selects the records of eventlog.IsVerbatim in place of the notifications.
	Verbatim bool
}

// Page is the next events after a cursor.
type Page struct {
	Records []eventlog.Record
	Next    Cursor
	More    bool
	Missing []nodes.Missing
	// EvictedUntil is set if events after the cursor, of any room, may have been removed up to then.
	EvictedUntil *time.Time
}

// readRequest and share go between nodes as JSON: fields may be added, but not renamed.
type readRequest struct {
	eventlog.Query
	Most     int  // 0 asks for share.Ends
	Verbatim bool `json:",omitzero"`
}

type share struct {
	Records                    []eventlog.Record
	More                       bool
	Ends                       map[eventlog.StreamID]uint64 `json:",omitzero"`
	Streams                    []eventlog.StreamID
	EvictedUntil, ExpiredUntil time.Time
}

// Serve serves RequestRead.
func (r Replay) Serve(_ context.Context, args []byte) ([]byte, error) {
	var request readRequest
	err := json.Unmarshal(args, &request)
	if err != nil {
		return nil, err
	}
	return json.Marshal(r.own(request))
}

func (r Replay) own(request readRequest) (s share) {
	if request.Most == 0 {
		return share{Ends: r.Log.Ends()}
	}
	bytes := 0
	for record := range r.Log.Read(request.Query) {
		if eventlog.IsVerbatim(record.Message) != request.Verbatim {
			continue
		}
		if len(s.Records) >= min(request.Most, MaxPage) || bytes >= maxShareBytes {
			s.More = true
			break
		}
		s.Records = append(s.Records, record)
		bytes += len(record.Message) + len(record.Detail)
	}
	for _, stream := range r.Log.Streams() {
		s.Streams = append(s.Streams, stream.ID)
	}
	s.EvictedUntil, s.ExpiredUntil = r.Log.EvictedUntil(request.Rooms), r.Log.Usage().ExpiredUntil
	return s
}

func (r Replay) gather(ctx context.Context, request readRequest) ([]share, []nodes.Missing) {
	args, _ := json.Marshal(request) // it has only text and numbers
	shares, missing := nodes.Gather[share](ctx, r.Cluster, RequestRead, args, "the node's release has no event log")
	return append(shares, r.own(request)), missing
}

// End returns an empty page whose cursor follows all events so far.
func (r Replay) End(ctx context.Context) Page {
	end := Cursor{time.Now(), map[eventlog.StreamID]uint64{}}
	shares, missing := r.gather(ctx, readRequest{})
	for _, s := range shares {
		for id, next := range s.Ends {
			end.next[id] = max(end.next[id], next)
		}
	}
	return Page{Next: end, Missing: missing}
}

// Read returns up to limit events of a room, or with "" of all rooms. It obeys project.Only.
func (r Replay) Read(ctx context.Context, after Cursor, room string, limit int) Page {
	began, rooms := time.Now(), project.FilterIn(ctx)
	shares, missing := r.gather(ctx, readRequest{eventlog.Query{From: after.next, Room: room, Rooms: rooms}, limit, r.Verbatim})
	page := Page{Missing: missing, EvictedUntil: evictedAfter(after, shares), Next: Cursor{began, map[eventlog.StreamID]uint64{}}}
	page.Records, page.More = mergeShares(shares, limit)
	maps.Copy(page.Next.next, after.next)
	if len(nodes.WithoutDown(missing)) == 0 { // or the cursor would grow with every restart
		maps.DeleteFunc(page.Next.next, func(id eventlog.StreamID, _ uint64) bool {
			return !slices.ContainsFunc(shares, func(s share) bool { return slices.Contains(s.Streams, id) })
		})
	}
	for _, record := range page.Records {
		page.Next.next[record.Stream] = record.Seq + 1
		if page.More {
			page.Next.time = time.UnixMicro(record.Time)
		}
	}
	return page
}

func mergeShares(shares []share, limit int) (records []eventlog.Record, more bool) {
	for _, s := range shares {
		records = append(records, s.Records...)
	}
	slices.SortFunc(records, func(a, b eventlog.Record) int { return a.Compare(b.Stamp) })
	records = slices.CompactFunc(records, func(a, b eventlog.Record) bool { return a.Position == b.Position })
	for _, s := range shares {
		if s.More && len(s.Records) > 0 { // that node may have events that precede later ones of the others
			last := s.Records[len(s.Records)-1].Stamp
			records = slices.DeleteFunc(records, func(r eventlog.Record) bool { return r.Compare(last) > 0 })
			more = true
		}
	}
	return records[:min(limit, len(records))], more || len(records) > limit
}

func evictedAfter(c Cursor, shares []share) (until *time.Time) {
	for _, s := range shares {
		at := s.EvictedUntil
		if s.ExpiredUntil.After(at) {
			if c.time.IsZero() { // a reader without a cursor asks only for what is retained
				continue
			}
			at = s.ExpiredUntil
		}
		if at.After(c.time) && (until == nil || at.After(*until)) {
			until = new(at.UTC())
		}
	}
	return until
}
