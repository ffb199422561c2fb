package server

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fjord-media/fjord/cluster"
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/state/statestore"
	"github.com/fjord-media/fjord/node"
)

// questionRevocations reads a page of a node's revocations. Its argument is the position.
const questionRevocations = "revocations"

// questionRemovals reads the latest page of a node's removed peers.
const questionRemovals = "removals"

// removalPrefix marks a removed peer in the table of revocations, whose other keys begin with a room id.
const removalPrefix = "\n"

const (
	revocationsPerPage = 2000 // at most 1 MB
	// A node that has connected may still be starting, so it is asked until copyLimit has passed.
	copyRetry = 100 * time.Millisecond
	copyLimit = time.Minute
	// decisionLimit bounds how long the other nodes and the disk delay the response to a restriction.
	decisionLimit = 1500 * time.Millisecond
)

type revocationPage struct {
	Entries []admit.Revocation[string]
	Next    int
}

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
		s.frontend.group.Go("send a decision", func(ctx context.Context) error {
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

// serveRevocations responds to questionRevocations.
func (s *server) serveRevocations(_ context.Context, request []byte) ([]byte, error) {
	var from int
	err := json.Unmarshal(request, &from)
	if err != nil {
		return nil, err
	}
	var page revocationPage
	page.Entries, page.Next = s.frontend.admission.Deletions.Page(from, revocationsPerPage)
	return json.Marshal(page)
}

// copyRevocations has this node read those of each Fjord node that connects. That node does the same.
func (s *server) copyRevocations() {
	if s.node == nil {
		return
	}
	s.node.Subscribe(func(e node.NodeEvent) { // it ends with the node
		if !e.Up {
			return
		}
		s.frontend.group.Go("copy revocations", func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, copyLimit)
			defer cancel()
			if !s.awaitFjord(ctx, e.Node) {
				return nil
			}
			if err := s.copyKeysOf(ctx, e.Node); err != nil {
				s.main.Warn("cannot copy earlier signing keys; this node may refuse older links", "node", e.Node, "error", err)
			}
			if s.revokesTokens() {
				s.copyRevocationsOf(ctx, e.Node)
			}
			s.copyRemovalsOf(ctx, e.Node)
			return nil
		})
	})
}

// awaitFjord reports whether a node is found to be a Fjord node in time.
func (s *server) awaitFjord(ctx context.Context, name string) bool {
	for {
		if m, connected := s.cluster.Member(name); connected && m.Fjord() {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-time.After(copyRetry):
		}
	}
}

func (s *server) copyRevocationsOf(ctx context.Context, name string) {
	for from := 0; ; {
		var page revocationPage
		response, err := s.cluster.AskNode(ctx, name, questionRevocations, []byte(strconv.Itoa(from)))
		if err == nil {
			err = json.Unmarshal(response, &page)
		}
		if err != nil && !errors.Is(err, cluster.ErrUnknownQuestion) && !errors.Is(err, context.Canceled) {
			s.main.Warn("cannot copy the revocations of join tokens; they are copied when the node connects again", "node", name, "error", err)
		}
		for _, r := range page.Entries {
			s.frontend.admission.Deletions.Add(r.Key, r.Until)
		}
		if len(page.Entries) < revocationsPerPage {
			return
		}
		from = page.Next
	}
}

// serveRemovals sends only one page, because the list of a busy cluster is always full, and each
// pair of nodes exchanges it.
func (s *server) serveRemovals(context.Context, []byte) ([]byte, error) {
	return json.Marshal(s.frontend.admission.Removals.Latest(revocationsPerPage))
}

func (s *server) copyRemovalsOf(ctx context.Context, name string) {
	var entries []admit.Revocation[string]
	response, err := s.cluster.AskNode(ctx, name, questionRemovals, nil)
	if err == nil {
		err = json.Unmarshal(response, &entries)
	}
	if err != nil { // their tokens are still refused
		s.main.Debug("cannot copy the list of removed peers", "node", name, "error", err)
	}
	for _, r := range entries {
		if !s.frontend.admission.Removed(r.Key) { // each node has its own time, which is not worth a write
			s.frontend.admission.Removals.Add(r.Key, r.Until)
		}
	}
}
