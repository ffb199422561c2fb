package drain

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// requestJointStop carries a stopNotice, and gets a stopResponse.
const requestJointStop = "joint_stop"

// askLimit is short, because every stop in a cluster asks, and a node that hangs must not delay the drain.
const askLimit = 250 * time.Millisecond

// SignalWait is how long a node without a drain timeout waits for the signals of the others, before it ends its rooms.
const SignalWait = time.Second

// stopNotice is what a node that has got its signal tells another.
type stopNotice struct {
	Node   string
	Joint  bool `json:",omitzero"` // no media server stays
	Stored bool `json:",omitzero"` // its rooms return with its next start
}

type stopResponse struct {
	Stopping bool // it has got its signal
	Draining bool // it takes no rooms, but that may be taken back
}

// jointStop finds out whether all media servers are stopping. A node notes its signal before it asks the
// others, so the last one to get a signal finds them all stopping, and tells them.
//
// The finding is final. A node that has stopped at once may run again before the others look.
type jointStop struct {
	opts      *Options
	signalled atomic.Bool
	found     chan struct{} // closed when the stop is known to be joint
	finding   sync.Once
}

// survey counts the other media servers.
type survey struct {
	stopping, draining, staying int
	unknown                     int // Fishjam nodes, and those that have not responded in time
	silent                      int // they were not asked
}

// noneServes ignores the nodes that drain or are silent, although they may serve again.
func (s survey) noneServes() bool { return s.staying+s.unknown == 0 }

func (s survey) allStop() bool { return s.stopping > 0 && s.noneServes() && s.draining+s.silent == 0 }

func (j *jointStop) find() { j.finding.Do(func() { close(j.found) }) }

func (j *jointStop) isFound() bool {
	select {
	case <-j.found:
		return true
	default:
		return false
	}
}

// isLast reports whether no other media server continues after this one.
func (j *jointStop) isLast() bool {
	responding, silent := j.opts.Cluster().OtherServers()
	return j.isFound() || len(responding)+len(silent) == 0
}

// noteSignal returns what the other nodes were doing.
func (j *jointStop) noteSignal(ctx context.Context) survey {
	j.signalled.Store(true)

	others := j.tell(ctx, stopNotice{})
	if others.allStop() {
		j.find()
		j.tell(ctx, stopNotice{Joint: true})
	}
	return others
}

// tell sends a notice to the media servers that respond.
func (j *jointStop) tell(ctx context.Context, notice stopNotice) survey {
	c := j.opts.Cluster()
	ctx, cancel := context.WithTimeout(ctx, askLimit+c.Margin())
	defer cancel()

	notice.Node = j.opts.Nodes.Self().Node
	request, _ := json.Marshal(notice) // it has only plain values
	asked, _ := c.OtherServers()
	responses := make([]*stopResponse, len(asked))
	var all run.Parallel
	for i, name := range asked {
		all.Go(func() error {
			responses[i], _ = nodes.Call[*stopResponse](ctx, j.opts.Nodes, name, requestJointStop, request) // nil: unknown
			return nil
		})
	}
	_ = all.Wait() // never fails

	responding, silent := c.OtherServers() // again, because a node that has exited meanwhile gives no response
	s := survey{silent: len(silent)}
	for _, name := range responding {
		switch i := slices.Index(asked, name); {
		case i < 0 || responses[i] == nil:
			s.unknown++
		case responses[i].Stopping:
			s.stopping++
		case responses[i].Draining:
			s.draining++
		default:
			s.staying++
		}
	}
	return s
}

func (j *jointStop) serve(_ context.Context, request []byte) ([]byte, error) {
	var notice stopNotice
	err := json.Unmarshal(request, &notice)
	if err != nil {
		return nil, err
	}

	if c := j.opts.Cluster(); notice.Stored && c != nil {
		c.NoteRetained(notice.Node)
	}

	signalled := j.signalled.Load()
	if notice.Joint && signalled { // a later signal asks again
		j.find()
	}
	return json.Marshal(stopResponse{Stopping: signalled, Draining: j.opts.Rooms.Draining()})
}
