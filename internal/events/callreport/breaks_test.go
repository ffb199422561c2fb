package callreport

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/sfu"
)

func second(n int) time.Time { return time.Date(2027, 1, 5, 9, 0, n, 0, time.UTC) }

// stay connects its media a second after its join.
func stay(from, to int, reason room.Disconnect) room.Connection {
	return room.Connection{JoinedAt: second(from), LeftAt: new(second(to)), Reason: &reason, Quality: room.Quality{ConnectMs: new(int64(1000))}}
}

func silentFrom(since int, c room.Connection) room.Connection {
	c.Quality.OutageSince = new(second(since))
	return c
}

func TestOutagesBetweenConnections(t *testing.T) {
	failed, last := stay(64, 65, room.Replaced), stay(69, 99, room.Left)
	failed.Quality.ConnectMs = nil

	for name, c := range map[string]struct {
		earlier []room.Connection
		from    int // 0: there is none
	}{
		"a reconnect":            {[]room.Connection{stay(0, 60, room.ConnectionLost)}, 60},
		"a lost node":            {[]room.Connection{stay(0, 68, room.NodeLost)}, 68},
		"a failed attempt":       {[]room.Connection{stay(0, 60, room.ConnectionLost), failed}, 60},
		"a move in an outage":    {[]room.Connection{silentFrom(60, stay(0, 69, room.Moved))}, 60},
		"an SDK that gives up":   {[]room.Connection{silentFrom(60, stay(0, 68, room.Left))}, 60},
		"a slow move":            {[]room.Connection{stay(0, 62, room.Moved)}, 62},
		"a move of a muted peer": {[]room.Connection{stay(0, 66, room.Moved)}, 0},
		"a quick reconnect":      {[]room.Connection{stay(0, 69, room.ConnectionLost)}, 0},
		"a leave":                {[]room.Connection{stay(0, 30, room.Left)}, 0},
		"a removal":              {[]room.Connection{silentFrom(20, stay(0, 30, room.Removed))}, 0},
	} {
		var reports []room.PeerReport
		for _, connection := range append(c.earlier, last) {
			connection.Identity = "ana"
			reports = append(reports, room.PeerReport{Connection: connection})
		}

		got := callsOf(reports)[0].Participants[0].Quality.LongestOutage
		if (got == nil) != (c.from == 0) || (got != nil && *got != *sfu.NewOutage(second(c.from), second(70))) {
			t.Errorf("%s: %+v, want one from second %d", name, got, c.from)
		}
	}
}
