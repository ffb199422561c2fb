package diagnostics

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/fjord-media/fjord/cluster"
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

const (
	// questionRooms asks a node for the ids of its rooms: overview.RoomQuery and RoomList.
	questionRooms = "rooms"
	// questionProjectRooms is the same with a filter. A node that ignored the filter would list the rooms of others.
	questionProjectRooms = "project_rooms"
)

// roomPages is the rooms of all nodes, a page at a time.
type roomPages struct{ s *Reporter }

// answer tells another node of the rooms here.
func (v roomPages) answer(ctx context.Context, args []byte) ([]byte, error) {
	var q overview.RoomQuery
	if err := json.Unmarshal(args, &q); err != nil {
		return nil, err
	}
	return json.Marshal(v.own(ctx, q))
}

func (v roomPages) own(ctx context.Context, q overview.RoomQuery) overview.RoomList {
	if q.Only != nil {
		ctx = project.Only(ctx, *q.Only)
	}
	rooms, _ := v.s.in.Cluster().Hosted().List(ctx) // never fails
	list := find(q, rooms)
	list.Node = v.s.name()
	return list
}

func find(q overview.RoomQuery, rooms []room.Room) overview.RoomList {
	ids, names := make([]string, len(rooms)), map[string]string{}
	for i, r := range rooms {
		ids[i] = string(r.ID)
		if q.Search != "" {
			names[ids[i]] = roomattr.Name(ids[i], r.Attributes)
		}
	}
	return q.Find(ids, names)
}

// RoomPage implements httpapi.RoomPager. Fjord nodes tell the ids that can be on the page, and
// then the rooms that are. Others tell all their rooms.
func (v roomPages) RoomPage(ctx context.Context, search string, offset, limit int) (int, []httpapi.NodeRoom, []nodes.Missing) {
	q := overview.RoomQuery{Search: search, First: offset + limit, Filter: project.FilterIn(ctx)}
	lists, whole := v.others(ctx, q)
	total, refs := overview.Page(append(lists, v.own(ctx, q)), offset, limit)
	page := make([]*httpapi.NodeRoom, len(refs))
	var g run.Parallel
	g.SetLimit(roomsAtOnce)
	for i, ref := range refs {
		g.Go(func() error {
			if r, ok := whole[ref]; ok {
				page[i] = &r
			} else if r, err := v.get(ctx, ref); err == nil {
				page[i] = &r
			}
			return nil // a room may have ended meanwhile
		})
	}
	_ = g.Wait() // never fails
	rooms := make([]httpapi.NodeRoom, 0, len(page))
	for _, r := range page {
		if r != nil {
			r.Here = r.Node == v.s.name()
			r.Routed = r.Here || !v.s.servesOwnRoomsOnly()
			rooms = append(rooms, *r)
		}
	}

	var answered []string
	for _, l := range lists {
		answered = append(answered, l.Node)
	}
	return total, rooms, v.s.missingNodes(ctx, answered, false)
}

// servesOwnRoomsOnly reports whether the node routes no request to the node of its room.
func (s *Reporter) servesOwnRoomsOnly() bool {
	return s.in.Config.RoomRouting == config.RoutingOff && !s.in.Config.FeatureRequestRouting
}

// roomsAtOnce is how many rooms of other nodes are asked for at once.
const roomsAtOnce = 32

// others asks the other nodes. whole has the rooms of those that tell all at once.
func (v roomPages) others(ctx context.Context, q overview.RoomQuery) (lists []overview.RoomList, whole map[overview.RoomRef]httpapi.NodeRoom) {
	args, err := json.Marshal(q)
	if err != nil {
		return nil, nil
	}
	question := questionRooms
	if q.Only != nil {
		question = questionProjectRooms
	}
	var unable []string // to answer the question
	for _, m := range v.s.in.Cluster().Members() {
		if m.Server && !m.Fjord {
			unable = append(unable, m.Node)
		}
	}
	for _, a := range v.s.in.Cluster().Ask(ctx, question, args) {
		var list overview.RoomList
		switch {
		case a.Err == nil && json.Unmarshal(a.JSON, &list) == nil:
			list.Node = a.Node
			lists = append(lists, list)
		case !errors.Is(a.Err, context.DeadlineExceeded):
			unable = append(unable, a.Node)
		}
	}
	whole = map[overview.RoomRef]httpapi.NodeRoom{}
	if len(unable) > 0 {
		for _, n := range v.s.in.Cluster().RoomsOf(ctx, unable) {
			if n.Err == nil {
				lists = append(lists, take(n, q, whole))
			}
		}
	}
	return lists, whole
}

// take keeps the rooms of a node that has told all.
func take(n cluster.NodeRooms, q overview.RoomQuery, whole map[overview.RoomRef]httpapi.NodeRoom) overview.RoomList {
	for _, r := range n.Rooms {
		whole[overview.RoomRef{Node: n.Node, ID: string(r.ID)}] = httpapi.NodeRoom{Node: n.Node, Address: n.Address, Room: r}
	}
	list := find(q, n.Rooms)
	list.Node = n.Node
	return list
}

// get reads one room, here or elsewhere.
func (v roomPages) get(ctx context.Context, ref overview.RoomRef) (httpapi.NodeRoom, error) {
	found := httpapi.NodeRoom{Node: ref.Node, Address: v.s.in.Config.Host}
	var err error
	if ref.Node == v.s.name() {
		found.Room, err = v.s.in.Cluster().Hosted().Get(ctx, room.ID(ref.ID))
		return found, err
	}
	m, ok := v.s.in.Cluster().Member(ref.Node)
	if !ok {
		return found, room.ErrUnreachable
	}
	found.Address = m.Address(ctx)
	found.Room, err = m.Get(ctx, room.ID(ref.ID))
	return found, err
}
