package roomactor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// AddPeer implements room.Service.
func (l *Local) AddPeer(ctx context.Context, id room.ID, cfg room.PeerConfig) (room.Peer, error) {
	asked, _, err := l.running(id)
	if err != nil {
		return room.Peer{}, fmt.Errorf("room %s: %w", id, err)
	}
	if l.noPeers {
		return room.Peer{}, fmt.Errorf("room %s: %w", id, room.ErrPeersDisabled)
	}
	peer, added := cmp.Or(cfg.GuestID, string(room.NewID())), new(room.Peer)
	_, err = l.ask(ctx, id, rule(func(e *roomrecord.Edit) (err error) {
		*added, err = e.AddPeer(peer, cfg)
		return err
	}))
	if !cfg.IsAdmission() {
		err = l.acknowledge(ctx, id, err)
	}
	// No client gets its token, and it would count towards maxPeers. With an identity, a retry finds it.
	if errors.Is(err, room.ErrNotStored) && cfg.Identity.Subject == "" {
		_, _ = l.call(context.WithoutCancel(ctx), asked.actor(), removal(peer, ""), room.ErrNotFound) // if it was added, and not from a later room
	}
	if err != nil {
		return room.Peer{}, fmt.Errorf("add peer to room %s: %w", id, err)
	}
	return *added, nil
}

// DeletePeer implements room.Service.
func (l *Local) DeletePeer(ctx context.Context, id room.ID, peer string) error {
	return l.RemovePeer(ctx, id, peer, "")
}

// RemovePeer implements room.Service.
func (l *Local) RemovePeer(ctx context.Context, id room.ID, peer, reason string) error {
	if _, err := l.change(ctx, id, removal(peer, reason)); err != nil {
		return fmt.Errorf("delete peer %s of room %s: %w", peer, id, err)
	}
	return nil
}

func removal(peer, reason string) rule {
	return func(e *roomrecord.Edit) error { return e.RemovePeer(peer, reason) }
}

// TokenTimes returns those of a peer, or for "" those of the whole room. ErrNotFound.
func (l *Local) TokenTimes(ctx context.Context, id room.ID, peer string) (room.TokenTimes, error) {
	times := new(room.TokenTimes)
	if _, err := l.ask(ctx, id, rule(func(e *roomrecord.Edit) error {
		*times = e.TokenTimes(peer)
		return nil
	})); err != nil {
		return room.TokenTimes{}, err
	}
	return *times, nil
}

// Join implements room.Service.
func (l *Local) Join(ctx context.Context, id room.ID, peer string, sink room.PeerSink) (room.PeerSession, error) {
	v, err := l.ask(ctx, id, findPeer{peer, room.ClientOf(sink).Agent, admit.TicketOf(sink)})
	if err != nil {
		return nil, fmt.Errorf("join peer %s of room %s: %w", peer, id, err)
	}
	m := v.(*member)
	defer m.endJoin()

	release, err := l.reservePeer.Call(ctx, room.PeerKey(id, peer))
	if err != nil {
		return nil, fmt.Errorf("join peer %s of room %s: %w", peer, id, err)
	}
	defer release()

	s, err := l.join(ctx, m.pid, sink, nil)
	for errors.Is(err, room.ErrPeerConnected) && s.yieldsTo(ctx, sink) { // s is another one each time: whoever replaced the last one
		s, err = l.join(ctx, m.pid, sink, s)
	}
	if err != nil {
		return nil, fmt.Errorf("join peer %s of room %s: %w", peer, id, l.unlessSuspended(id, err))
	}
	return s, nil
}

// join has a peer's actor join a socket, in place of the dead session if that is
// still joined. With ErrPeerConnected comes the session that is.
func (l *Local) join(ctx context.Context, to actor.PID, sink room.PeerSink, dead *session) (*session, error) {
	request := joinPeer{sink: sink, dead: dead, taken: &atomic.Bool{}, session: &atomic.Pointer[session]{}}
	v, err := l.call(ctx, to, request, room.ErrPeerNotFound)
	s, _ := v.(*session)
	if err != nil && !request.taken.CompareAndSwap(false, true) {
		request.session.Load().Gone(err) // the answer came too late
	}
	return s, err
}

// ask has the room's actor answer; at most 5 s. ErrNotFound when there is none; ErrSuspended.
func (l *Local) ask(ctx context.Context, id room.ID, msg any) (any, error) {
	e, _, err := l.running(id)
	if err != nil {
		return nil, err
	}
	v, err := l.call(ctx, e.actor(), msg, room.ErrNotFound)
	return v, l.unlessSuspended(id, err)
}

// call is a call of a room's or peer's actor; ended is the error when it ends
// without an answer.
func (l *Local) call(ctx context.Context, to actor.PID, msg any, ended error) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return l.callWithoutLimit(ctx, to, msg, ended)
}

func (l *Local) callWithoutLimit(ctx context.Context, to actor.PID, msg any, ended error) (any, error) {
	v, err := l.system.Call(ctx, to, msg)
	if err == nil {
		a := v.(reply)
		return a.value, a.err
	}
	if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		return nil, err
	}
	return nil, ended
}
