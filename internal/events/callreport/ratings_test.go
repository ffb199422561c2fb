package callreport

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// expectRating checks the report of the room r and its entry in the list, as each node serves them.
func (l *lab) expectRating(when, quality string, figure overview.Figure) {
	l.t.Helper()
	for _, n := range l.nodes {
		got, listed := n.Report(l.t.Context(), "r").Calls[0].Participants[0].Rating, n.Rooms(l.t.Context(), "", 0, 1).Rooms[0].Quality
		if got.Quality != quality || got.Figure != figure || listed != quality {
			l.t.Errorf("%s, %s has the rating %+v, and lists the room as %q", when, n.name, got, listed)
		}
	}
}

func TestReportKeepsTheWorstOfTheLiveTable(t *testing.T) {
	for figure, p := range map[overview.Figure]overview.Peer{
		overview.Jitter: {Jitter: new(0.16)}, overview.RoundTrip: {RoundTrip: new(0.7)}, overview.LossIn: {LossIn: new(0.2)}, overview.NoMedia: {NoMedia: true},
	} {
		inLab(t, 2, 1<<20, func(l *lab) {
			n := l.nodes[0]
			leave := n.join("r", 1, "ana", "p")
			p.Room, p.Peer = "r", "p"
			p.Judge()
			n.Measured([]overview.Peer{p}, time.Now())
			for range 12 {
				time.Sleep(10 * time.Second)
				n.Measured([]overview.Peer{{Room: "r", Peer: "p", Jitter: new(0.06)}}, time.Now())
			}

			l.expectRating("during the call", overview.PeerBad, figure)
			leave(room.Left)
			l.expectRating("after it", p.Quality, figure)

			time.Sleep(2 * ratingAge)
			n.Measured(nil, time.Now())
			if len(n.ratings.worst) > 0 {
				l.t.Errorf("%v is kept", n.ratings.worst)
			}
		})
	}
}

func TestReportRatesItsOwnFigures(t *testing.T) {
	sample, err := os.ReadFile("../../../testdata/formats/rating-1/connection.json")
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		connection, quality string
		figure              overview.Figure
	}{
		{`{"quality":{"timeToFirstMediaMs":15000,"connectMs":14900}}`, overview.PeerBad, overview.Connect},
		{`{"quality":{"timeToFirstMediaMs":15000}}`, overview.PeerBad, overview.Connect},
		{`{"quality":{"timeToFirstMediaMs":15000,"connectMs":50}}`, overview.PeerGood, ""}, // its only track was muted
		{`{"quality":{"longestOutage":{"durationMs":4000}}}`, overview.PeerFair, overview.Outage},
		{`{"quality":{"downlink":{"loss":0.01},"worstTenSeconds":{"direction":"downlink","loss":0.4}}}`, overview.PeerBad, overview.LossOut},
		{`{"quality":{"video":{"playedMs":1000,"frozenMs":200}}}`, overview.PeerBad, overview.Frozen},
		{`{"quality":{}}`, "", ""},
		{string(sample), overview.PeerBad, overview.Jitter},
	} {
		inLab(t, 1, 1<<20, func(l *lab) {
			r := room.PeerReport{ID: "r", Connection: room.Connection{ID: "c", LeftAt: new(time.Now())}}
			if err := json.Unmarshal([]byte(c.connection), &r.Connection); err != nil {
				l.t.Fatal(err)
			}
			l.nodes[0].Restore(r, true)
			l.expectRating("with "+c.connection, c.quality, c.figure)
		})
	}
}

func TestRoomHasItsWorstConnectionOfAnyNode(t *testing.T) {
	const acme = project.ID("acme_paaaaaaaaaa")
	inLab(t, 2, 1<<20, func(l *lab) {
		own := acme.Room("r")
		l.nodes[0].Measured([]overview.Peer{{Room: own}, {Room: "calm"}, {Room: "foreign", NoMedia: true}}, time.Now())
		l.nodes[1].Measured([]overview.Peer{{Room: own, Jitter: new(0.06)}, {Room: own}, {Room: "foreign"}}, time.Now())

		want := []RoomQuality{{room.ID(own), overview.PeerFair, "Jitter is 60 ms."}, {"calm", overview.PeerGood, ""}}
		if got := l.nodes[0].Qualities(l.t.Context(), []room.ID{"calm", room.ID(own), "empty"}).Rooms; !slices.Equal(got, want) {
			l.t.Errorf("the operator gets %+v", got)
		}
		for _, ids := range [][]room.ID{nil, {"foreign", room.ID(own)}} {
			if got := l.nodes[0].Qualities(project.Only(l.t.Context(), acme), ids).Rooms; !slices.Equal(got, want[:1]) {
				l.t.Errorf("for %v, the project gets %+v", ids, got)
			}
		}
	})
}

func TestExactMatchIsListedFirst(t *testing.T) {
	inLab(t, 2, 1<<20, func(l *lab) {
		l.nodes[1].join("weekly", 1, "ana", "p")(room.Left)
		for i := range 50 {
			l.nodes[i%2].join(room.ID(fmt.Sprint("team-weekly-", i)), 1, "ana", "p")
		}
		if got := l.nodes[0].Rooms(l.t.Context(), "Weekly", 0, 2).Rooms; got[0].RoomID != "weekly" {
			l.t.Errorf("%+v", got)
		}
	})
}
