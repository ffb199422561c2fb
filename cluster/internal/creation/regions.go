package creation

import (
	"cmp"
	"log/slog"
	"slices"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/placement"
)

// siteOf has the region and RTT of a member. A nearby one without a region counts as in this node's.
// Otherwise Fishjam and older nodes, which report none, would get no rooms.
func (r *Creator) siteOf(name string) placement.Node {
	site := placement.Node{Name: name, Region: r.Members.Get(name).Info.Region, RTT: r.Members.RTT(name)}
	if site.Region == "" && placement.Near(site.RTT, 0) {
		site.Region = r.Local.Region
	}
	return site
}

// splitByDistance returns the members that get the room unless all of them are full, and the rest.
// here reports whether this node belongs to the first group.
func (r *Creator) splitByDistance(all []members.Node, regions []string) (nearest, rest []members.Node, here bool) {
	nodes := make([]placement.Node, 0, len(all)+1)
	for _, m := range all {
		nodes = append(nodes, r.siteOf(m.Node))
	}
	ranking := r.Balancer.RankSites(append(nodes, placement.Node{Name: r.Self, Region: r.Local.Region}), regions)
	count := ranking.Nearest()
	for place, ranked := range ranking {
		switch {
		case ranked.Index == len(all):
			here = place < count
		case place < count:
			nearest = append(nearest, all[ranked.Index])
		default:
			rest = append(rest, all[ranked.Index])
		}
	}
	return nearest, rest, here
}

// explainOtherRegion logs why each node of the wanted region did not get a room.
func (p *attempts) explainOtherRegion(owner string) {
	wanted := cmp.Or(p.regions...)
	if wanted == "" || p.siteOf(owner).Region == wanted {
		return
	}
	names := p.Members.Names(func(x *members.Node) bool { return x.Info.Region == wanted })
	if p.Local.Region == wanted {
		names = append(names, p.Self)
	}
	for _, name := range names {
		if why := p.obstacle(name); why != "" {
			p.Trouble.Log(slog.LevelInfo, name+why, "room placed outside its region", "region", wanted, "owner", owner, "node", name, "reason", why)
		}
	}
}

// obstacle is empty for a node that could have taken the room.
func (p *attempts) obstacle(name string) string {
	i := slices.IndexFunc(p.loads, func(l placement.Load) bool { return l.Node == name })
	switch own := name == p.Self; {
	case p.Cordons.Has(name):
		return "cordoned"
	case !own && !p.Members.Get(name).Responds(time.Now()):
		return "does not respond"
	case own && p.Local.Refuses(), !own && i < 0:
		return "full, draining or unable to host the room"
	case own && p.Local.Resources().Busy(), !own && p.loads[i].Resources.Busy():
		return "short of CPU"
	}
	return ""
}
