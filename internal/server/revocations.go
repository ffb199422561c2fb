package server

import (
	"context"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// removalPrefix marks a removed peer in the table of revocations, whose other keys begin with a room id.
const removalPrefix = "\n"

// decisionLimit bounds how long the other nodes and the disk delay the response to a restriction.
const decisionLimit = 1500 * time.Millisecond

// revokesTokens reports whether backends sign tokens, which outlast their rooms.
func (s *server) revokesTokens() bool { return len(s.joinKeys())+len(s.cfg.LiveKit.Keys) > 0 }

// keepRevocations loads the revocations of join tokens and the removed peers, and stores each new one.
// No request waits for that write, but a persistent room's own records follow it.
func (s *server) keepRevocations(a *httpapi.Admission) error {
	var stored []admit.Revocation[string]
	err := s.state.Groups(statestore.Revocations, func(key string, records []statestore.Record) error {
		until, err := strconv.ParseInt(string(records[0].Value), 10, 64)
		stored = append(stored, admit.Revocation[string]{Key: key, Until: until})
		return err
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
	warnings := logx.NewRepeats(s.main)
	a.Deletions.OnChange(func(key string, until int64) {
		s.storeRevocation(key, until)
		if until == 0 {
			warnings.Log(slog.LevelWarn, "revocations", "too many revocations, dropping the oldest; "+
				"join tokens from before them are accepted again until they expire", "limit", admit.MaxRevocations)
		}
	})
	s.revocations = &revocationCopier{cluster: &s.nodes, deletions: &a.Deletions, removals: &a.Removals, copied: map[nodes.Run]int{}}
	s.catchUp.Register(questionRemovals, s.revocations.copyRemovals)
	if s.revokesTokens() {
		s.catchUp.Register(questionRevocations, s.revocations.copyRevocations)
	}
	return err
}

// keepDecision is cluster.Options.Decide. A failing disk does not fail the request, because the room
// enforces the decision, and moderation must work while the disk is full.
func (s *server) keepDecision(ctx context.Context, d admit.Decided) {
	send := s.frontend.admission.Deletions.Decide(d)
	switch {
	case send == nil:
	case d.Awaited:
		s.frontend.early.note(earlyRestrictions, admit.SubjectKey(d.Room, d.Subject))
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), decisionLimit+s.nodes.margin())
		defer cancel()
		send(ctx)
		_ = s.state.Flush(ctx) // the store logs the cause
	default:
		s.group.Go("send a decision", func(ctx context.Context) error {
			send(ctx)
			return nil
		})
	}
}

func (s *server) storeRevocation(key string, until int64) {
	if until == 0 {
		s.state.Drop(statestore.Revocations, key)
		return
	}
	s.state.Put(statestore.Revocations, key, "", strconv.AppendInt(nil, until, 10))
}
