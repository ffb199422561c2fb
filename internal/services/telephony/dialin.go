package telephony

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/sip"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/services/participant"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/room"
	"github.com/fjord-media/fjord/sfu"
)

const (
	maxAttempts = 3
	pinLimit    = time.Minute
	// waitingLimit is how long a caller may be in a waiting room, and agentLimit how long the phone
	// rings until a new room has audio.
	waitingLimit = 10 * time.Minute
	waitingRetry = time.Second
	agentLimit   = time.Minute
	// identityRace is how long after a join the nodes may find that another call has the same identity.
	identityRace = 10 * time.Second
	// toneTime is how long the tone of a refusal lasts before the call ends.
	toneTime = 1200 * time.Millisecond
	// maxRoomSuffix is the length of what follows a rule's prefix, at most.
	maxRoomSuffix = 1 + 64 + 1 + 12
)

// Fjord has no recorded speech, so its prompts are tones.
func askTone() sip.Prompt     { return append(sip.Prompt{0, 0, 0, 660, 0, 880}, make(sip.Prompt, 44)...) }
func wrongTone() sip.Prompt   { return append(sip.Prompt{330, 330, 330, 330, 330, 0}, askTone()...) }
func waitingTone() sip.Prompt { return append(sip.Prompt{440, 440}, make(sip.Prompt, 38)...) }
func refusalTone() sip.Prompt { return sip.Prompt{480, 480, 0} }

// caller is an incoming call until it is in its room.
type caller struct {
	*call
	trunk  Trunk
	invite *sip.Invite
	// namesakes counts the other calls from its number that it has met in the room.
	namesakes int
	entered   func() // ends its count among those that are not in a room yet
}

// accept lets calls without a room take half of the lines, so that they cannot keep the node from dialing.
func (s *Service) accept(trunk Trunk, i *sip.Invite) (status int, cause string) {
	rules := s.rulesOf(trunk.ID, i)
	switch {
	case len(rules) == 0:
		return statusNotFound, "no rule matches it"
	case s.options.Draining():
		return statusUnavailable, "the node is draining"
	}
	entered := s.options.Participants.Expect("callers who wait for a PIN or a host", max(1, s.options.Agent.Lines()/2))
	if entered == nil {
		return statusUnavailable, "too many calls wait for a PIN or a host"
	}
	phone, err := i.Accept(trunk.inbound())
	if err != nil {
		entered()
		return statusUnavailable, err.Error()
	}
	c := &caller{call: s.newCall(Call{Direction: Inbound, TrunkID: trunk.ID, PhoneNumber: cmp.Or(i.From, "anonymous"), State: component.CallRinging}), trunk: trunk, invite: i, entered: entered}
	c.phone, c.ringing, c.duration = phone, agentLimit, seconds(float64(trunk.MaxCallSeconds))
	if !c.start(func() component.CallStatus { return c.run(rules) }) {
		entered()
	}
	return 0, ""
}

func (c *caller) run(rules []Rule) component.CallStatus {
	rule, end := c.enter(rules)
	for end == nil {
		joined := time.Now()
		status := c.talk(func(ctx context.Context, s *component.Seat) {
			if rule.RoomPrefix != nil && rule.RoomConfig != nil {
				c.phone.Ring()
				awaitAudio(ctx, s)
			}
			if ctx.Err() == nil {
				c.phone.Answer()
			}
		})
		// Two nodes can give one identity to two calls at the same time. The room then keeps only one of them.
		if status.Reason != component.CallRemoved || !errors.Is(context.Cause(c.member.Context()), room.ErrPeerConnected) || time.Since(joined) > identityRace {
			return status
		}
		c.member.Leave(lkpb.DisconnectReason_DUPLICATE_IDENTITY)
		c.namesakes++
		end = c.joinRoom(rule)
	}
	return *end
}

// awaitAudio lets the phone ring until the room's agent can speak.
func awaitAudio(ctx context.Context, s *component.Seat) {
	for ctx.Err() == nil {
		tracks, changed := s.Tracks()
		if slices.ContainsFunc(tracks, func(t *sfu.Track) bool { return t.Kind() == sfu.Audio }) {
			return
		}
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
}

// enter takes the caller into a room, or else returns the call's end.
func (c *caller) enter(rules []Rule) (rule Rule, end *component.CallStatus) {
	defer c.entered()
	if rule = rules[0]; slices.ContainsFunc(rules, func(r Rule) bool { return r.PIN != "" }) {
		if rule, end = c.askPIN(); end != nil {
			return rule, end
		}
	}
	return rule, c.joinRoom(rule)
}

// joinRoom returns nil when the caller is a participant.
func (c *caller) joinRoom(rule Rule) (end *component.CallStatus) {
	o, err := c.prepare(rule)
	identity, limit, waits := o.Identity, time.Now().Add(waitingLimit), false
	for err == nil {
		if c.namesakes > 0 {
			o.Identity = fmt.Sprint(identity, "_", c.namesakes+1)
		}
		if c.read().Answered {
			o.Profile.Attributes[statusAttribute] = "active"
		}
		switch err = c.join(c.life, o); {
		case err == nil:
			return nil
		case errors.Is(err, room.ErrPeerConnected): // the phones of an office may share a number
			c.namesakes, err = c.namesakes+1, nil
		case errors.Is(err, admit.ErrWaiting) && time.Now().Before(limit):
			if !waits {
				c.phone.Answer()
				c.phone.Play(waitingTone())
			}
			if waits, err, end = true, nil, c.pause(waitingRetry); end != nil {
				return end
			}
		}
	}
	status := statusUnavailable // another node may take the call
	if errors.Is(err, room.ErrNotFound) {
		status = statusNotFound
	} else if errors.Is(err, admit.ErrLocked) || errors.Is(err, admit.ErrDenied) || errors.Is(err, room.ErrPeerLimit) {
		status = statusBusy
	}
	return c.refuse(status, err.Error())
}

// prepare creates the room if the rule says so, and describes the participant.
func (c *caller) prepare(rule Rule) (o participant.Options, err error) {
	label := c.status.PhoneNumber
	if rule.HidePhoneNumber {
		label = fmt.Sprintf("%.8x", sha256.Sum256([]byte(rule.Salt+label)))
	}
	identity := "sip_" + label
	if c.invite.Withheld { // the room remembers identities for its lock, its waiting room, mutes and removals
		identity += "_" + strings.TrimPrefix(c.status.ID, "SCL_")
	}
	name, rooms := rule.Room, c.service.options.Rooms
	if rule.RoomPrefix != nil {
		name = strings.Join([]string{*rule.RoomPrefix, label, rand.Text()[:12]}, "_")
	}
	o = participant.Options{Room: rooms.ID(name), Identity: identity, Profile: c.describe(rule.Attributes, "ringing", c.invite.To[0], rule.HidePhoneNumber)}
	o.Profile.Metadata, o.Profile.Attributes["sip.ruleID"] = rule.Metadata, rule.ID
	if rule.CreateRoom || rule.RoomPrefix != nil {
		err = rooms.Ensure(c.life, name, rule.RoomConfig)
	}
	return o, err
}

// askPIN answers, and reads keys up to #. An empty PIN chooses a rule without one, and * starts over.
func (c *caller) askPIN() (rule Rule, end *component.CallStatus) {
	c.phone.Answer()
	limit, pin := time.After(pinLimit), ""
	for attempts := 0; attempts < maxAttempts; {
		key, end := c.next(limit, askTone())
		switch {
		case end != nil:
			return rule, end
		case key == 0:
			return rule, c.refuse(statusForbidden, "no PIN within "+pinLimit.String())
		case key == '*':
			pin = ""
		case key != '#':
			c.phone.Play(sip.Prompt{0})
			pin = fmt.Sprintf("%.*s", maxPIN+1, pin+string(key))
		default:
			if rule, end = c.checkPIN(pin); rule.ID != "" || end != nil {
				return rule, end
			}
			c.phone.Play(wrongTone())
			pin = ""
			attempts++
		}
	}
	return rule, c.refuse(statusForbidden, fmt.Sprintf("%d wrong PINs", maxAttempts))
}

// checkPIN waits while the trunk is at its limit of wrong PINs, also with a right one. A limit for each
// caller would not do, because callers choose their own numbers.
func (c *caller) checkPIN(pin string) (rule Rule, end *component.CallStatus) {
	check := func() (failed bool) {
		rules := c.service.rulesOf(c.trunk.ID, c.invite)
		if at := slices.IndexFunc(rules, func(r Rule) bool { return r.PIN == pin }); at >= 0 {
			rule = rules[at]
		}
		return rule.ID == ""
	}
	for limit := time.Now().Add(pinLimit); end == nil && !c.service.failures.attempt(c.trunk.ID, check); end = c.pause(failurePeriod / 4) {
		if time.Now().After(limit) {
			return rule, c.refuse(statusUnavailable, "its trunk has had too many wrong PINs")
		}
	}
	return rule, end
}

// next waits for a key, for the limit, which gives 0, or for the call's end. It plays a prompt from the answer on.
func (c *caller) next(limit <-chan time.Time, prompt sip.Prompt) (key byte, end *component.CallStatus) {
	for {
		select {
		case key = <-c.phone.Keys:
			return key, nil
		case <-limit:
			return 0, nil
		case <-c.life.Done():
			return 0, new(c.stopped())
		case status := <-c.phone.States:
			if status.State == component.CallEnded {
				return 0, &status
			}
			if c.note(status).Answered && prompt != nil {
				c.phone.Play(prompt)
			}
		}
	}
}

// pause ignores keys.
func (c *caller) pause(d time.Duration) *component.CallStatus {
	for limit := time.After(d); ; {
		if key, end := c.next(limit, nil); key == 0 {
			return end
		}
	}
}

// refuse ends the call with a status, or after its answer with a tone.
func (c *caller) refuse(status int, cause string) *component.CallStatus {
	end := ended(component.CallRejected, cause)
	if c.read().Answered {
		c.phone.Play(refusalTone())
		c.pause(toneTime)
	} else {
		end.SIPStatus = status
	}
	c.phone.Refuse(status)
	return &end
}
