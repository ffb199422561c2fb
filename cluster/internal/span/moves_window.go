package span

import (
	"context"
	"errors"
)

const (
	// maxConcurrentMoves bounds the negotiations that a node has its clients do at once.
	maxConcurrentMoves = 32
	minConcurrentMoves = 4
	// These apply to each move, so a full window of timeouts halves it.
	windowCut, windowGrowth = 0.5, 0.25
)

// moveWindow is the number of moves that may run at once. Each step of the nodes has a fixed deadline.
// Nodes that are too busy for a full window would miss it in all moves, and again in each retry.
// The zero value is a full window.
type moveWindow struct{ reduction float64 }

func (w *moveWindow) size() int { return maxConcurrentMoves - int(w.reduction) }

// finished takes the result of mover.Move. The failure of a client says nothing about the nodes.
func (w *moveWindow) finished(err error) {
	if err == nil {
		w.reduction = max(w.reduction-windowGrowth, 0)
	} else if errors.Is(err, context.DeadlineExceeded) {
		w.reduction = min(w.reduction+windowCut, maxConcurrentMoves-minConcurrentMoves)
	}
}
