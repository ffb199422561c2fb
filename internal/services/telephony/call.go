package telephony

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/sip"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/services/participant"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const (
	// maxEnded is how many ended calls a node remembers.
	maxEnded = 1000
	// pollPeriod is how soon a call notices that its digits are sent.
	pollPeriod = 50 * time.Millisecond

	statusAttribute = "sip.callStatus"
)

var errStopping = errors.New("the node is stopping")

// Call is the state of a call. Its JSON goes between nodes, and is that of REST.
type Call struct {
	ID          string  `json:"id"`
	Direction   string  `json:"direction"`
	TrunkID     string  `json:"trunkId,omitempty"`
	PhoneNumber string  `json:"phoneNumber,omitempty"`
	Room        room.ID `json:"roomId,omitempty"`
	Peer        string  `json:"peerId,omitempty"`
	Identity    string  `json:"identity,omitempty"`
	// The next four are those of component.CallStatus.
	State     string `json:"state"`
	Reason    string `json:"reason,omitempty"`
	SIPStatus int    `json:"sipStatus,omitempty"`
	Detail    string `json:"detail,omitempty"`
	// Answered stays true after the end.
	Answered bool `json:"answered"`
	// Digits are the latest that the phone has pressed in its room.
	Digits   string    `json:"digits,omitempty"`
	Transfer *Transfer `json:"transfer,omitempty"`
}

// call runs on one goroutine. Its lock guards what commands read and change.
type call struct {
	service *Service
	log     *slog.Logger
	life    context.Context
	hangUp  context.CancelFunc
	settled chan struct{} // closed at the answer or the end
	settle  func()
	moves   chan handover
	moving  atomic.Bool
	// movedOut has the admit.Entry.MovedOut of its earlier rooms. It belongs to whoever has set moving.
	movedOut map[room.ID]int64

	// Of its goroutine.
	member            *participant.Participant // nil: it has no room yet
	lastMove          Move
	movedAt           time.Time         // zero: it has not moved
	attributes        map[string]string // that it has set since its first join
	mapping           HeaderMapping
	hide              bool          // the phone's number
	dtmf              string        // to press after the answer
	ringing, duration time.Duration // limits; 0: none

	mu     sync.Mutex
	phone  *sip.Phone // nil before it is dialed
	status Call
	sid    string // of member
}

func (s *Service) newCall(status Call) *call {
	status.ID = newID("SCL_")
	c := &call{service: s, status: status, settled: make(chan struct{}), log: s.options.Logger.With("call_id", status.ID)}
	c.moves, c.attributes, c.movedOut = make(chan handover), map[string]string{}, map[room.ID]int64{}
	c.settle = sync.OnceFunc(func() { close(c.settled) })
	c.life, c.hangUp = context.WithCancel(s.options.Group.Context())
	return c
}

// start lists the call, and runs it to its end.
func (c *call) start(run func() component.CallStatus) (started bool) {
	s := c.service
	s.mu.Lock()
	s.calls[c.status.ID] = c
	s.mu.Unlock()
	started = s.options.Group.GoOwned("call", nil, func(context.Context) error {
		status := ended(component.CallFailed, "internal error")
		defer func() { c.end(status) }()
		status = run()
		return nil
	})
	if !started {
		c.end(c.stopped())
	}
	return started
}

func ended(reason, detail string) component.CallStatus {
	return component.CallStatus{State: component.CallEnded, Reason: reason, Detail: detail}
}

// stopped is the status after c.life.
func (c *call) stopped() component.CallStatus {
	if c.service.options.Group.Context().Err() != nil {
		return ended(component.CallRemoved, errStopping.Error())
	}
	return ended(component.CallLocalHangup, "")
}

func (c *call) change(edit func(*Call)) Call {
	c.mu.Lock()
	defer c.mu.Unlock()
	edit(&c.status)
	return c.status
}

func (c *call) read() Call { return c.change(func(*Call) {}) }

func (c *call) note(s component.CallStatus) Call {
	return c.change(func(c *Call) {
		c.State, c.Reason, c.SIPStatus, c.Detail = s.State, s.Reason, s.SIPStatus, strings.ToValidUTF8(s.Detail, "?")
		c.Answered = c.Answered || s.State == component.CallAnswered
		if s.State == component.CallEnded && c.Transfer != nil && c.Transfer.State == TransferPending {
			c.Transfer = &Transfer{State: TransferFailed, Detail: "the call has ended"}
		}
		if s.Reason == component.CallTransferred { // also after the transfer's timeout
			c.Transfer = &Transfer{State: TransferSucceeded}
		}
	})
}

func (c *call) end(status component.CallStatus) {
	c.hangUp()
	c.phone.Close()
	final := c.note(status)
	c.settle()
	c.service.results.WithLabelValues(final.Direction, final.Reason).Inc()
	c.log.Info("phone call has ended", "direction", final.Direction, "room_id", final.Room, "reason", final.Reason, "status", final.SIPStatus, "detail", final.Detail)
	if c.member != nil {
		c.member.SetAttributes(map[string]string{statusAttribute: "hangup"})
		c.member.Leave(disconnectReason(final))
	}
	s := c.service
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls[final.ID] = &call{status: final, hangUp: func() {}} // without its buffers and its endpoint
	if s.ended = append(s.ended, final.ID); len(s.ended) > maxEnded {
		delete(s.calls, s.ended[0])
		s.ended = s.ended[1:]
	}
}

func disconnectReason(c Call) lkpb.DisconnectReason {
	switch c.Reason {
	case component.CallLocalHangup, component.CallRemoteHangup, component.CallTransferred:
		return lkpb.DisconnectReason_CLIENT_INITIATED
	case component.CallRemoved:
		return lkpb.DisconnectReason_SERVER_SHUTDOWN
	case component.CallNoAnswer:
		return lkpb.DisconnectReason_USER_UNAVAILABLE
	case component.CallBusy, component.CallDeclined:
		return lkpb.DisconnectReason_USER_REJECTED
	}
	return lkpb.DisconnectReason_SIP_TRUNK_FAILURE
}

// describe has the attributes that LiveKit's agents read.
func (c *call) describe(given map[string]string, headers sip.Headers, status, trunkNumber string) livekit.Profile {
	p := livekit.Profile{Name: "Phone " + c.status.PhoneNumber, Attributes: map[string]string{}}
	maps.Copy(p.Attributes, given)
	maps.Copy(p.Attributes, c.attributesOf(headers))
	maps.Copy(p.Attributes, map[string]string{"sip.callID": c.status.ID, "sip.trunkID": c.status.TrunkID, statusAttribute: status})
	if number := c.status.PhoneNumber; c.hide {
		p.Name = "Phone " + number[max(0, len(number)-4):]
	} else {
		p.Attributes["sip.phoneNumber"], p.Attributes["sip.trunkPhoneNumber"] = number, trunkNumber
	}
	maps.DeleteFunc(p.Attributes, func(_, value string) bool { return value == "" })
	p.Overwritten = roomattr.Changes(p.Attributes, given) // the phone chooses its number and its headers
	return p
}

func (c *call) attributesOf(headers sip.Headers) map[string]string {
	status, hidden := c.read(), ""
	if c.hide {
		hidden = status.PhoneNumber
	}
	attributes, tooLarge := c.mapping.attributes(headers, hidden)
	if tooLarge {
		c.service.refusals.Log(slog.LevelWarn, "headers", "some headers of a call are too large to become attributes", "call_id", status.ID)
	}
	return attributes
}

func (c *call) join(ctx context.Context, o participant.Options) error {
	member, err := c.newMember(ctx, o)
	if err == nil {
		c.setMember(member, o.Room, o.Identity)
	}
	return err
}

// newMember may be called from any goroutine.
func (c *call) newMember(ctx context.Context, o participant.Options) (*participant.Participant, error) {
	o.Kind, o.Activity, o.Listens = "sip", "phone calls", true
	o.Packet = func(packet *lkpb.DataPacket) {
		if current := c.read().Room; current == "" || current == o.Room { // during a move, it has two members
			c.receive(packet)
		}
	}
	return c.service.options.Participants.Join(ctx, o)
}

func (c *call) setMember(member *participant.Participant, id room.ID, identity string) {
	c.member = member
	c.change(func(s *Call) { s.Room, s.Peer, s.Identity, c.sid = id, member.Peer, identity, member.SID })
}

// lostIdentity reports whether the room has ended a recent join for another one. Two nodes can give one
// identity to two calls at the same time, and the room then keeps only one of them.
func (c *call) lostIdentity(joined time.Time) bool {
	return time.Since(joined) <= identityRace && errors.Is(context.Cause(c.member.Context()), room.ErrPeerConnected)
}

// withSuffix is the identity of a phone that has met others with the same one.
func withSuffix(identity string, namesakes int) string { return fmt.Sprint(identity, "_", namesakes+1) }

// receive presses the keys that a participant sends.
func (c *call) receive(packet *lkpb.DataPacket) {
	key := packet.GetSipDtmf()
	if key == nil {
		return
	}
	digits := key.Digit
	if digits == "" && int(key.Code) < len(sip.Digits) {
		digits = sip.Digits[key.Code:][:1]
	}
	if err := c.press(digits); err != nil {
		c.service.refusals.Log(slog.LevelWarn, "digits", "a participant's digits are not sent to the phone", "call_id", c.read().ID, "reason", err)
	}
}

func (c *call) press(digits string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.phone == nil || c.status.State == component.CallEnded {
		return component.ErrNoCallAudio
	}
	return c.phone.Press(digits)
}

// talk follows the join, and returns the call's end. before runs first on the participant's endpoint.
func (c *call) talk(before func(context.Context, *component.Seat)) component.CallStatus {
	media := c.newAudio(c.member, before)
	close(media.start)
	var pressing <-chan time.Time
	limit := after(c.ringing)
	if c.read().Answered {
		limit = after(c.duration)
	}
	for {
		select {
		case status := <-c.phone.States:
			if status.State == component.CallEnded {
				return status
			}
			if c.note(status).Answered {
				limit, pressing = after(c.duration), c.onAnswer()
			} else {
				c.setStatus("ringing")
			}
		case <-pressing:
			if !c.phone.Pressing() {
				pressing = nil
				c.setStatus("active")
			}
		case key := <-c.phone.Keys:
			c.change(func(s *Call) { s.Digits = s.Digits[max(0, len(s.Digits)+1-component.MaxDTMF):] + string(key) })
			digit := &lkpb.SipDTMF{Code: uint32(strings.IndexByte(sip.Digits, key)), Digit: string(key)}
			c.member.Send(&lkpb.DataPacket{Value: &lkpb.DataPacket_SipDtmf{SipDtmf: digit}})
		case <-limit:
			if c.read().Answered {
				return ended(component.CallLocalHangup, "the call has reached its time limit")
			}
			return ended(component.CallNoAnswer, "not answered within "+c.ringing.String())
		case h := <-c.moves:
			media = c.handOver(h, media)
		case err := <-media.ended:
			if c.lostIdentity(c.movedAt) {
				if media, err = c.rejoin(); err == nil {
					continue
				}
			}
			if c.member.Context().Err() != nil {
				return ended(component.CallRemoved, err.Error())
			}
			if errors.Is(err, errStopping) {
				return c.stopped()
			}
			return ended(component.CallFailed, cmp.Or(err, context.Canceled).Error())
		case <-c.life.Done():
			return c.stopped()
		}
	}
}

// onAnswer returns the ticks at which to check whether the first digits are sent, or nil.
func (c *call) onAnswer() <-chan time.Time {
	defer c.settle()
	if headers := c.phone.Answered(); headers != nil {
		c.setAttributes(c.attributesOf(headers))
	}
	if c.dtmf != "" {
		err := c.phone.Press(c.dtmf)
		if err == nil {
			c.setStatus("automation")
			return time.Tick(pollPeriod)
		}
		c.log.Warn("the digits of a call are not sent", "reason", err)
	}
	c.setStatus("active")
	return nil
}

func (c *call) setStatus(status string) {
	c.setAttributes(map[string]string{statusAttribute: status})
}

func (c *call) setAttributes(attributes map[string]string) {
	maps.Copy(c.attributes, attributes)
	c.member.SetAttributes(attributes)
}

func after(d time.Duration) <-chan time.Time {
	if d <= 0 {
		return nil
	}
	return time.After(d)
}
