package localrooms

import (
	"context"
	"slices"

	roomtype "github.com/fjord-media/fjord/internal/rooms/roomtype"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/grant"
	"github.com/fjord-media/fjord/room"
)

// A room may end at any time without a trace, so its owner passes each decision about an identity to
// Options.Decide before it responds.

// AddPeer implements room.PeerService.
func (c *Rooms) AddPeer(ctx context.Context, id room.ID, cfg room.PeerConfig) (room.Peer, error) {
	p, err := c.Local.AddPeer(ctx, id, cfg)
	if err != nil || p.Identity.Subject == "" || cfg.Step == admit.Find {
		return p, err
	}
	if s, found := c.decisions(ctx, id, p.ID); found {
		c.Decide(ctx, admit.Decided{Room: string(id), Subject: p.Identity.Subject, Summary: s, Awaited: !cfg.IsAdmission()})
	}
	return p, nil
}

// keepDecision follows an action, also one that has failed, because it may have taken effect.
func (c *Rooms) keepDecision(ctx context.Context, id room.ID, action room.Action) {
	peer := roomtype.DecidesAbout(action)
	if peer == "" {
		return
	}
	s, found := c.decisions(ctx, id, peer)
	if !found {
		return
	}
	r, _ := c.Get(ctx, id) // the end of the room or the peer revokes the tokens itself
	if i := slices.IndexFunc(r.Peers, func(p room.Peer) bool { return p.ID == peer }); i >= 0 {
		c.Decide(ctx, admit.Decided{Room: string(id), Subject: r.Peers[i].Identity.Subject, Summary: s, Awaited: true})
	}
}

func (c *Rooms) decisions(ctx context.Context, id room.ID, peer string) (s grant.Summary, found bool) {
	if c.Decide == nil {
		return s, false
	}
	times, _ := c.tokenTimes(ctx, id, peer)
	s = grant.Decisions(times.Set).Summary()
	return s, s != grant.Summary{}
}
