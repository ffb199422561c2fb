package diagnostics

import (
	"errors"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/wire/overview"
	"github.com/fjord-media/fjord/node"
)

// conflictLasts is longer than the backoff with which two machines of one name take turns.
const conflictLasts = time.Minute

// nameConflicts are the node names under which two machines connect, as after the cloning of one.
type nameConflicts struct {
	mu     sync.Mutex
	latest map[string]nameConflict
}

type nameConflict struct {
	reason error
	at     time.Time
}

func (c *nameConflicts) note(e node.NodeEvent) {
	if !errors.Is(e.Reason, node.ErrNameTaken) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.latest == nil {
		c.latest = map[string]nameConflict{}
	}
	c.latest[e.Node] = nameConflict{e.Reason, time.Now()}
}

func (c *nameConflicts) problems() (list []overview.Problem) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, conflict := range c.latest {
		if time.Since(conflict.at) > conflictLasts {
			delete(c.latest, name)
			continue
		}
		list = append(list, overview.Problem{
			Severity: overview.SeverityError, Kind: overview.KindConfiguration,
			Text: "Two machines use the name " + name + " (" + conflict.reason.Error() + ").",
			Fix:  "Give each machine its own FJ_DIST_NODE_NAME, and restart the one that you change.",
		})
	}
	return list
}
