package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/cluster/internal/resend"
)

const (
	requestResend = "notifications_resend"
	// maxResendRounds ends a catch-up with a busy node. The next tick continues it.
	maxResendRounds = 64
)

// resending connects package resend with the other nodes, so that server websockets and
// subscriptions miss no notification when a connection breaks.
type resending struct {
	c        *Cluster
	source   *resend.Source
	replicas *resend.Source // for the nodes that replicate this node's rooms
	missed   func()         // see Options.Missed

	mu        sync.Mutex
	receivers map[string]*resend.Receiver
	broken    map[string]bool // since their last probe
}

func newResending(c *Cluster, m *members.View, missed func()) *resending {
	r := &resending{c: c, source: resend.NewSource(), replicas: resend.NewSource(), missed: missed, receivers: map[string]*resend.Receiver{}, broken: map[string]bool{}}
	m.Subscribe(r.memberChanged)
	return r
}

func (r *resending) memberChanged(change membership.Change) {
	name := change.Node.Node
	r.mu.Lock()
	defer r.mu.Unlock()
	switch change.Kind {
	case membership.Connected:
		r.broken[name] = !change.Node.LostAt.IsZero()
	case membership.Died:
		r.unsubscribe(name)
		if receiver := r.receivers[name]; receiver != nil { // it stays for the messages that are still queued
			receiver.Restart()
		}
	case membership.Forgotten:
		delete(r.receivers, name)
		delete(r.broken, name)
	default:
	}
}

func (r *resending) unsubscribe(name string) {
	r.source.Forget(name)
	r.replicas.Forget(name)
}

func (r *resending) serve(request resend.Request) resend.Response {
	source, other := r.source, r.replicas
	if request.Spans && r.c.spanning != nil {
		source, other = other, source
	}
	other.Forget(request.Node) // it may have restarted in another routing mode
	response := source.Serve(request)
	if !response.Continues(request) {
		r.c.bus.flush(r.c.router.limits.usage) // the response must not overtake the events from before the subscription
	}
	return response
}

func (r *resending) withResend(others members.Handlers) members.Handlers {
	all := members.Handlers{requestResend: func(_ context.Context, args []byte) ([]byte, error) {
		var request resend.Request
		err := json.Unmarshal(args, &request)
		if err != nil {
			return nil, err
		}
		return json.Marshal(r.serve(request))
	}}
	maps.Copy(all, others)
	return all
}

func (r *resending) receiver(name string) *resend.Receiver {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.receivers[name] == nil {
		r.receivers[name] = &resend.Receiver{
			Deliver: func(message []byte) { r.c.pubsub.DeliverNumbered(name, message) },
			Missed: func() {
				r.c.log.Warn("Notifications of another node were lost, so server websockets and subscriptions are closed; GET /events has them", "node", name)
				r.c.endSubscriptions()
				if r.missed != nil {
					r.missed()
				}
			},
		}
	}
	return r.receivers[name]
}

func (r *resending) receive(name string, number int64, message []byte) {
	if r.receiver(name).Receive(number, message) {
		r.startCatchUp(name)
	}
}

// probed precedes the listing of a media server's rooms. The list would report the end of a room
// before the events that led to it.
func (r *resending) probed(ctx context.Context, name string, fjord bool) {
	if r == nil || r.c.pubsub == nil || fjord && !errors.Is(r.catchUp(ctx, name), members.ErrUnknownRequest) {
		return
	}
	r.unsubscribe(name)
	r.mu.Lock()
	broken := r.broken[name]
	delete(r.broken, name)
	r.mu.Unlock()
	if broken && !r.c.router.members.Replicates(name) {
		r.c.log.Warn("A node that cannot resend notifications has reconnected, so server websockets may have missed some", "node", name)
		r.c.endSubscriptions()
	}
}

// awaitSent delivers the notifications that a Fjord node has sent so far, if its release can resend them.
func (r *resending) awaitSent(ctx context.Context, name string) error {
	if r == nil || r.c.pubsub == nil {
		return nil
	}
	if err := r.catchUp(ctx, name); !errors.Is(err, members.ErrUnknownRequest) {
		return err
	}
	return nil
}

func (r *resending) catchUp(ctx context.Context, name string) error {
	receiver := r.receiver(name)
	for range maxResendRounds {
		request := receiver.Request(r.c.router.self)
		request.Spans = r.c.spanning != nil
		args, _ := json.Marshal(request) // it has only text and numbers
		body, err := r.c.router.client.AskNode(ctx, name, requestResend, args)
		var response resend.Response
		if err == nil {
			err = json.Unmarshal(body, &response)
		}
		if errors.Is(err, members.ErrUnknownRequest) {
			r.mu.Lock()
			delete(r.receivers, name)
			r.mu.Unlock()
		}
		if err != nil {
			return err
		}
		if !response.Continues(request) && !r.c.pubsub.DrainBroadcasts(r.c.router.limits.usage) {
			r.c.log.Warn("This node has a backlog of notifications, so those of a node that has just connected may be out of order", "node", name)
		}
		receiver.Apply(request, response)
		if !receiver.Behind() {
			break
		}
	}
	return nil
}

func (r *resending) startCatchUp(name string) {
	r.c.group.GoOwned("resend", nil, func(ctx context.Context) error {
		_ = r.catchUp(ctx, name) // the receiver stays behind, so tick retries
		return nil
	})
}

func (r *resending) tick(now time.Time) {
	r.source.Expire()
	r.replicas.Expire()
	r.mu.Lock()
	receivers := maps.Clone(r.receivers)
	r.mu.Unlock()
	for name, receiver := range receivers {
		if x := r.c.router.members.Get(name); x.Connected && x.Fjord && x.Responds(now) && receiver.Behind() {
			r.startCatchUp(name)
		}
	}
}
