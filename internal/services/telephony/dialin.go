package telephony

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/sip"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/services/participant"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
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
	// jobLimit is how long the phone rings for any other agent, and voiceLimit how long after that agent has joined.
	jobLimit   = 15 * time.Second
	voiceLimit = 2 * time.Second
	jobPoll    = 250 * time.Millisecond
	// pinPause without a key makes Fjord check a PIN that lacks its #.
	pinPause = 4 * time.Second
	// entryTime is how long the tone on entry lasts.
	entryTime = 300 * time.Millisecond
	// identityRace is how long after a join the nodes may find that another call has the same identity.
	identityRace = 10 * time.Second
	// toneTime is how long the tone of a refusal lasts before the call ends.
	toneTime = 1200 * time.Millisecond
	// maxRoomSuffix is the length of what follows a rule's prefix, at most.
	maxRoomSuffix = 1 + 64 + 1 + 12
)

var errCrowded = errors.New("too many calls wait for a PIN or a host")

// Fjord has no recorded speech, so its prompts are tones.
func askTone() sip.Prompt     { return append(sip.Prompt{0, 0, 0, 660, 0, 880}, make(sip.Prompt, 44)...) }
func wrongTone() sip.Prompt   { return append(sip.Prompt{330, 330, 330, 330, 330, 0}, askTone()...) }
func waitingTone() sip.Prompt { return append(sip.Prompt{440, 440}, make(sip.Prompt, 38)...) }
func entryTone() sip.Prompt   { return append(sip.Prompt{880, 1320}, make(sip.Prompt, 600)...) }
func refusalTone() sip.Prompt { return sip.Prompt{480, 480, 0} }

// caller is an incoming call until it is in its room.
type caller struct {
	*call
	trunk  Trunk
	invite *sip.Invite
	// namesakes counts the other calls from its number that it has met in the room.
	namesakes int
	waits     bool   // for a PIN or a host
	entered   func() // ends its count among those that are not in a room yet
}

func hasPIN(rules []Rule) bool {
	return slices.ContainsFunc(rules, func(r Rule) bool { return r.PIN != "" })
}

func (s *Service) accept(trunk Trunk, i *sip.Invite) (status int, cause string) {
	if err := i.Check(trunk.MediaEncryption); err != nil {
		return statusUnacceptable, err.Error()
	}
	c, rules := &caller{trunk: trunk, invite: i}, s.rulesOf(trunk, i)
	if len(rules) > 0 && !hasPIN(rules) {
		rules = rules[:1]
	}
	switch {
	case len(rules) == 0:
		return statusNotFound, "no rule matches it"
	case !s.takesCallsOf(rules):
		return statusUnavailable, "the node is draining"
	}
	c.entered = s.options.Participants.Expect("callers who are joining a room", math.MaxInt)
	if hasPIN(rules) && !s.wait(c) {
		c.entered()
		return statusUnavailable, errCrowded.Error()
	}
	phone, err := i.Accept(trunk.inbound())
	if err != nil {
		c.entered()
		return statusUnavailable, err.Error()
	}
	c.call = s.newCall(Call{Direction: Inbound, TrunkID: trunk.ID, PhoneNumber: cmp.Or(i.From, "anonymous"), State: component.CallRinging})
	c.log, c.mapping = c.log.With("sip_call_id", i.CallID()), trunk.HeaderMapping
	c.phone, c.ringing, c.duration = phone, agentLimit, seconds(float64(trunk.MaxCallSeconds))
	if !c.start(func() component.CallStatus { return c.run(rules) }) {
		c.entered()
	}
	return 0, ""
}

// wait counts a caller who waits for a PIN or a host. Such callers may take half of the lines, so that
// they cannot keep the node from other calls.
func (s *Service) wait(c *caller) (allowed bool) {
	if c.waits {
		return true
	}
	entered := s.options.Participants.Expect("callers who wait for a PIN or a host", max(1, s.options.Agent.Lines()/2))
	if entered == nil {
		return false
	}
	c.entered()
	c.waits, c.entered = true, entered
	return true
}

func (c *caller) run(rules []Rule) component.CallStatus {
	defer func() { c.entered() }()
	rule, end := c.enter(rules)
	for end == nil {
		c.entered()
		c.waits = false
		joined := time.Now()
		status := c.talk(func(ctx context.Context, s *component.Seat) { c.answer(ctx, s, rule) })
		moved := !c.movedAt.IsZero() // its rule names a room that it has left
		if status.Reason != component.CallRemoved || moved || !c.lostIdentity(joined) {
			return status
		}
		c.member.Leave(lkpb.DisconnectReason_DUPLICATE_IDENTITY)
		c.namesakes++
		end = c.joinRoom(rule)
	}
	return *end
}

// answer precedes the room's audio. A caller who has waited hears a tone, because a quiet room sounds like a dead line.
func (c *caller) answer(ctx context.Context, s *component.Seat, rule Rule) {
	status := c.read()
	if status.Answered {
		c.phone.Play(entryTone())
		select {
		case <-ctx.Done():
		case <-time.After(entryTime):
		}
	}
	switch {
	case rule.RoomPrefix != nil && rule.RoomConfig != nil:
		c.phone.Ring()
		awaitAudio(ctx, s, 2*agentLimit) // the call ends before that
	case !status.Answered && c.service.options.AwaitsAgent(ctx, status.Room):
		c.phone.Ring()
		c.awaitAgent(ctx, s, status.Room)
	}
	if ctx.Err() == nil {
		c.phone.Answer()
	}
}

// awaitAgent also returns if the agent does not come or only listens, because the room may be a meeting.
func (c *caller) awaitAgent(ctx context.Context, s *component.Seat, id room.ID) {
	ctx, cancel := context.WithTimeout(ctx, jobLimit)
	defer cancel()
	for ctx.Err() == nil && c.service.options.AwaitsAgent(ctx, id) {
		if awaitAudio(ctx, s, jobPoll) {
			return
		}
	}
	awaitAudio(ctx, s, voiceLimit)
}

// awaitAudio reports whether the room has an audio track within a limit.
func awaitAudio(ctx context.Context, s *component.Seat, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for ctx.Err() == nil {
		tracks, changed := s.Tracks()
		if slices.ContainsFunc(tracks, func(t *sfu.Track) bool { return t.Kind() == sfu.Audio }) {
			return true
		}
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
	return false
}

// enter takes the caller into a room, or else returns the call's end.
func (c *caller) enter(rules []Rule) (rule Rule, end *component.CallStatus) {
	if rule = rules[0]; hasPIN(rules) {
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
			o.Identity = withSuffix(identity, c.namesakes)
		}
		if c.read().Answered {
			o.Profile.Attributes[statusAttribute] = "active"
		}
		switch err = c.join(c.life, o); {
		case err == nil:
			return nil
		case errors.Is(err, room.ErrPeerConnected): // the phones of an office may share a number
			c.namesakes, err = c.namesakes+1, nil
		case errors.Is(err, admit.ErrWaiting) && !c.service.wait(c):
			err = errCrowded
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

	called := c.invite.To[0]
	if c.trunk.Register && sameNumber(called, c.trunk.Username) {
		called = cmp.Or(c.invite.To[1], called)
	}
	c.hide = rule.HidePhoneNumber
	name, rooms := rule.Room, c.service.options.Rooms
	if rule.RoomPrefix != nil {
		name = strings.Join([]string{*rule.RoomPrefix, label, rand.Text()[:12]}, "_")
	}

	o = participant.Options{Room: rooms.ID(name), Identity: c.identity(rooms.ID(name), label), Profile: c.describe(rule.Attributes, c.invite.Headers(), "ringing", called)}
	o.Profile.Metadata, o.Profile.Attributes["sip.ruleID"] = rule.Metadata, rule.ID
	if rule.CreateRoom || rule.RoomPrefix != nil {
		err = rooms.Ensure(c.life, name, rule.RoomConfig)
	}
	return o, err
}

// identity has a suffix for this call if the caller must not count as returning. The room remembers identities
// for its lock, its waiting room, permissions, mutes and removals.
//
// The number of a call through an open trunk proves nothing. It has no suffix only where that gains the caller
// nothing, because LiveKit's applications expect sip_ and the number.
func (c *caller) identity(id room.ID, label string) string {
	identity := "sip_" + label
	if c.invite.Withheld || c.trunk.isOpen() && c.service.options.Rooms.MayRecognize(c.life, id, identity) {
		return identity + "_" + strings.TrimPrefix(c.status.ID, "SCL_")
	}
	return identity
}

// askPIN answers, and reads keys up to # or a pause. An empty PIN chooses a rule without one, and * starts over.
// A pause gives no tone, so the digits after it may be either the rest of the PIN or a new try.
func (c *caller) askPIN() (rule Rule, end *component.CallStatus) {
	c.phone.Answer()
	limit, pin, sincePause, unchecked := time.Now().Add(pinLimit), "", "", false
	for attempts := 0; attempts < maxAttempts; {
		wait := time.Until(limit)
		if unchecked {
			wait = min(wait, pinPause)
		}
		key, end := c.next(time.After(wait), askTone())
		switch {
		case end != nil:
			return rule, end
		case key == 0 && !time.Now().Before(limit):
			return rule, c.refuse(statusForbidden, "no PIN within "+pinLimit.String())
		case key == 0: // the digits stay, because the caller may only be looking up the rest
			rule, checked := c.tryPIN(pin)
			incomplete := c.beginsPIN(pin)
			if rule.ID == "" && sincePause != pin {
				rule, checked = c.tryPIN(sincePause)
				incomplete = incomplete || c.beginsPIN(sincePause)
			}
			if rule.ID != "" && !incomplete {
				return rule, nil
			}
			unchecked = !checked
		case key == '*':
			pin, unchecked = "", false
		case key != '#':
			c.phone.Play(sip.Prompt{0})
			if !unchecked {
				sincePause = ""
			}
			pin, sincePause, unchecked = withDigit(pin, key), withDigit(sincePause, key), true
		default:
			rule, end = c.checkPIN(pin)
			if rule.ID == "" && end == nil && unchecked && sincePause != pin {
				rule, end = c.checkPIN(sincePause)
			}
			if rule.ID != "" || end != nil {
				return rule, end
			}
			c.phone.Play(wrongTone())
			pin, unchecked = "", false
			attempts++
		}
	}
	return rule, c.refuse(statusForbidden, fmt.Sprintf("%d wrong PINs", maxAttempts))
}

// withDigit keeps one digit more than a PIN can have, so that a longer entry matches none.
func withDigit(pin string, key byte) string { return fmt.Sprintf("%.*s", maxPIN+1, pin+string(key)) }

// tryPIN checks no PIN, not even a right one, while the trunk is at its limit of wrong ones. A limit for each
// caller would not do, because callers choose their own numbers.
func (c *caller) tryPIN(pin string) (rule Rule, checked bool) {
	checked = c.service.failures.attempt(c.trunk.ID, func() (failed bool) {
		rules := c.service.rulesOf(c.trunk, c.invite)
		if at := slices.IndexFunc(rules, func(r Rule) bool { return r.PIN == pin }); at >= 0 {
			rule = rules[at]
		}
		return rule.ID == ""
	})
	return rule, checked
}

// beginsPIN reports whether a longer PIN begins with the digits. A pause then chooses no rule, because the
// caller may be on the way to that other room.
func (c *caller) beginsPIN(digits string) bool {
	return slices.ContainsFunc(c.service.rulesOf(c.trunk, c.invite), func(r Rule) bool { return r.PIN != digits && strings.HasPrefix(r.PIN, digits) })
}

// checkPIN waits until tryPIN has checked it.
func (c *caller) checkPIN(pin string) (_ Rule, end *component.CallStatus) {
	for limit := time.Now().Add(pinLimit); end == nil; end = c.pause(failurePeriod / 4) {
		if rule, checked := c.tryPIN(pin); checked {
			return rule, nil
		}
		if time.Now().After(limit) {
			return Rule{}, c.refuse(statusUnavailable, "its trunk has had too many wrong PINs")
		}
	}
	return Rule{}, end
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
