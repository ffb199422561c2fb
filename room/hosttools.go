package room

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/actor"
	"github.com/fjord-media/fjord/internal/admit"
	"github.com/fjord-media/fjord/sfu"
)

func (r *roomActor) applyHostAction(self *actor.Self, a HostAction) error {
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
		r.dropPeer(self, r.state.member(plan.Remove), true, "")
	case plan.LowerHand != "":
		r.state.member(plan.LowerHand).changeRules(func(rules *sfu.Rules) { rules.HandLowered++ })
	case plan.Promote != "":
		i := r.state.find(plan.Promote)
		identity := r.state.peers[i].Identity
		identity.Hidden = false
		r.setIdentity(i, identity)
		return r.applySetPermissions(SetPermissions{Peer: plan.Promote, Permissions: Publishing(true)})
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
