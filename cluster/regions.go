package cluster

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
func (r *Router) siteOf(name string) placement.Node {
	site := placement.Node{Name: name, Region: r.members.Get(name).Info.Region, RTT: r.members.RTT(name)}
	if site.Region == "" && placement.Near(site.RTT, 0) {
		site.Region = r.local.Region
	}
	return site
}

// splitByDistance returns the members that get the room unless all of them are full, and the rest.
// here reports whether this node belongs to the first group.
func (r *Router) splitByDistance(all []members.Node, regions []string) (nearest, rest []members.Node, here bool) {
	nodes := make([]placement.Node, 0, len(all)+1)
	for _, m := range all {
		nodes = append(nodes, r.siteOf(m.Node))
	}
	ranking := r.balancer.RankSites(append(nodes, placement.Node{Name: r.self, Region: r.local.Region}), regions)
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
func (p *creation) explainOtherRegion(owner string) {
	wanted := cmp.Or(p.regions...)
	if wanted == "" || p.siteOf(owner).Region == wanted {
		return
	}
	names := p.members.Names(func(x *members.Node) bool { return x.Info.Region == wanted })
	if p.local.Region == wanted {
		names = append(names, p.self)
	}
	for _, name := range names {
		if why := p.obstacle(name); why != "" {
			p.trouble.Log(slog.LevelInfo, name+why, "room placed outside its region", "region", wanted, "owner", owner, "node", name, "reason", why)
		}
	}
}

// obstacle is empty for a node that could have taken the room.
func (p *creation) obstacle(name string) string {
	i := slices.IndexFunc(p.loads, func(l Load) bool { return l.Node == name })
	switch own := name == p.self; {
	case p.cordons.Has(name):
		return "cordoned"
	case !own && !p.members.Get(name).Responds(time.Now()):
		return "does not respond"
	case own && p.local.Refuses(), !own && i < 0:
		return "full, draining or unable to host the room"
	case own && p.local.Resources().Busy(), !own && p.loads[i].Resources.Busy():
		return "short of CPU"
	}
	return ""
}
