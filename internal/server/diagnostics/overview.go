package diagnostics

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/wire/overview"
	"github.com/fjord-media/fjord/node"
)

// questionOverview asks a node for its overview.Report.
const questionOverview = "overview"

// overviews is what the nodes of the cluster know, side by side.
type overviews struct{ s *Reporter }

// answer tells another node what this one knows.
func (v overviews) answer(ctx context.Context, _ []byte) ([]byte, error) {
	r := v.own(ctx, false)
	r.Clock = time.Now()
	return json.Marshal(r)
}

// Overview implements httpapi.Overviewer: Fjord nodes report all that they know, others the
// names of the nodes that they are linked with.
func (v overviews) Overview(ctx context.Context) overview.View {
	var (
		g       run.Parallel
		own     overview.Report
		answers []cluster.Answer
		names   map[string][]string
	)
	sent, connected := time.Now(), v.s.in.Cluster().Nodes()
	g.Go(func() error { own = v.own(ctx, true); return nil })
	g.Go(func() error { answers = v.s.in.Cluster().Ask(ctx, questionOverview, nil); return nil })
	g.Go(func() error { names = v.s.in.Cluster().Neighbours(ctx, connected); return nil })
	_ = g.Wait() // never fails
	reports := []overview.Report{own}
	for _, a := range answers {
		var r overview.Report
		if a.Err == nil && json.Unmarshal(a.JSON, &r) == nil && r.Node.Node == a.Node {
			reports = append(reports, r)
			delete(names, a.Node)
		}
	}
	reports[0].Problems = slices.Concat(own.Problems, clockProblems(reports[1:], sent, time.Now()))
	reports = append(reports, namesOnly(names)...)
	reports[0].Unanswered = unanswered(connected, v.s.in.Cluster().SilentNodes(), reports)

	view := overview.Merge(reports)
	view.OwnStreamsOnly = v.s.in.Config.RoomRouting == config.RoutingOff
	return view
}

// unanswered are the connected nodes without a report. Names alone do not count for a node that Ask has skipped.
func unanswered(connected, skipped []string, reports []overview.Report) []string {
	return slices.DeleteFunc(slices.Clone(connected), func(name string) bool {
		return slices.ContainsFunc(reports, func(r overview.Report) bool {
			return r.Node.Node == name && (!r.NamesOnly || !slices.Contains(skipped, name))
		})
	})
}

// namesOnly are the reports of nodes that tell whom they are linked with and no more.
func namesOnly(names map[string][]string) (reports []overview.Report) {
	for name, others := range names {
		r := overview.Report{Node: overview.Node{Node: name}, NamesOnly: true}
		for _, other := range others {
			r.Sees = append(r.Sees, overview.Sighting{Node: other, State: overview.LinkUp})
		}
		reports = append(reports, r)
	}
	return reports
}

// own is the report of this node. With ask it asks the others for their load first.
func (v overviews) own(ctx context.Context, ask bool) overview.Report {
	r := overview.Report{Node: v.self(ctx), Expected: v.s.in.Config.Dist.ExpectedNodes, Sees: []overview.Sighting{}, Secrets: v.s.sharedSecrets(), Trunks: v.s.trunks()}
	r.Settings = settingMarks(v.s.in.Config)
	r.OwnRoomsOnly = v.s.servesOwnRoomsOnly()
	nodes := v.s.in.Cluster().Report(ctx, ask)
	r.Full = reached(*r.Node.Rooms, v.s.in.Config.MaxRooms) || reached(*r.Node.ForwardedTracks, v.s.in.Config.MaxForwardedTracks)
	r.Cordons = v.s.in.Cluster().Cordoned()
	r.Paths = v.s.paths.measure(&v.s.in)
	r.Backlogs = reportedBacklogs(v.s.in.Webhooks.Backlogs())
	var (
		g     run.Parallel
		wrong map[string]error
	)
	g.Go(func() error { r.Problems = v.s.problems.look(ctx, v.s); return nil })
	if v.s.in.Node != nil {
		g.Go(func() error { wrong = v.s.reverseDials.check(ctx, nodes, v.s.in.Node.Reach); return nil })
	}
	_ = g.Wait() // never fails
	r.Problems = slices.Concat(r.Problems, visibilityProblems(v.s.in.Config.Dist, nodes), projectProblems(v.s.in.HasProjects, nodes), v.s.conflicts.problems())
	for _, n := range nodes {
		s := sighting(v.s.in.Config, n)
		if err := wrong[s.Node]; err != nil {
			s.Reason, s.Detail, s.At = node.ReasonOf(err), err.Error(), silent(err)
		}
		r.Sees = append(r.Sees, s)
	}
	return r
}

func reached(n, limit int) bool { return limit > 0 && n >= limit }

func (v overviews) drained(ctx context.Context) bool {
	rooms, _ := v.s.in.Cluster().Remaining(ctx)
	return rooms == 0
}

// self is this node.
func (v overviews) self(ctx context.Context) overview.Node {
	usage, peers := v.s.in.Cluster().Hosted().Usage(), v.s.in.Cluster().PeerCount()
	n := overview.Node{
		Node: v.s.name(), Kind: "fjord", Release: v.s.in.Version, Address: v.s.in.Config.Host, State: overview.NodeUp, Since: timeOf(v.s.in.Started),
		Rooms: &usage.Rooms, Peers: &peers, ForwardedTracks: &usage.ForwardedTracks, Instance: v.s.in.Instance,
		DrainFlags: drainFlags(v.s.name(), v.s.in.Config.Port),
	}
	switch {
	case !v.s.in.Rooms.Draining():
	case v.drained(ctx):
		n.State = overview.NodeDrained
	default:
		n.State = overview.NodeDraining
	}
	if err := v.s.in.Ready(); err != nil {
		n.Detail = "not ready: " + err.Error()
	}
	if status, _ := v.s.in.Cluster().Spanning(); status.Moving {
		_, left := v.s.in.Cluster().Remaining(ctx)
		n.Moves = &overview.Moves{Moved: status.Moved, Failed: status.MovesFailed, Left: left}
	}
	return n
}

func drainFlags(name string, port int) string {
	if name == "" {
		return fmt.Sprintf("--port=%d", port)
	}
	return fmt.Sprintf("--node=%s --port=%d", name, port)
}

// sighting is another node as this one sees it.
func sighting(cfg config.Config, n cluster.NodeReport) overview.Sighting {
	s := overview.Sighting{
		Node: n.PeerStatus.Node, State: n.State.String(), Since: timeOf(n.Since), Kind: kindOf(n), Release: n.Version, Address: n.Address,
		Missing: n.Missing, Gone: n.Delisted && n.State != cluster.Up, Left: n.Left && n.State != cluster.Up, Hidden: n.Hidden,
	}
	s.Stopped, s.Expected = s.Left && n.Stopped, n.Remembered && n.State != cluster.Up
	if n.Usage != nil {
		s.Usage = &overview.Usage{ForwardedTracks: n.Usage.ForwardedTracks, Rooms: n.Usage.Rooms}
	}
	if n.State != cluster.Up && n.Reason.Err != nil {
		s.Reason, s.Detail, s.At = n.Reason.Kind, cmp.Or(ownRefusal(cfg, n.Reason.Err), n.Reason.Err.Error()), silent(n.Reason.Err)
		s.Registered = n.Reason.Registered()
	}
	return s
}

// silent is the address that a connection could not be made to; "" when that is not what
// has failed.
func silent(err error) string {
	var dial *net.OpError
	if errors.As(err, &dial) && dial.Op == "dial" && dial.Addr != nil {
		return dial.Addr.String()
	}
	return ""
}
