package room

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/actor"
	"github.com/fjord-media/fjord/internal/admit"
	"github.com/fjord-media/fjord/sfu"
)

// HostAction is the Action of the server's own host tools, such as the lock and the waiting room.
type HostAction struct {
	Command admit.Command

	self *actor.Self // set by the room
}

// Plan says what a room must do for the action, at a time in Unix microseconds. ErrPeerNotFound.
func (a HostAction) Plan(r Room, now int64) (admit.Plan, error) {
	peers := make([]admit.Attendee, len(r.Peers))
	for i, p := range r.Peers {
		peers[i] = admit.Attendee{ID: p.ID, Identity: p.Identity.Subject, Hidden: p.Identity.Hidden, Agent: p.Identity.Agent, Waiting: p.Waiting}
	}
	plan, found := r.Meeting.Plan(a.Command, peers, now)
	if !found {
		return admit.Plan{}, ErrPeerNotFound
	}
	return plan, nil
}

func (a HostAction) apply(r *roomActor) error {
	plan, err := a.Plan(r.state.snapshot().room(), time.Now().UnixMicro())
	if err != nil {
		return err
	}
	r.changeMeeting(plan.Change)
	for _, id := range plan.Peers {
		i := r.state.find(id)
		r.state.members[i].changeRules(func(rules *sfu.Rules) { rules.Muted = MuteTrack{Track: plan.Mark, Muted: plan.Set}.Update(rules.Muted) })
		r.state.edit(i).Waiting = r.state.members[i].marked(admit.MarkWaiting)
		r.unsaved.peer(r.state.members[i])
	}
	r.publish()
	switch {
	case plan.Remove != "":
		r.dropPeer(a.self, r.state.member(plan.Remove), true, "")
	case plan.LowerHand != "":
		r.state.member(plan.LowerHand).changeRules(func(rules *sfu.Rules) { rules.HandLowered++ })
	case plan.Promote != "":
		i := r.state.find(plan.Promote)
		identity := r.state.peers[i].Identity
		identity.Hidden = false
		r.setIdentity(i, identity)
		return SetPermissions{Peer: plan.Promote, Permissions: Publishing(true)}.apply(r)
	}
	return nil
}

func (r *roomActor) changeMeeting(change admit.Meeting) {
	if change.IsZero() {
		return
	}
	r.state.meeting, _ = r.state.meeting.Merge(change, time.Now().UnixMicro())
	r.unsaved.meeting = true
	r.publish()
}

func (s *state) participants() (count int) {
	for _, p := range s.peers {
		if !p.Identity.Hidden {
			count++
		}
	}
	return count
}

func (m *member) marked(mark string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Contains(m.rules.Muted, mark)
}

// Arrival describes the request for a new peer to the room's meeting.
func (c PeerConfig) Arrival(peer string) admit.Arrival {
	a := admit.Arrival{Entry: c.Entry, Step: c.Step, Peer: peer, Identity: c.Identity.Subject, ByBackend: !c.IsAdmission(), Hidden: c.Identity.Hidden}
	name, _ := c.Identity.Attributes.Map()["name"].(string)
	a.Name = fmt.Sprintf("%.60s", cmp.Or(name, a.Name))
	a.Exempt = a.Exempt || c.Identity.Agent
	return a
}

// ReadExempt adds the field exempt of a request, which may be nil. Its error is an *InputError.
func (c *PeerConfig) ReadExempt(given any) error {
	exempt, ok := ReadBoolean(given)
	if given != nil && !ok {
		return invalid("exempt", "true or false", given)
	}
	c.Entry.Exempt = given != nil && exempt
	return nil
}
