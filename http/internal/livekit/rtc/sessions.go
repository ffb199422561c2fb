package rtc

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// The requests between nodes.
const (
	moveRequest   = "move_livekit_client"
	claimRequest  = "livekit_move_claim"
	returnRequest = "livekit_move_return"
)

const (
	// claimLimit bounds how long an unresponsive node delays a move.
	claimLimit = 750 * time.Millisecond
	claimRetry = 100 * time.Millisecond
)

// Sessions finds the websocket of a client on any node, in order to move it. It has only what is running on this
// node, and nothing outlasts its websocket or its request. The zero value is ready for use.
type Sessions struct {
	mu     sync.Mutex
	bySID  map[string]*session
	claims map[Place]uint64 // the rank of each
}

// Place is an identity in a room.
type Place struct {
	Room     room.ID
	Identity string
}

// moveResponse goes between nodes as JSON.
type moveResponse struct {
	FormerSID string
	Refusal   string // the text of an error
}

// Handlers serve the requests of other nodes.
func (all *Sessions) Handlers() map[string]func(context.Context, []byte) ([]byte, error) {
	return map[string]func(context.Context, []byte) ([]byte, error){
		moveRequest: all.serveMove, claimRequest: all.serveClaim, returnRequest: all.serveReturn,
	}
}

// add takes a session that has its sid. A resume replaces the earlier websocket.
func (all *Sessions) add(s *session) (remove func()) {
	if all == nil {
		return func() {}
	}

	all.mu.Lock()
	defer all.mu.Unlock()
	if all.bySID == nil {
		all.bySID = map[string]*session{}
	}
	all.bySID[s.sid] = s

	return func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		if all.bySID[s.sid] == s {
			delete(all.bySID, s.sid)
		}
	}
}

func (all *Sessions) find(sid string) *session {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.bySID[sid]
}

// Move returns when the client has been asked to join its destination. Until it has, that may show it with formerSID.
// The client stays in its room after any error but room.ErrUnreachable.
func (all *Sessions) Move(ctx context.Context, cluster nodes.Cluster, m Move) (formerSID string, err error) {
	formerSID, err = all.moveHere(ctx, m)
	if !errors.Is(err, ErrAway) {
		return formerSID, err
	}
	return moveElsewhere(ctx, cluster, m)
}

// moveElsewhere asks all other nodes, and returns with the response of the one that has the client. A slow
// node therefore delays only the moves of its own clients.
func moveElsewhere(ctx context.Context, cluster nodes.Cluster, m Move) (formerSID string, err error) {
	ctx, found := context.WithCancel(ctx)
	defer found()

	args, _ := json.Marshal(m) // plain data
	others := cluster.Others()
	responses, failures := make([]moveResponse, len(others)), make([]error, len(others))
	hasClient := func(i int) bool { return failures[i] == nil && responses[i].Refusal != ErrAway.Error() }

	var requests run.Parallel
	for i, other := range others {
		requests.Go(func() error {
			responses[i], failures[i] = nodes.Call[moveResponse](ctx, cluster, other.Node, moveRequest, args)
			if hasClient(i) {
				found()
			}
			return nil
		})
	}
	if err = requests.Wait(); err != nil {
		return "", err
	}

	var slow []string
	for i, other := range others {
		switch {
		case hasClient(i):
			return responses[i].FormerSID, decodeRefusal(responses[i].Refusal)
		case failures[i] != nil && !errors.Is(failures[i], nodes.ErrUnsupported): // a node without LiveKit's API has no client
			slow = append(slow, other.Node)
		}
	}

	if len(slow) > 0 {
		return "", fmt.Errorf("%s has not responded, and may still move the client: %w", strings.Join(slow, ", "), room.ErrUnreachable)
	}
	return "", ErrAway
}

func (all *Sessions) moveHere(ctx context.Context, m Move) (formerSID string, err error) {
	s := all.find(m.Profile.SID)
	if s == nil || s.join.claims.Caller.Project != m.Project {
		return "", ErrAway
	}
	return s.move(ctx, m)
}

func (all *Sessions) serveMove(ctx context.Context, args []byte) ([]byte, error) {
	var m Move
	if err := json.Unmarshal(args, &m); err != nil {
		return nil, err
	}

	formerSID, err := all.moveHere(ctx, m)
	return json.Marshal(moveResponse{formerSID, encodeRefusal(err)})
}

// TurnedBack returns the refusal after which a moved client has begun a session in its old room. It is empty
// for a client that has joined it again by itself. known is false if no node that responds has the websocket.
func (all *Sessions) TurnedBack(ctx context.Context, cluster nodes.Cluster, sid string) (refusal string, known bool) {
	if s := all.find(sid); s != nil {
		return s.join.turnedBack, true
	}

	ctx, cancel := context.WithTimeout(ctx, claimLimit)
	defer cancel()

	args, _ := json.Marshal(sid) // a string
	responses, _ := nodes.Gather[[]string](ctx, cluster, returnRequest, args, "")
	found := slices.Concat(responses...)
	return cmp.Or(found...), len(found) > 0
}

// serveReturn responds with an empty list unless this node has the websocket.
func (all *Sessions) serveReturn(_ context.Context, args []byte) ([]byte, error) {
	var sid string
	if err := json.Unmarshal(args, &sid); err != nil {
		return nil, err
	}

	found := []string{}
	if s := all.find(sid); s != nil {
		found = append(found, s.join.turnedBack)
	}
	return json.Marshal(found)
}

// refusals keep their identity between nodes.
var refusals = []error{
	ErrMoving, ErrAway, ErrTooLarge, room.ErrNotFound, room.ErrIdentityTaken, room.ErrProjectPeers, room.ErrPeerLimit, room.ErrTokenRevoked,
	room.ErrPeersDisabled, room.ErrNoIdentities, admit.ErrLocked, admit.ErrDenied, admit.ErrWaiting, admit.ErrWaitingRoomFull, admit.ErrNoDialect,
}

func encodeRefusal(err error) string {
	if err == nil {
		return ""
	}
	if i := slices.IndexFunc(refusals, func(known error) bool { return errors.Is(err, known) }); i >= 0 {
		return refusals[i].Error()
	}
	return err.Error()
}

func decodeRefusal(text string) error {
	if text == "" {
		return nil
	}
	if i := slices.IndexFunc(refusals, func(known error) bool { return known.Error() == text }); i >= 0 {
		return refusals[i]
	}
	return fmt.Errorf("%s: %w", text, room.ErrUnreachable)
}

// Claim lets one move at a time go to a place, because two nodes of a spanning room would each admit a client, and
// then end one's call. Each move records its claim before it asks the other nodes, so of two at least one sees the
// other. The one of the lower rank gets ErrMoving, and the other waits.
func (all *Sessions) Claim(ctx context.Context, cluster nodes.Cluster, p Place) (release func(), err error) {
	rank := rand.Uint64() | 1
	if !all.claimHere(p, rank) {
		return nil, ErrMoving
	}
	release = func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		delete(all.claims, p)
	}

	for began := time.Now(); ; time.Sleep(claimRetry) {
		rival := highestRival(ctx, cluster, p)
		if rival == 0 {
			return release, nil
		}
		if rival >= rank || time.Since(began) > moveLimit {
			release()
			return nil, ErrMoving
		}
	}
}

func (all *Sessions) claimHere(p Place, rank uint64) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.claims[p] != 0 {
		return false
	}

	if all.claims == nil {
		all.claims = map[Place]uint64{}
	}
	all.claims[p] = rank
	return true
}

// highestRival is 0 if no node that responds has a claim.
func highestRival(ctx context.Context, cluster nodes.Cluster, p Place) uint64 {
	ctx, cancel := context.WithTimeout(ctx, claimLimit)
	defer cancel()

	args, _ := json.Marshal(p) // two strings
	ranks, _ := nodes.Gather[uint64](ctx, cluster, claimRequest, args, "")
	return slices.Max(append(ranks, 0))
}

func (all *Sessions) serveClaim(_ context.Context, args []byte) ([]byte, error) {
	var p Place
	if err := json.Unmarshal(args, &p); err != nil {
		return nil, err
	}

	all.mu.Lock()
	defer all.mu.Unlock()
	return json.Marshal(all.claims[p])
}
