package replica

import (
	"slices"

	"github.com/fjord-media/fjord/internal/admit"
	"github.com/fjord-media/fjord/room"
)

// Meeting is a room's admit.Meeting, or a change of it. Releases up to 915440e2 ignore it.
type Meeting struct {
	Life  Stamp // it ends with this life
	State admit.Meeting
}

// mergeMeeting follows the merge of the header, and returns what was new.
func (s *state) mergeMeeting(in Meeting, now int64) (fresh Meeting) {
	if s.over(s.meeting.Life) {
		s.meeting = Meeting{}
	}
	if s.over(in.Life) {
		return fresh
	}
	if in.Life.Compare(s.meeting.Life) > 0 {
		s.meeting.Life = in.Life
	}
	if s.meeting.State, fresh.State = s.meeting.State.Merge(in.State, now); !fresh.State.IsZero() {
		fresh.Life, s.encodedMeeting = s.meeting.Life, nil
	}
	return fresh
}

// storedMeeting is nil if the disk needs none.
func (s *state) storedMeeting() []byte {
	if s.saved.extent != everything || s.meeting.State.IsZero() {
		return nil
	}
	if s.encodedMeeting == nil {
		s.encodedMeeting = encode(s.meeting)
	}
	return s.encodedMeeting
}

// commitMeeting is commit with a change of the meeting, so that no node has one without the other.
func (r *Replica) commitMeeting(s *state, change admit.Meeting, peers ...Peer) {
	u := Update{Header: s.Header, Peers: peers}
	if !change.IsZero() {
		u.Meeting = Meeting{Life: s.Life.At, State: change}
	}
	r.apply(r.self, u)
}

// Marked reports whether the peer has one of the marks of package admit.
func (p *Peer) Marked(mark string) bool { return slices.Contains(p.Muted.Value, mark) }

func (r *Replica) mark(p *Peer, mark string, set bool) {
	p.Mutes.merge(Settings{Values: map[string]Register[bool]{mark: write(r, set)}}, true)
	p.summarize()
}

func (s *state) participants() (count int) {
	for _, p := range s.peers {
		if p.visible() && !p.identity().Hidden {
			count++
		}
	}
	return count
}

// withoutHostTools lists the nodes that would not enforce them.
func (r *Replica) withoutHostTools() (nodes []Node) {
	for n, m := range r.world.Heard() {
		if !m.HostTools {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// CannotMute lists the nodes that must get no media of a room, because they would ignore admit.MarkMuted.
func (r *Replica) CannotMute(id room.ID) []Node {
	if s, older := r.rooms[id], r.withoutHostTools(); s != nil && len(older) > 0 {
		for _, p := range s.peers {
			if p.visible() && p.Marked(admit.MarkMuted) {
				return older
			}
		}
	}
	return nil
}

// Host carries out a host's command. admit.ErrNoHostTools.
func (r *Replica) Host(id room.ID, a room.HostAction) error {
	s, err := r.find(id)
	if err != nil {
		return err
	}
	if a.Command.NeedsAllNodes() && len(r.withoutHostTools()) > 0 {
		return admit.ErrNoHostTools
	}
	plan, err := a.Plan(s.snapshot(), r.Stamp().Time)
	switch {
	case err != nil:
		return err
	case plan.Remove != "":
		r.commitMeeting(s, plan.Change)
		return r.RemovePeer(id, plan.Remove, "")
	case plan.LowerHand != "":
		return r.changePeer(id, plan.LowerHand, func(p *Peer) error {
			p.HandLowered = r.Stamp().Time
			return nil
		})
	}
	peers := make([]Peer, len(plan.Peers))
	for i, peer := range plan.Peers {
		peers[i] = s.peers[peer].Peer
		r.mark(&peers[i], plan.Mark, plan.Set)
		if peer == plan.Promote {
			r.promote(&peers[i])
		}
	}
	r.commitMeeting(s, plan.Change, peers...)
	return nil
}

func (r *Replica) promote(p *Peer) {
	p.Identity = write(r, p.identity())
	p.Grants.merge(grantsOf(write(r, room.Publishing(true))), false)
	p.noteRequest(r.world.Now(), room.Publishing(true), p.Identity.Value, false)
	r.mark(p, hiddenMark, false)
}

// guardMeeting deals with older nodes that have joined after a room was restricted. They pass every
// request to the owner, so they admit peers only while they own the room or cannot reach its owner.
func (r *Replica) guardMeeting(s *state) {
	if !s.visible() || !s.meeting.State.Restricted() {
		return
	}
	older := r.withoutHostTools()
	if len(older) == 0 {
		return
	}
	// An owner with components would take the room back.
	if slices.Contains(older, s.Home.Value) && r.conditions == (Conditions{}) && len(s.running().List) == 0 {
		h := s.Header
		h.Home = write(r, r.self)
		r.commit(h)
	}
	for _, p := range s.sorted() {
		added := slices.Contains(older, p.Added.Node) && s.meeting.State.RestrictedAt(p.Added.Time)
		connected := p.connected() && p.Marked(admit.MarkWaiting) && slices.Contains(older, p.Presence.Seat)
		if p.visible() && (added || connected) {
			_ = r.RemovePeer(s.ID, p.ID, "the host has not admitted you") // it exists
		}
	}
}
