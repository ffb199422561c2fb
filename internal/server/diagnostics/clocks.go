package diagnostics

import (
	"fmt"
	"time"

	"github.com/fjord-media/fjord/internal/wire/overview"
)

// maxClockOffset is far above that of synchronized clocks.
const maxClockOffset = 5 * time.Second

// clockProblems compares the clocks in the reports of other nodes with the times at which this node
// has sent the request and got the responses. A slow response so never counts as an offset.
func clockProblems(reports []overview.Report, sent, received time.Time) (found []overview.Problem) {
	for _, r := range reports {
		offset, direction := r.Clock.Sub(received), "ahead of"
		if offset < 0 {
			offset, direction = sent.Sub(r.Clock), "behind"
		}
		if r.Clock.IsZero() || offset < maxClockOffset {
			continue
		}
		found = append(found, overview.Problem{
			Severity: overview.SeverityWarning, Kind: overview.KindClock, About: r.Node.Node,
			Text: fmt.Sprintf("The clock of %s is at least %s %s this node's. A wrong clock ends invitations early, and revokes the wrong join tokens.",
				r.Node.Node, offset.Truncate(time.Second), direction),
			Fix: "Synchronize the clocks of both machines, for example with 'timedatectl set-ntp true'.",
		})
	}
	return found
}
