package diagnostics

import (
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/printable"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// These bound a node's report: each room can have its own receiver, and an error can quote a response.
const (
	maxBacklogs   = 100
	maxErrorRunes = 300
)

// reportedBacklogs omits healthy receivers, for which events also wait while a request is in flight.
func reportedBacklogs(all []httpapi.WebhookBacklog) (list []overview.Backlog) {
	for _, b := range all {
		if b.LastError != "" || b.Oldest >= overview.BacklogWarningAge {
			list = append(list, overview.Backlog{
				Receiver: b.Origin, Waiting: b.Waiting.Len(), SetAside: b.SetAside.Len(), OldestSeconds: int(b.Oldest / time.Second),
				LastError: printableError(b.LastError), FailedAt: timeOf(b.FailedAt), Rooms: backlogRooms(b),
				WaitingSet: b.Waiting, AsideSet: b.SetAside,
			})
		}
	}
	overview.SortBacklogs(list)
	return list[:min(len(list), maxBacklogs)]
}

func backlogRooms(b httpapi.WebhookBacklog) []overview.BacklogRoom {
	var rooms []overview.BacklogRoom
	for id, r := range b.Rooms {
		rooms = append(rooms, overview.BacklogRoom{RoomID: string(id), Waiting: r.Waiting.Len(), OldestSeconds: int(r.Oldest / time.Second), WaitingSet: r.Waiting})
	}
	return overview.OldestRooms(rooms)
}

// printableError keeps a receiver's control characters from the terminal of fjord check.
func printableError(text string) string {
	if runes := []rune(text); len(runes) > maxErrorRunes {
		text = string(runes[:maxErrorRunes]) + "…"
	}
	return printable.Text(text)
}
