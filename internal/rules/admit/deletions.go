package admit

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// DeletionRequest names the request between nodes that Deletions.Handle serves.
const DeletionRequest = "room_revocation"

// syncLimit bounds how long an unresponsive node delays the deletion or creation of a room.
const syncLimit = 750 * time.Millisecond

// Deletions refuses the join tokens of rooms that the backend has deleted. A room's owner sends the
// revocation to all nodes before the room ends, so that no client can reconnect ahead of it. A node
// that has missed it fetches it before a token creates the room again.
type Deletions struct {
	Revocations[string]
	// Ask sends a DeletionRequest to all other nodes and returns their responses. nil: there are none.
	Ask func(ctx context.Context, request []byte) [][]byte
	// Margin is how much longer than on a LAN Ask may take. nil: no longer.
	Margin func() time.Duration
}

type deletion struct {
	Room  string
	Until int64
}

// SubjectKey is the key of a removed peer. It is stored, and unambiguous because neither part has control characters.
func SubjectKey(room, subject string) string { return room + "\n" + subject }

// rankOf drops deleted rooms before removed users, which are decisions against someone.
func rankOf(key string) rank {
	if strings.Contains(key, "\n") {
		return lasting
	}
	return expendable
}

// WholeSecond reports whether the iat of a token, in Unix milliseconds, is rounded down to a second,
// as most JWT libraries write it.
func WholeSecond(issued int64) bool { return issued != 0 && issued%1000 == 0 }

// MaxAhead is how many milliseconds the backend's clock may be ahead.
const MaxAhead = 60_000

// EndOfSecond is the last millisecond of the second that contains a time.
func EndOfSecond(at int64) int64 { return at - at%1000 + 999 }

// Revokes reports whether a token cannot have been signed after the revocation of its room.
func (d *Deletions) Revokes(room string, issued int64) bool {
	if WholeSecond(issued) {
		issued = EndOfSecond(issued)
	}
	return issued <= d.Until(room)
}

// Merge adds the entries of another node. A full list ignores those that are older than what they would
// displace. Otherwise each would displace the next one to be copied, and the last ones this node's newest.
func (d *Deletions) Merge(entries []Revocation[string]) {
	for _, r := range entries {
		if oldest, full := d.displaced(r.Key, rankOf(r.Key)); !full || ByAge(r, oldest) > 0 || d.Until(r.Key) != 0 {
			d.Add(r.Key, r.Until)
		}
	}
}

// Sync exchanges the revocation of a room with the other nodes.
func (d *Deletions) Sync(ctx context.Context, room string) {
	if d.Ask == nil {
		return
	}
	limit := syncLimit
	if d.Margin != nil {
		limit += d.Margin()
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	request, _ := json.Marshal(deletion{room, d.Until(room)}) // a string and a number
	for _, response := range d.Ask(ctx, request) {
		var until int64
		if json.Unmarshal(response, &until) == nil {
			d.Add(room, until)
		}
	}
}

// Handle serves the Sync of another node.
func (d *Deletions) Handle(_ context.Context, request []byte) ([]byte, error) {
	var theirs deletion
	err := json.Unmarshal(request, &theirs)
	if err != nil {
		return nil, fmt.Errorf("read a revocation: %w", err)
	}
	d.Add(theirs.Room, theirs.Until)
	return json.Marshal(d.Until(theirs.Room))
}
