package diagnostics

import (
	"context"
	"encoding/json"
	"time"

	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/wire/history"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// Questions to other nodes: for their history.Report after a time, and for the first
// peers of their list, worst first.
const (
	questionHistory = "history"
	questionPeers   = "peers"
)

// measurements are those of all Fjord nodes.
type measurements struct{ s *Reporter }

type (
	historyQuery struct {
		After time.Time `json:"after"`
	}
	peerQuery struct {
		First int `json:"first"`
	}
)

func (v measurements) answerHistory(_ context.Context, args []byte) ([]byte, error) {
	var q historyQuery
	if err := json.Unmarshal(args, &q); err != nil {
		return nil, err
	}
	return json.Marshal(v.s.measurer.history.After(q.After))
}

func (v measurements) answerPeers(_ context.Context, args []byte) ([]byte, error) {
	var q peerQuery
	if err := json.Unmarshal(args, &q); err != nil {
		return nil, err
	}
	return json.Marshal(v.s.measurer.worst(q.First))
}

// History implements httpapi.Measurements.
func (v measurements) History(ctx context.Context, after time.Time) ([]history.Report, []nodes.Missing) {
	own := v.s.measurer.history.After(after)
	own.Node = v.s.name()
	others, missing := asked(ctx, v.s, questionHistory, historyQuery{after}, func(r *history.Report, node string) { r.Node = node })
	return append([]history.Report{own}, others...), missing
}

// Peers implements httpapi.Measurements.
func (v measurements) Peers(ctx context.Context, offset, limit int) (overview.PeerList, []nodes.Missing) {
	first := offset + limit
	lists, missing := asked(ctx, v.s, questionPeers, peerQuery{first}, func(*overview.PeerList, string) {})
	return overview.PeerPage(append(lists, v.s.measurer.worst(first)), offset, limit), missing
}

// asked is what the other Fjord nodes answer. Those that don't know the question, or are
// too slow, are missing.
func asked[T any](ctx context.Context, s *Reporter, question string, query any, from func(*T, string)) (list []T, missing []nodes.Missing) {
	args, err := json.Marshal(query)
	if err != nil {
		return nil, nil
	}

	var answered []string
	for _, a := range s.in.Cluster().Ask(ctx, question, args) {
		var answer T
		if a.Err == nil && json.Unmarshal(a.JSON, &answer) == nil {
			from(&answer, a.Node)
			list, answered = append(list, answer), append(answered, a.Node)
		}
	}
	return list, s.missingNodes(ctx, answered, true)
}
