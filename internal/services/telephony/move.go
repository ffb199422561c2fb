package telephony

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/services/participant"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const (
	moveRequest = "move_phone_call"
	// moveLimit is below the limit of a request between nodes, so that the requester learns the result.
	moveLimit = 4 * time.Second
)

// Move is a request to take a phone to another room. It goes between nodes as JSON.
type Move struct {
	// SID names the phone's participant in From. It has another one after each move, so a repeated request finds no call.
	SID      string
	From, To room.ID

	// The rest is what From shows of the phone, which includes the backend's changes.
	Identity, Name, Metadata string
	Attributes, Overwritten  map[string]string
}

func (m Move) joinAs(identity string) participant.Options {
	profile := livekit.Profile{Name: m.Name, Metadata: m.Metadata, Attributes: m.Attributes, Overwritten: m.Overwritten}
	return participant.Options{Room: m.To, Identity: identity, Profile: profile}
}

// handover is a move whose phone has joined the new room and published there. The call's goroutine completes it.
type handover struct {
	Move
	member *participant.Participant
	audio  *audio
	result chan error
}

// Move runs on the node of the call. The phone joins the new room before it leaves the old one, so it
// stays where it is after a refusal. Errors are those of participant.Host.Join, ErrNoCall and ErrMoving.
func (s *Service) Move(ctx context.Context, m Move) error {
	if c := s.callWith(m.SID); c != nil {
		return c.move(ctx, m)
	}
	return s.moveElsewhere(ctx, m)
}

func (s *Service) callWith(sid string) *call {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.calls {
		if c.has(sid) {
			return c
		}
	}
	return nil
}

func (c *call) has(sid string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sid == sid && c.status.State != component.CallEnded
}

// moveElsewhere asks all other nodes, and returns with the response of the one that has the call. A slow
// node therefore delays only the moves of its own calls.
func (s *Service) moveElsewhere(ctx context.Context, m Move) error {
	type reply struct {
		commandResponse
		node string
		err  error
	}
	cluster := s.options.Records.Nodes
	others := cluster.Others()
	replies := make(chan reply, len(others))
	args, _ := json.Marshal(m) // plain data

	for _, other := range others {
		fail := func(err error) { replies <- reply{node: other.Node, err: err} }
		started := s.options.Group.GoOwned("move of a call", fail, func(context.Context) error {
			response, err := nodes.Call[commandResponse](ctx, cluster, other.Node, moveRequest, args)
			replies <- reply{response, other.Node, err}
			return nil
		})
		if !started {
			fail(errStopping)
		}
	}

	var slow []string
	for range others {
		switch r := <-replies; {
		case len(r.Calls) > 0:
			return r.commandResponse.err()
		case r.err != nil && !errors.Is(r.err, nodes.ErrUnsupported): // a node without telephony has no call
			slow = append(slow, r.node)
		}
	}

	if len(slow) > 0 {
		return fmt.Errorf("%s has not responded, and may still move the call: %w", strings.Join(slow, ", "), room.ErrUnreachable)
	}
	return unlessSilent(ErrNoCall, cluster.Silent())
}

func (s *Service) serveMove(ctx context.Context, args []byte) ([]byte, error) {
	var m Move
	if err := json.Unmarshal(args, &m); err != nil {
		return nil, err
	}

	var r commandResponse
	if c := s.callWith(m.SID); c != nil {
		err := c.move(ctx, m)
		r.add(c.read(), err)
	}
	return json.Marshal(r)
}

// move runs on the request's goroutine, so that the call continues in its room while the new one is slow.
func (c *call) move(ctx context.Context, m Move) error {
	if !c.moving.CompareAndSwap(false, true) {
		return ErrMoving
	}
	defer c.moving.Store(false)

	ctx, cancel := context.WithTimeout(ctx, moveLimit)
	defer cancel()
	options := m.joinAs(m.Identity)
	options.MovedOut = c.movedOut[m.To]
	member, err := c.newMember(ctx, options)
	if err == nil {
		c.noteDeparture(ctx)
		if err = c.offer(ctx, m, member); err != nil {
			c.leaveLater(func() { member.Leave(lkpb.DisconnectReason_JOIN_FAILURE) })
		}
	}
	if err == nil {
		return nil
	}

	c.log.Info("phone call is not moved", "room_id", m.From, "destination", m.To, "reason", err)
	if ctx.Err() != nil || errors.Is(err, errStopping) || errors.Is(err, participant.ErrClosed) {
		return fmt.Errorf("%w: %w", room.ErrUnreachable, err)
	}
	return err
}

// noteDeparture lets the phone be moved back past the lock of its present room.
func (c *call) noteDeparture(ctx context.Context) {
	status := c.read()
	c.movedOut[status.Room] = time.Now().UnixMilli()
	_ = c.service.options.Participants.Rooms().Moderate(ctx, status.Room, room.MoveOut(status.Identity)) // the move does not depend on it
}

// offer publishes in the new room, and passes the member to the call's goroutine.
func (c *call) offer(ctx context.Context, m Move, member *participant.Participant) error {
	h := handover{m, member, c.newAudio(member, atOnce), make(chan error, 1)}
	published := h.audio.published
	var moves chan handover // nil until it has published

	for {
		select {
		case <-published:
			published, moves = nil, c.moves
		case moves <- h:
			return <-h.result
		case err := <-h.audio.ended:
			return cmp.Or(err, participant.ErrClosed)
		case <-c.life.Done():
			return ErrNoCall
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// handOver runs on the call's goroutine, and returns the audio that the call has from now on.
func (c *call) handOver(h handover, current *audio) *audio {
	defer close(h.result) // also after a panic
	if c.member.SID != h.SID {
		h.result <- ErrNoCall
		return current
	}

	current.stop()
	if err := <-current.ended; err != nil {
		c.log.Debug("the old room of a phone has ended its audio during the move", "reason", err)
	}
	close(h.audio.start)

	// After an ordinary leave, an agent in the old room would close its session while it waits for the response.
	c.leaveLater(c.member.MoveOut)
	c.setMember(h.member, h.To, h.Identity)
	c.lastMove, c.movedAt = h.Move, time.Now()
	c.completeAttributes()

	if c.read().Direction == Inbound { // it may have rung for an agent of the old room
		c.phone.Answer()
	}
	c.log.Info("phone call has moved", "room_id", h.To, "source", h.From)
	return h.audio
}

// completeAttributes is needed because the request may have read the old room before the call's latest changes arrived there.
func (c *call) completeAttributes() {
	missing := maps.Clone(c.attributes)
	maps.DeleteFunc(missing, func(name, value string) bool {
		shown, known := c.lastMove.Attributes[name]
		return shown == value || (known && name != statusAttribute)
	})
	if len(missing) > 0 {
		c.member.SetAttributes(missing)
	}
}

// rejoin follows a move that has lost its identity. Like a caller, the phone stays in the room with a
// suffix, because the request has succeeded and the old room may be gone.
func (c *call) rejoin() (*audio, error) {
	ctx, cancel := context.WithTimeout(c.life, moveLimit)
	defer cancel()

	for namesakes := 1; ; namesakes++ {
		o := c.lastMove.joinAs(withSuffix(c.lastMove.Identity, namesakes))
		member, err := c.newMember(ctx, o)
		if errors.Is(err, room.ErrPeerConnected) {
			continue
		} else if err != nil {
			return nil, err
		}

		c.log.Warn("another phone has entered the room with the same identity, so the moved one gets a suffix", "room_id", o.Room)
		namesake := c.member
		c.leaveLater(func() { namesake.Leave(lkpb.DisconnectReason_DUPLICATE_IDENTITY) })
		c.setMember(member, o.Room, o.Identity)
		c.completeAttributes()

		media := c.newAudio(member, atOnce)
		close(media.start)
		return media, nil
	}
}

// leaveLater does not wait for the member's room, whose node may be slow.
func (c *call) leaveLater(leave func()) {
	if !c.service.options.Group.GoOwned("leave of a phone", nil, func(context.Context) error { leave(); return nil }) {
		leave()
	}
}
