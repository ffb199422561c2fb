package overview

import (
	"fmt"
	"strings"
)

// laggingSeconds is the replication lag from which requests about new peers and rooms begin to time out.
const laggingSeconds = 3

// Path is what one node measures on its distribution connection to another. Times are in seconds,
// and unknown figures are nil.
type Path struct {
	From           string   `json:"from"`
	To             string   `json:"to"`
	RoundTrip      *float64 `json:"roundTrip"`      // without queues
	Loss           *float64 `json:"loss"`           // the share of recent TCP segments that From has retransmitted
	ReplicationLag *float64 `json:"replicationLag"` // the age of the oldest change that To has not acknowledged
}

// Figures lists the known figures for a terminal.
func (p Path) Figures() string {
	var parts []string
	add := func(format string, value *float64, factor float64) {
		if value != nil {
			parts = append(parts, fmt.Sprintf(format, *value*factor))
		}
	}
	add("RTT %.1f ms", p.RoundTrip, 1000)
	add("loss %.1f %%", p.Loss, 100)
	add("replication lag %.1f s", p.ReplicationLag, 1)
	return strings.Join(parts, ", ")
}

func laggingPaths(r Report) (list []Problem) {
	for _, p := range r.Paths {
		if p.ReplicationLag != nil && *p.ReplicationLag >= laggingSeconds {
			list = append(list, Problem{
				Severity: SeverityWarning, Kind: KindReplication, Node: p.From, About: p.To,
				Text: p.To + " receives the changes of " + p.From + " late: " + p.Figures() + ".",
				Fix:  "Check the CPU load of both nodes, and the bandwidth and loss between them. On a lossy network, enable BBR on both (docs/cluster/regions.md).",
			})
		}
	}
	return list
}
