package httpapi_test

import (
	"context"
	"encoding/json"
	"log/slog"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/events/callreport"
	"github.com/fjord-media/fjord/internal/events/eventcluster"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/events/notification"
	"github.com/fjord-media/fjord/internal/room"
	cluster "github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// measuredConnection has every field, so that all are checked against the OpenAPI file.
func measuredConnection() room.PeerReport {
	r := room.PeerReport{ID: "r", Connection: room.Connection{
		ID: "c", Peer: "p", RoomName: "acme:r", JoinedAt: time.Now(), LeftAt: new(time.Now()), Reason: new(room.Left),
		Participant: room.Participant{Identity: "ana", Attributes: json.RawMessage(`{"name":"Ana"}`), ClientName: "A"},
	}}
	_ = json.Unmarshal([]byte(`{"timeToFirstMediaMs":80,"transport":"udp","uplink":{"packets":9,"lost":1,"loss":0.11},"downlink":{"packets":9},
		"roundTrip":{"meanMs":1.5,"maxMs":2,"samples":3},"audio":{"playedMs":9000,"concealedMs":30},"video":{"playedMs":9000},"userAgent":"x",
		"connectMs":40,"outageSince":"2027-01-05T10:00:00Z","longestOutage":{"at":"2027-01-05T10:00:00Z","durationMs":9000,"direction":"both"},
		"worstTenSeconds":{"at":"2027-01-05T10:00:00Z","direction":"uplink","packets":9,"lost":1,"loss":0.11}}`), &r.Connection.Quality)
	return r
}

// withSilentNode is a cluster whose other node does not respond.
type withSilentNode struct{ callreport.Cluster }

func (withSilentNode) Self() callreport.Run                                      { return callreport.Run{Node: "own"} }
func (withSilentNode) Expected() []cluster.Member                                { return nil }
func (withSilentNode) Silent() []string                                          { return []string{"other"} }
func (withSilentNode) AskAll(context.Context, string, []byte) []callreport.Reply { return nil }

func testCallReports() *callreport.Service {
	s := callreport.New(callreport.Options{
		Limit: 1 << 20, Retention: time.Hour, Cluster: withSilentNode{}, Logger: slog.New(slog.DiscardHandler), Publish: func(room.PeerReport) {},
		Connections: func() []room.PeerReport {
			return []room.PeerReport{{ID: "r", Connection: room.Connection{ID: "unmeasured", Peer: "q", JoinedAt: time.Now()}}}
		},
	})
	s.Ended(measuredConnection())
	s.Measured([]overview.Peer{{Room: "r", Peer: "q", Jitter: new(0.2)}}, time.Now())
	return s
}

func testEvents(t *testing.T) eventcluster.Replay {
	log, _ := eventlog.Open(eventlog.Options{})
	t.Cleanup(func() { _ = log.Close(context.Background()) })
	record, _ := notification.RecordOf(measuredConnection())
	log.Append(record)
	return eventcluster.Replay{Log: log, Cluster: withSilentNode{}}
}
