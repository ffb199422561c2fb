// Package revocation stores which join tokens are revoked and which peers are removed, and exchanges that
// with the other nodes.
package revocation

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/cluster"
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// removalPrefix marks a removed peer in the table of revocations, whose other keys begin with a room id.
const removalPrefix = "\n"

// decisionLimit bounds how long the other nodes and the disk delay the response to a restriction.
const decisionLimit = 1500 * time.Millisecond

// Options are the parts of a node that a Service uses.
type Options struct {
	// Admission has the lists, and refuses the tokens.
	Admission *httpapi.Admission
	Logger    *slog.Logger
	Store     *statestore.Store // nil: the node runs in memory
	Nodes     nodes.Cluster
	Margin    func() time.Duration // see cluster.Cluster.Margin
	CatchUp   *nodes.CatchUp
	Group     *run.Group
}

// Service keeps the revocations of one node.
type Service struct {
	opts   Options
	copier *revocationCopier
	early  earlyRevocations
}

// Open fills the lists of the admission, before any client connects.
func Open(o Options) (*Service, error) {
	s := &Service{opts: o, early: earlyRevocations{state: o.Store, log: o.Logger}}
	deletions := &o.Admission.Deletions
	deletions.Ask, deletions.Margin = s.exchangeDeletion, o.Margin
	err := s.keepRevocations(o.Admission)
	if err == nil {
		err = s.early.restore(deletions)
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

// Handlers respond to the requests of other nodes.
func (s *Service) Handlers() cluster.Questions {
	return cluster.Questions{
		admit.DeletionRequest:     s.opts.Admission.Deletions.Handle,
		questionRevocations:       s.copier.serveRevocations,
		questionRecentRevocations: s.copier.serveRecent,
		questionRemovals:          s.copier.serveRemovals,
	}
}

// Notify takes the events of all nodes' rooms.
func (s *Service) Notify(e room.Event) {
	deleted, ok := e.(room.PeerDeleted)
	if !ok || !deleted.Requested || deleted.Revoked == 0 || !s.opts.Admission.Revocable(deleted.ID) {
		return
	}

	s.early.note(earlyRemovals, admit.SubjectKey(string(deleted.ID), deleted.Identity.Subject))
	if deleted.Undated != 0 {
		s.revokeUndated(deleted)
	}
}

// revokeUndated also tells the other nodes, whose event may lack Undated. Until then, the room refuses the token.
func (s *Service) revokeUndated(deleted room.PeerDeleted) {
	deletions, key := &s.opts.Admission.Deletions, admit.UndatedKey(string(deleted.ID), deleted.Identity.Subject, deleted.Undated)
	deletions.Add(key, deleted.Revoked)
	s.opts.Group.GoOwned("send a revocation", nil, func(ctx context.Context) error {
		deletions.Sync(ctx, key)
		return nil
	})
}

// Run applies the corrections of the clock, until ctx is done.
func (s *Service) Run(ctx context.Context) error {
	return s.early.run(ctx, &s.opts.Admission.Deletions)
}

// keepRevocations loads the revocations of join tokens and the removed peers, and stores each new one.
// No request waits for that write, but a persistent room's own records follow it.
func (s *Service) keepRevocations(a *httpapi.Admission) error {
	var stored []admit.Revocation[string]
	err := s.opts.Store.Numbers(statestore.Revocations, func(key string, until int64) {
		stored = append(stored, admit.Revocation[string]{Key: key, Until: until})
	})
	slices.SortFunc(stored, admit.ByAge)
	a.Removals.Limit = admit.MaxRemovals
	for _, r := range stored {
		if peer, ok := strings.CutPrefix(r.Key, removalPrefix); ok {
			a.Removals.Add(peer, r.Until)
		} else {
			a.Deletions.Add(r.Key, r.Until)
		}
	}
	for _, r := range stored { // earlier versions have stored identities
		if concealed := admit.ConcealKey(r.Key); concealed != r.Key && !strings.HasPrefix(r.Key, removalPrefix) {
			s.storeRevocation(concealed, a.Deletions.Until(concealed))
			s.storeRevocation(r.Key, 0)
		}
	}
	a.Removals.OnChange(func(peer string, at int64) { s.storeRevocation(removalPrefix+peer, at) })
	warnings := logx.NewRepeats(s.opts.Logger)
	a.Deletions.OnChange(func(key string, until int64) {
		s.storeRevocation(key, until)
		if until == 0 {
			warnings.Log(slog.LevelWarn, "revocations", "too many revocations, dropping the oldest; "+
				"join tokens from before them are accepted again until they expire", "limit", admit.MaxRevocations)
		}
	})
	s.copier = &revocationCopier{cluster: s.opts.Nodes, deletions: &a.Deletions, removals: &a.Removals, copied: map[nodes.Run]int{}}
	s.opts.CatchUp.Register(questionRemovals, s.copier.copyRemovals)
	s.opts.CatchUp.Register(questionRevocations, s.copier.copyRevocations)
	return err
}

// KeepDecision is cluster.Options.Decide. A failing disk does not fail the request, because the room
// enforces the decision, and moderation must work while the disk is full.
func (s *Service) KeepDecision(ctx context.Context, d admit.Decided) {
	send := s.opts.Admission.Deletions.Decide(d)
	switch {
	case send == nil:
	case d.Awaited:
		s.early.note(earlyRestrictions, admit.SubjectKey(d.Room, d.Subject))
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), decisionLimit+s.opts.Margin())
		defer cancel()
		send(ctx)
		_ = s.opts.Store.Flush(ctx) // the store logs the cause
	default:
		s.opts.Group.GoOwned("send a decision", nil, func(ctx context.Context) error {
			send(ctx)
			return nil
		})
	}
}

func (s *Service) storeRevocation(key string, until int64) {
	if until == 0 {
		s.opts.Store.Drop(statestore.Revocations, key)
		return
	}
	s.opts.Store.PutNumber(statestore.Revocations, key, until)
}
