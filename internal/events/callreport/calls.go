package callreport

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// callGap is how long a room has to be empty for the next join to begin another call.
const callGap = 5 * time.Minute

// Call is a period in which a room was in use.
type Call struct {
	ID           string        `json:"id"` // of its first connection
	StartedAt    time.Time     `json:"startedAt"`
	EndedAt      *time.Time    `json:"endedAt"` // nil while a participant is connected
	Participants []Participant `json:"participants"`
}

// Participant is an identity, or a peer that has none.
type Participant struct {
	room.Participant
	Quality     room.Quality      `json:"quality"`         // of all connections
	Rating      overview.Rating   `json:"rating,omitzero"` // the worst of all connections; zero if nothing was measured
	Connections []room.Connection `json:"connections"`
}

// rank orders the versions of one connection: the media node knows better than a node that
// took it for dead, and its last word is final.
func rank(r room.PeerReport) int {
	switch {
	case r.Inferred:
		return 0
	case r.Connection.LeftAt == nil:
		return 1
	}
	return 2
}

// merge picks one version of each connection, and sorts them by join time. copies are the last
// known states of connections on other nodes, and count only if there is nothing else.
func merge(reports, copies []room.PeerReport) []room.PeerReport {
	best := map[string]room.PeerReport{}
	for _, r := range reports {
		if known, ok := best[r.Connection.ID]; !ok || rank(r) > rank(known) {
			best[r.Connection.ID] = r
		}
	}
	for _, r := range copies {
		if _, ok := best[r.Connection.ID]; !ok {
			best[r.Connection.ID] = r
		}
	}
	return slices.SortedFunc(maps.Values(best), func(a, b room.PeerReport) int {
		return cmp.Or(a.Connection.JoinedAt.Compare(b.Connection.JoinedAt), cmp.Compare(a.Connection.ID, b.Connection.ID))
	})
}

// callsOf groups the merged connections of a room id into calls, newest first.
func callsOf(reports []room.PeerReport) []Call {
	var all []*growingCall
	latest := map[int64]*growingCall{} // by the room's life
	for _, r := range reports {
		c, call := r.Connection, latest[r.Life]
		if call == nil || call.EndedAt != nil && c.JoinedAt.Sub(*call.EndedAt) >= callGap {
			call = &growingCall{Call{ID: c.ID, StartedAt: c.JoinedAt, EndedAt: c.LeftAt}, map[string]int{}}
			all, latest[r.Life] = append(all, call), call
		}
		call.add(c)
	}
	calls := []Call{}
	for _, call := range slices.Backward(all) {
		for i := range call.Participants {
			p := &call.Participants[i]
			p.Quality.LongestOutage = p.Quality.LongestOutage.Longer(longestBreak(p.Connections))
			p.Rating = ratingOf(p.Quality).Worse(p.Rating)
		}
		calls = append(calls, call.Call)
	}
	return calls
}

type growingCall struct {
	Call
	places map[string]int // in Participants, by identity and by peer id
}

func (g *growingCall) add(c room.Connection) {
	if g.EndedAt != nil && (c.LeftAt == nil || c.LeftAt.After(*g.EndedAt)) {
		g.EndedAt = c.LeftAt
	}
	byIdentity, byPeer := "identity "+c.Identity, "peer "+c.Peer
	i, known := g.places[byIdentity]
	if !known { // a peer may get its identity between two connections, but another identity is another user
		i, known = g.places[byPeer]
		known = known && g.Participants[i].Identity == ""
	}
	if !known {
		i, g.Participants = len(g.Participants), append(g.Participants, Participant{})
	}
	if g.places[byPeer] = i; c.Identity != "" {
		g.places[byIdentity] = i
	}
	p := &g.Participants[i]
	c.ClientName = cmp.Or(c.ClientName, p.ClientName)
	p.Participant, p.Quality = c.Participant, p.Quality.Then(c.Quality)
	p.Rating = p.Rating.Worse(connectionRating(c))
	c.Participant, c.RoomName = room.Participant{}, ""
	p.Connections = append(p.Connections, c)
}
