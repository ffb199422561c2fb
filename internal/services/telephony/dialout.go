package telephony

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/sip"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/services/participant"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// DefaultRinging is how long a call or a transfer may ring unless its request says otherwise, and
// MaxRinging the most that a request may wait.
const (
	DefaultRinging = 30 * time.Second
	MaxRinging     = 80 * time.Second
)

// Dialing is a request to call a phone. Its JSON is that of REST.
type Dialing struct {
	TrunkID     string `json:"trunkId"`
	Trunk       *Trunk `json:"-"` // instead of a stored one
	PhoneNumber string `json:"phoneNumber"`
	CallerID    string `json:"callerId"`
	Room        string `json:"roomId"`
	CreateRoom  bool   `json:"createRoom"`
	// SeesProjects lets Room be the id of a project's room, which must exist. Otherwise such a text is only a name.
	SeesProjects bool `json:"-"`

	Identity        string            `json:"identity"`
	Name            string            `json:"name"`
	Metadata        string            `json:"metadata"`
	Attributes      map[string]string `json:"attributes"`
	HidePhoneNumber bool              `json:"hidePhoneNumber"`

	Headers         map[string]string `json:"headers"`
	MediaEncryption sip.Encryption    `json:"-"` // counts if it is stricter than the trunk's
	IncludeHeaders  string            `json:"-"` // instead of the trunk's
	Digits          string            `json:"digits"`
	RingingSeconds  float64           `json:"ringingSeconds"`
	MaxCallSeconds  float64           `json:"maxCallSeconds"`
}

// seconds bounds its argument, so that the duration cannot overflow.
func seconds(n float64) time.Duration {
	return time.Duration(min(max(n, 0), 1e9) * float64(time.Second))
}

// Dialed is a call of this node.
type Dialed struct {
	Call
	SID  string // of its participant
	call *call
}

// Await returns the call once it is answered or has ended, or as it is when ctx is done.
func (d Dialed) Await(ctx context.Context) Call {
	select {
	case <-d.call.settled:
	case <-ctx.Done():
	}
	return d.call.read()
}

func (s *Service) trunkFor(ctx context.Context, d Dialing) (Trunk, error) {
	switch {
	case d.Trunk != nil:
		return *d.Trunk, nil
	case d.TrunkID == "":
		return Trunk{}, invalid("a call needs a trunk")
	}
	return s.Trunk(ctx, d.TrunkID, Outbound)
}

func (s *Service) outgoing(trunk Trunk, d Dialing) (o sip.Outgoing, err error) {
	if d.CallerID == "" && len(trunk.Numbers) > 0 {
		d.CallerID = trunk.Numbers[rand.N(len(trunk.Numbers))]
	}
	if !isEncryption(d.MediaEncryption) {
		return o, invalid("mediaEncryption must be allow or require")
	}
	if d.MediaEncryption == sip.RequireEncryption || trunk.MediaEncryption == sip.Plain {
		trunk.MediaEncryption = d.MediaEncryption
	}
	o = trunk.outgoing()
	o.Headers = map[string]string{}
	maps.Copy(o.Headers, trunk.Headers)
	maps.Copy(o.Headers, d.Headers)
	o.From, _ = sip.User(d.CallerID)
	o.To, _ = sip.User(d.PhoneNumber)
	if err = cmp.Or(o.Check(), s.options.Rooms.Check(d.Room, nil)); err == nil && d.Digits != "" {
		err = sip.CheckDigits(d.Digits)
	}
	if err != nil {
		return o, invalid("%v", err)
	}
	if d.CallerID == "" && trunk.Register { // the registrar chooses it
		return o, checkNumbers([]string{d.PhoneNumber})
	}
	return o, checkNumbers([]string{d.PhoneNumber, d.CallerID})
}

// Dial returns when the phone is a participant and its call has begun.
func (s *Service) Dial(ctx context.Context, d Dialing) (Dialed, error) {
	trunk, err := s.trunkFor(ctx, d)
	if err != nil {
		return Dialed{}, err
	}
	o, err := s.outgoing(trunk, d)
	if err == nil && !s.takesCalls(d.Room) {
		err = room.ErrDraining
	}
	id := s.options.Rooms.ID(d.Room)
	if d.SeesProjects && project.Of(d.Room) != "" {
		id = room.Resolve(d.Room)
	} else if err == nil && d.CreateRoom {
		err = s.options.Rooms.Ensure(ctx, d.Room, nil)
	}
	if err != nil {
		return Dialed{}, err
	}
	c := s.newCall(Call{Direction: Outbound, TrunkID: d.TrunkID, PhoneNumber: o.To, State: component.CallDialing})
	c.dtmf, c.ringing, c.duration = d.Digits, cmp.Or(seconds(d.RingingSeconds), DefaultRinging), seconds(d.MaxCallSeconds)
	c.hide, c.mapping = d.HidePhoneNumber, trunk.HeaderMapping
	c.mapping.IncludeHeaders = cmp.Or(d.IncludeHeaders, trunk.IncludeHeaders)
	profile, identity := c.describe(d.Attributes, nil, "dialing", o.From), "sip-"+o.To
	if profile.Name, profile.Metadata = cmp.Or(d.Name, profile.Name), d.Metadata; d.HidePhoneNumber {
		identity = "sip-" + c.status.ID
	}
	if err := c.join(ctx, participant.Options{Room: id, Identity: cmp.Or(d.Identity, identity), Profile: profile, Replaces: true, Exempt: true}); err != nil {
		c.hangUp()
		return Dialed{}, err
	}
	phone, err := s.options.Agent.Dial(o)
	if err != nil {
		c.hangUp()
		c.member.Leave(lkpb.DisconnectReason_SIP_TRUNK_FAILURE)
		return Dialed{}, err
	}
	c.log = c.log.With("sip_call_id", phone.CallID())
	c.setAttributes(c.attributesOf(sip.Headers{"call-id": phone.CallID()}))
	dialed := Dialed{c.change(func(*Call) { c.phone = phone }), c.member.SID, c}
	c.start(func() component.CallStatus { return c.talk(atOnce) })
	return dialed, nil
}
