// Package endpoint is the media of a participant (see package participant) on its room's media node.
// It is a component's endpoint with the identity, the rules and the data packets of a peer.
package endpoint

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/sfu"
)

// Local is a participant on the node of its Endpoint. Its methods must not block.
type Local interface {
	// Attached is called during the participant's Join.
	Attached()
	// TakeSeat follows its Hello. The endpoint lasts until ctx is done.
	TakeSeat(ctx context.Context, s *component.Seat)
}

// Func is a component.Kind without options.
type Func func(context.Context, *component.Seat) error

// Check implements component.Kind.
func (Func) Check(component.Options) (map[string]any, error) { return map[string]any{}, nil }

// Run implements component.Kind.
func (f Func) Run(ctx context.Context, s *component.Seat, _ component.Options) error {
	return f(ctx, s)
}

// Endpoint is a room.MediaPeer.
type Endpoint struct {
	room   *sfu.Room
	local  Local // nil: the participant is on another node
	tasks  *run.Group
	bridge Bridge
	member atomic.Pointer[sfu.Member]

	// mu is held during calls of the room.
	mu       sync.Mutex
	rules    sfu.Rules
	profile  livekit.Profile
	metadata json.RawMessage // nil: the profile
	packets  *sfu.Packets    // nil before the Hello
}

// crash tells the participant that its endpoint has panicked.
func (e *Endpoint) crash(err error) { e.bridge.Send(Control{Failed: err.Error()}.Encode()) }

// New makes an endpoint that joins the room at the participant's Hello.
func New(room *sfu.Room, peer string, local Local, log *slog.Logger) *Endpoint {
	seat := component.NewSeat(component.SeatOptions{Room: room.ID(), ID: peer, Type: sfu.TypeSIP, Logger: log})
	return &Endpoint{room: room, local: local, tasks: run.NewGroup(context.Background(), "participant", seat.Log()), bridge: Bridge{Seat: seat}}
}

// Attach takes the function that sends frames to the participant.
func (e *Endpoint) Attach(send func([]byte)) {
	if e.bridge.Send = send; e.local != nil {
		e.local.Attached()
	}
}

// Receive takes a frame of the participant.
func (e *Endpoint) Receive(frame []byte) error {
	c, err := e.bridge.Receive(frame)
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case err != nil:
	case e.packets == nil:
		if c.Hello != nil && e.tasks.Context().Err() == nil {
			e.metadata = c.Metadata
			e.start(*c.Hello)
		}
	case c.Attributes != nil:
		err = e.update(e.profile.WithOwn("", "", c.Attributes))
	case c.Leaves != 0:
		e.SetLeaveReason(livekit.LeaveReason(c.Leaves))
		e.profile.Ended = c.Leaves
		e.commit()
	case c.Packet != nil && e.rules.Permissions.SendMessages:
		err = e.packets.Send(c.Packet)
	}
	return err
}

// start is called with e.mu held, like the other unexported methods that use the profile.
func (e *Endpoint) start(p livekit.Profile) {
	e.profile, e.profile.JoinedAtMs = p, time.Now().UnixMilli()
	e.commit()
	packets := e.room.OpenPackets(e.info())
	e.packets = packets
	e.tasks.GoOwned("seat", e.crash, func(ctx context.Context) error {
		err := e.bridge.Seat.Run(ctx, joiner{e}, Func(func(ctx context.Context, s *component.Seat) error {
			s.Go("data packets", func(ctx context.Context) error { e.readPackets(ctx, packets); return nil })
			if e.local != nil {
				e.local.TakeSeat(ctx, s)
			}
			if e.bridge.Send(Control{Ready: true}.Encode()); e.local == nil {
				e.bridge.Run(ctx, true)
			}
			<-ctx.Done()
			return nil
		}), nil)
		if err != nil {
			e.bridge.Send(Control{Failed: err.Error()}.Encode())
		}
		return nil
	})
}

func (e *Endpoint) readPackets(ctx context.Context, packets *sfu.Packets) {
	log := e.bridge.Seat.Log()
	take := func(from string, control bool, payload []byte) {
		var command livekit.Command
		if !control {
			e.bridge.Send(Control{Packet: payload}.Encode())
		} else if from == "" && json.Unmarshal(payload, &command) == nil && command.Update != nil {
			e.mu.Lock()
			defer e.mu.Unlock()
			if err := e.update(e.profile.With(command.Update.Name, command.Update.Metadata, command.Update.Attributes)); err != nil {
				log.Warn("the backend's update of a participant is refused", "error", err)
			}
		}
	}
	for ctx.Err() == nil {
		if err := packets.Read(ctx, take); err != nil && ctx.Err() == nil {
			log.Warn("a participant has missed data packets", "reason", err)
		}
	}
}

func (e *Endpoint) update(p livekit.Profile, err error) error {
	if err == nil {
		e.profile = p
		e.commit()
	}
	return err
}

// commit shares the profile, which is the peer's metadata.
func (e *Endpoint) commit() {
	e.profile.Version++
	e.profile.Permission = livekit.Permission(e.rules.Permissions, cmp.Or(e.rules.Grants, livekit.Further(nil)), e.rules.Identity.Hidden)
	if m := e.member.Load(); m != nil && e.metadata == nil {
		m.UpdateMetadata(e.profile.Encode())
	}
}

// info has the type of a peer, because the published SDKs treat other types as components.
func (e *Endpoint) info() sfu.EndpointInfo {
	metadata := e.metadata
	if metadata == nil {
		metadata = e.profile.Encode()
	}
	return sfu.EndpointInfo{ID: e.bridge.Seat.ID(), Type: sfu.TypeWebRTC, Metadata: metadata, Identity: e.rules.Identity}
}

// SetRules replaces the peer's rules.
func (e *Endpoint) SetRules(r sfu.Rules) {
	e.mu.Lock()
	defer e.mu.Unlock()
	changed := r.Permissions != e.rules.Permissions || r.Grants != e.rules.Grants
	e.rules = r
	e.bridge.Seat.SetRules(r)
	if e.packets != nil {
		e.packets.Update(e.info())
	}
	if m := e.member.Load(); m != nil {
		m.UpdateIdentity(r.Identity)
	}
	if changed {
		e.commit()
	}
}

// SetLeaveReason is that of sfu.Peer.
func (e *Endpoint) SetLeaveReason(reason string) {
	if m := e.member.Load(); m != nil {
		m.SetLeaveReason(reason)
	}
}

// Detach is Close: a participant does not resume.
func (e *Endpoint) Detach() { e.Close() }

// Close leaves the room at once, so that the peer's next connection finds its id vacant.
func (e *Endpoint) Close() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.tasks.Stop()
	if m := e.member.Load(); m != nil {
		m.Leave()
	}
	if e.packets != nil {
		e.packets.Close()
	}
}

// joiner is the component.Room through which the endpoint joins as the peer.
type joiner struct{ *Endpoint }

func (j joiner) AddEndpoint(sfu.Endpoint) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if err := j.tasks.Context().Err(); err != nil {
		return err
	}
	return j.room.AddEndpoint(j)
}

func (j joiner) Info() sfu.EndpointInfo { return j.info() }
func (j joiner) Evicted(reason error)   { j.bridge.Seat.Evicted(reason) }

func (j joiner) Notify(n sfu.Notice) {
	if joined, ok := n.(sfu.Joined); ok {
		j.member.Store(joined.Member)
	}
	j.bridge.Seat.Notify(n)
}
