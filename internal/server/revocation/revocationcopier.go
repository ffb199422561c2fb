package revocation

import (
	"context"
	"encoding/json"
	"maps"
	"strconv"
	"sync"

	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

const (
	// questionRevocations reads a page of a node's revocations. Its argument is the position.
	questionRevocations = "revocations"
	// questionRecentRevocations reads those that have changed since a revocationPage.Changes, which is its argument.
	questionRecentRevocations = "recent_revocations"
	// questionRemovals reads the latest page of a node's removed peers.
	questionRemovals = "removals"

	revocationsPerPage = 2000 // at most 1 MB
)

type revocationPage struct {
	Entries []admit.Revocation[string]
	Next    int
	// Changes is admit.Revocations.Changes before the page was read.
	Changes *int `json:",omitempty"`
}

// revocationCopier exchanges the revocations and the removed peers with a node that was absent.
type revocationCopier struct {
	cluster   nodes.Cluster
	deletions *admit.Deletions
	removals  *admit.Revocations[string]

	mu sync.Mutex
	// copied has the revocationPage.Changes up to which this node has the revocations of another. An
	// overloaded node falls silent again and again, and must not send its whole list each time.
	copied map[nodes.Run]int
}

func (c *revocationCopier) serveRevocations(_ context.Context, request []byte) ([]byte, error) {
	var from int
	err := json.Unmarshal(request, &from)
	if err != nil {
		return nil, err
	}
	page := revocationPage{Changes: new(c.deletions.Changes())}
	page.Entries, page.Next = c.deletions.Page(from, revocationsPerPage)
	return json.Marshal(page)
}

// serveRecent responds without Changes if too many have changed.
func (c *revocationCopier) serveRecent(_ context.Context, request []byte) ([]byte, error) {
	var since int
	err := json.Unmarshal(request, &since)
	if err != nil {
		return nil, err
	}
	changes := c.deletions.Changes()
	entries, complete := c.deletions.Since(since)
	if !complete {
		return json.Marshal(revocationPage{})
	}
	return json.Marshal(revocationPage{Entries: entries, Changes: &changes})
}

// copyRevocations is a nodes.Copy.
func (c *revocationCopier) copyRevocations(ctx context.Context, other nodes.Run) (err error) {
	c.mu.Lock()
	since, known := c.copied[other]
	c.mu.Unlock()
	var first revocationPage
	if known {
		first, err = c.copyPage(ctx, other, questionRecentRevocations, since)
	}
	if err == nil && first.Changes == nil {
		first, err = c.copyPage(ctx, other, questionRevocations, 0)
		for page := first; len(page.Entries) >= revocationsPerPage; {
			page, err = c.copyPage(ctx, other, questionRevocations, page.Next)
		}
	}
	if err != nil || first.Changes == nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.copied, func(r nodes.Run, _ int) bool { return c.cluster.Lost(r) })
	c.copied[other] = *first.Changes
	return nil
}

func (c *revocationCopier) copyPage(ctx context.Context, other nodes.Run, request string, position int) (revocationPage, error) {
	page, err := nodes.Call[revocationPage](ctx, c.cluster, other.Node, request, []byte(strconv.Itoa(position)))
	c.deletions.Merge(page.Entries)
	return page, err
}

// serveRemovals sends only one page, because the list of a busy cluster is always full, and each
// pair of nodes exchanges it.
func (c *revocationCopier) serveRemovals(context.Context, []byte) ([]byte, error) {
	return json.Marshal(c.removals.Latest(revocationsPerPage))
}

// copyRemovals is a nodes.Copy.
func (c *revocationCopier) copyRemovals(ctx context.Context, other nodes.Run) error {
	entries, err := nodes.Call[[]admit.Revocation[string]](ctx, c.cluster, other.Node, questionRemovals, nil)
	for _, r := range entries {
		if c.removals.Until(r.Key) == 0 { // each node has its own time, which is not worth a write
			c.removals.Add(r.Key, r.Until)
		}
	}
	return err
}
