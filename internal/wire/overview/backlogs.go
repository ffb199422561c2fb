package overview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/tally"
)

// BacklogWarningAge is the age of its oldest event at which a backlog becomes a problem. A backend
// that restarts is usually back sooner.
const BacklogWarningAge = time.Minute

// maxBacklogProblems bounds the list: a network outage affects all receivers alike.
const maxBacklogProblems = 10

// Backlog is the webhooks that wait for one receiver: on one node in a Report, on all in a View.
type Backlog struct {
	Receiver string   `json:"receiver"` // only the origin, because the rest of a URL may be secret
	Nodes    []string `json:"nodes"`    // set by Merge; the first has the oldest event
	Waiting  int      `json:"waiting"`
	SetAside int      `json:"setAside"` // of those, the ones that the receiver refuses while it accepts others
	// OldestSeconds is an age, so that the warning does not depend on the nodes' clocks agreeing.
	OldestSeconds int           `json:"oldestSeconds"`
	LastError     string        `json:"lastError"` // empty if the receiver is only slow
	FailedAt      *time.Time    `json:"failedAt"`
	Rooms         []BacklogRoom `json:"rooms,omitempty"` // see OldestRooms

	// Only a Report has these. They name what Waiting and SetAside count, which other nodes may have queued too.
	WaitingSet tally.Set `json:"waitingSet,omitzero"`
	AsideSet   tally.Set `json:"asideSet,omitzero"`
}

// BacklogRoom is one room's part of a Backlog. The room may have ended.
type BacklogRoom struct {
	RoomID        string `json:"roomId"`
	Waiting       int    `json:"waiting"`
	OldestSeconds int    `json:"oldestSeconds"`

	WaitingSet tally.Set `json:"waitingSet,omitzero"` // as in a Backlog
}

// countOnce adds a node's n webhooks to a sum, except those that are among the counted ones. A node that
// does not name its webhooks adds all.
func countOnce(sum *int, counted *tally.Set, n int, named tally.Set) {
	union := tally.Union(*counted, named)
	copies := counted.Len() + named.Len() - union.Len()
	*sum, *counted = *sum+n-copies, union
}

// maxBacklogRooms bounds a Backlog: the default receiver has all rooms.
const maxBacklogRooms = 10

// OldestRooms adds up the entries of each room, and keeps the rooms that have waited longest.
func OldestRooms(all []BacklogRoom) []BacklogRoom {
	byID := map[string]BacklogRoom{}
	for _, r := range all {
		sum := byID[r.RoomID]
		sum.RoomID, sum.OldestSeconds = r.RoomID, max(sum.OldestSeconds, r.OldestSeconds)
		countOnce(&sum.Waiting, &sum.WaitingSet, r.Waiting, r.WaitingSet)
		byID[r.RoomID] = sum
	}

	list := slices.SortedFunc(maps.Values(byID), func(a, b BacklogRoom) int {
		return cmp.Or(cmp.Compare(b.OldestSeconds, a.OldestSeconds), cmp.Compare(a.RoomID, b.RoomID))
	})
	return list[:min(len(list), maxBacklogRooms)]
}

// SortBacklogs puts the oldest first.
func SortBacklogs(all []Backlog) {
	slices.SortStableFunc(all, func(a, b Backlog) int {
		return cmp.Or(cmp.Compare(b.OldestSeconds, a.OldestSeconds), cmp.Compare(a.Receiver, b.Receiver))
	})
}

// backlogs has one entry for each receiver, because one outage usually affects every node.
func (c cluster) backlogs() []Backlog {
	byReceiver := map[string]Backlog{}
	for _, r := range c.reports {
		for _, b := range r.Backlogs {
			sum := byReceiver[b.Receiver]
			sum.add(b, r.Node.Node)
			byReceiver[b.Receiver] = sum
		}
	}
	all := slices.Collect(maps.Values(byReceiver))
	for i := range all {
		all[i].dropSets()
	}
	SortBacklogs(all)
	return all
}

func (b *Backlog) dropSets() {
	b.WaitingSet, b.AsideSet = tally.Set{}, tally.Set{}
	for i := range b.Rooms {
		b.Rooms[i].WaitingSet = tally.Set{}
	}
}

func (b *Backlog) add(part Backlog, node string) {
	b.Receiver = part.Receiver
	countOnce(&b.Waiting, &b.WaitingSet, part.Waiting, part.WaitingSet)
	countOnce(&b.SetAside, &b.AsideSet, part.SetAside, part.AsideSet)
	b.Rooms = OldestRooms(append(b.Rooms, part.Rooms...))
	if part.OldestSeconds > b.OldestSeconds {
		b.OldestSeconds, b.Nodes = part.OldestSeconds, slices.Insert(b.Nodes, 0, node)
	} else {
		b.Nodes = append(b.Nodes, node)
	}
	if part.FailedAt != nil && (b.FailedAt == nil || part.FailedAt.After(*b.FailedAt)) {
		b.LastError, b.FailedAt = part.LastError, part.FailedAt
	}
}

func (b *Backlog) age() time.Duration { return time.Duration(b.OldestSeconds) * time.Second }

// backlogProblems are only warnings: calls are unaffected, and no event is lost yet.
func (c cluster) backlogProblems() (all []Problem) {
	late := slices.DeleteFunc(c.backlogs(), func(b Backlog) bool { return b.age() < BacklogWarningAge })
	for i, b := range late {
		p := Problem{Severity: SeverityWarning, Kind: KindWebhook, Node: b.Nodes[0]}
		if i == maxBacklogProblems {
			p.Text, p.Fix = "Webhooks also wait for "+Count(len(late)-i, "other receiver")+".", "The dashboard and `fjord check --json` list them."
			return append(all, p)
		}
		p.Text, p.Fix = b.describe()
		all = append(all, p)
	}
	return all
}

// describe keeps the error out of the fix, where the dashboard offers text in backticks as a command.
func (b *Backlog) describe() (text, fix string) {
	text = Count(b.Waiting, "webhook")
	if len(b.Nodes) > 1 {
		text += " on " + Count(len(b.Nodes), "node")
	}
	text += fmt.Sprintf(" %s for %s, the oldest for %s.", Verb(b.Waiting, "waits", "wait"), b.Receiver, b.age())
	switch len(b.Rooms) {
	case 0:
	case 1:
		text += " The room is " + b.Rooms[0].RoomID + "."
	default:
		text += " That one is of the room " + b.Rooms[0].RoomID + "."
	}
	if b.LastError == "" {
		return text + " No attempt has failed.", "The receiver is too slow. Let it respond before it processes an event."
	}
	if b.SetAside > 0 {
		text += fmt.Sprintf(" The receiver refuses %d of them while it accepts others.", b.SetAside)
	}
	return text + " Last error: " + b.LastError + ".", "Check the receiver. Fjord retries automatically; to retry now or to give up, see \"Webhook backlogs\" in the dashboard."
}
