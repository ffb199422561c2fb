package archive

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
)

// Incoming is the directory, beside those of rooms, of unfinished copies from other nodes.
const Incoming = ".incoming"

// StreamIDs lists the rooms that have a persistent stream on this node, live or not.
func (n *Node) StreamIDs() ([]string, error) {
	entries, err := os.ReadDir(n.Streams)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	ids := []string{}
	for _, e := range entries {
		if e.IsDir() && e.Name() != Incoming {
			ids = append(ids, e.Name())
		}
	}
	return ids, nil
}

func (n *Node) storedStreams(request) ([]string, error) {
	ids, err := n.StreamIDs()
	return slices.DeleteFunc(ids, n.Live), err
}

// StoredStreams lists the rooms that have a finished stream, sorted: those of all nodes if they
// serve each other's. The error is that of this node's disk.
func (a *Archive) StoredStreams(ctx context.Context) (ids []string, missing []Failure, err error) {
	if ids, err = a.Own.storedStreams(request{}); err != nil || !a.Routed {
		return ids, nil, err
	}
	lists, failures := askOthers[[]string](ctx, a, questionStreams, request{})
	for _, l := range lists {
		ids = append(ids, l.value...)
	}
	for _, f := range failures {
		var older []string
		if errors.Is(f.Err, ErrUnsupported) && a.OlderStreams != nil {
			older, f.Err = a.OlderStreams(ctx, f.Node)
		}
		if ids = append(ids, older...); f.Err != nil {
			missing = append(missing, f)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids), a.withDown(missing), nil
}
