package agents

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/fjord-media/fjord/http/internal/livekit/dispatch"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

const request = "livekit_agents"

const (
	rosterPeriod = time.Second
	// rosterPause bounds the rate of rosters while many workers register.
	rosterPause = 50 * time.Millisecond
)

// message is the argument of the request between nodes. The loss of one causes only a delay, or the removal of a
// participant in place of a termination.
type message struct {
	From      string
	Roster    *dispatch.Roster `json:",omitzero"`
	Offer     *dispatch.Offer  `json:",omitzero"`
	Settled   *dispatch.Offer  `json:",omitzero"`
	Terminate *termination     `json:",omitzero"`
	Changed   room.ID          `json:",omitzero"` // its dispatches have changed
}

type termination struct {
	Job, Agent string
	Project    project.ID `json:",omitzero"`
}

// Handlers serve the requests of other nodes. They do not block.
func (s *Service) Handlers() map[string]func(context.Context, []byte) ([]byte, error) {
	return map[string]func(context.Context, []byte) ([]byte, error){request: s.serveNode}
}

func (s *Service) serveNode(_ context.Context, args []byte) ([]byte, error) {
	var m message
	if err := json.Unmarshal(args, &m); err != nil {
		return nil, err
	}
	return []byte("{}"), s.handle(m)
}

func (s *Service) handle(m message) error {
	switch {
	case m.Roster != nil:
		s.owner.setRoster(m.From, *m.Roster)
	case m.Offer != nil:
		return s.beginOffer(m.From, *m.Offer)
	case m.Settled != nil:
		s.owner.settle(*m.Settled)
	case m.Terminate != nil:
		s.workers.terminate(*m.Terminate)
	case m.Changed != "":
		s.owner.revisit(m.Changed)
	}
	return nil
}

func (s *Service) send(ctx context.Context, node string, m message) error {
	if m.From = s.cluster.Nodes.Self().Node; node == m.From {
		return s.handle(m)
	}
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	args, err := json.Marshal(m)
	if err == nil {
		_, err = s.cluster.Nodes.Ask(ctx, node, request, args)
	}
	return err
}

func (s *Service) allNodes() []nodes.Run {
	return append(s.cluster.Nodes.Others(), s.cluster.Nodes.Self())
}

func (s *Service) broadcast(m message) {
	for _, to := range s.allNodes() {
		s.group.GoOwned("agent message", nil, func(ctx context.Context) error { return s.send(ctx, to.Node, m) })
	}
}

// announce has a sender for each node, so that a slow one delays no other.
func (s *Service) announce(ctx context.Context) error {
	senders := map[nodes.Run]signal{}
	s.workers.changed.await(ctx) // a node that has had no worker needs no timer
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.workers.changed:
		case <-time.After(run.UntilAligned(rosterPeriod)):
			if r := s.workers.roster(); len(r.Workers)+len(r.Reports) == 0 {
				continue
			}
		}
		all := s.allNodes()
		for to, due := range senders {
			if !slices.Contains(all, to) {
				close(due)
				delete(senders, to)
			}
		}
		for _, to := range all {
			if senders[to] == nil {
				due := make(signal, 1)
				senders[to] = due
				s.group.Go("agent roster", func(ctx context.Context) error { return s.sendRosters(ctx, to.Node, due) })
			}
			senders[to].raise()
		}
		time.Sleep(rosterPause)
	}
}

func (s *Service) sendRosters(ctx context.Context, node string, due signal) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case _, member := <-due:
			if !member {
				return nil
			}
		}
		err := s.group.Try("agent roster", func() error { return s.send(ctx, node, message{Roster: new(s.workers.roster())}) })
		if errors.Is(err, nodes.ErrUnsupported) {
			s.log.Warn("the rooms of a node get no agents, because it does not serve LiveKit's API", "node", node)
			return err
		}
	}
}
