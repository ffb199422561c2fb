package callreport

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// Requests between nodes. Their JSON may gain fields, but none is renamed.
const (
	requestRoom  = "report_room"
	requestRooms = "report_rooms"
	requestCopy  = "report_copy"

	requestQualities = "report_qualities"
)

// Gaps says why a response may be incomplete.
type Gaps struct {
	MissingNodes []MissingNode `json:"missingNodes"`
	// EvictedUntil is set if connections of any room that ended up to then were evicted.
	EvictedUntil *time.Time `json:"evictedUntil"`
}

// MissingNode is a node that has not contributed.
type MissingNode = nodes.Missing

// Report is the calls under one room id, newest first.
type Report struct {
	RoomID   room.ID                `json:"roomId"`
	RoomName string                 `json:"roomName,omitempty"` // see ListedRoom
	Calls    []Call                 `json:"calls"`
	Limits   overview.QualityLimits `json:"qualityLimits"`
	Gaps
}

// RoomList is a page of the room ids that have reports: active ones first, then the latest.
type RoomList struct {
	Rooms []ListedRoom `json:"rooms"`
	More  bool         `json:"more"`
	Gaps
}

// ListedRoom is a room id that has a report.
type ListedRoom struct {
	RoomID   room.ID    `json:"roomId"`
	RoomName string     `json:"roomName,omitempty"` // the one that its user gave it, if that is not the id
	EndedAt  *time.Time `json:"endedAt"`            // of its last call; nil while a participant is connected
	Quality  string     `json:"quality,omitempty"`  // of its worst connection in any call
}

type query struct {
	Room   room.ID        `json:",omitzero"`
	Search string         `json:",omitzero"`
	Only   []room.ID      `json:",omitzero"`
	Most   int            `json:",omitzero"`
	Rooms  project.Filter `json:",omitzero"`
}

// share is what one node contributes to a response.
type share struct {
	Reports, Copies []room.PeerReport `json:",omitzero"`
	Rooms           []ListedRoom      `json:",omitzero"`
	Qualities       []RoomQuality     `json:",omitzero"`
	EvictedUntil    time.Time         `json:",omitzero"`
}

// Handlers respond to the requests of other nodes.
func (s *Service) Handlers() map[string]func(context.Context, []byte) ([]byte, error) {
	handler := func(respond func(query) share) func(context.Context, []byte) ([]byte, error) {
		return func(_ context.Context, args []byte) ([]byte, error) {
			var q query
			if err := json.Unmarshal(args, &q); err != nil {
				return nil, err
			}
			return json.Marshal(respond(q))
		}
	}
	return map[string]func(context.Context, []byte) ([]byte, error){
		requestRoom: handler(s.ownRoom), requestRooms: handler(s.ownRooms), requestQualities: handler(s.ownQualities), requestCopy: s.takeCopies,
	}
}

// ownRoom reads the store last, because connections move there.
func (s *Service) ownRoom(q query) share {
	live := slices.DeleteFunc(s.live(), func(r room.PeerReport) bool { return r.ID != q.Room })
	copies := s.standby.of(q.Room)
	return share{Reports: append(live, s.store.of(q.Room)...), Copies: copies, EvictedUntil: s.store.evictedUntil(q.Rooms)}
}

// termsOf is the text in which a search finds a connection.
func termsOf(r room.PeerReport) string {
	c := r.Connection
	return strings.ToLower(strings.Join([]string{string(r.ID), c.RoomName, c.Identity, c.ClientName}, "\n"))
}

func (s *Service) ownRooms(q query) share {
	search, live := strings.ToLower(q.Search), s.live()
	found := s.store.matching(search, q.Rooms)
	active := map[room.ID]string{} // with their worst quality
	for _, r := range live {
		if q.Rooms.Hides(string(r.ID)) {
			continue
		}
		active[r.ID] = overview.WorseQuality(active[r.ID], connectionRating(r.Connection).Quality)
		if _, known := found[r.ID]; known || strings.Contains(termsOf(r), search) {
			found[r.ID] = ListedRoom{RoomID: r.ID, RoomName: r.Connection.RoomName}
		}
	}
	for id, quality := range active {
		if r, isFound := found[id]; isFound {
			r.Quality = overview.WorseQuality(quality, s.store.worstOf(id))
			found[id] = r
		}
	}

	rooms := newestFirst(slices.Collect(maps.Values(found)), q)
	return share{Rooms: rooms[:min(len(rooms), max(q.Most, 0))], EvictedUntil: s.store.evictedUntil(q.Rooms)}
}

// newestFirst also keeps only the newest entry of each id. A room that the search names exactly precedes all others.
func newestFirst(rooms []ListedRoom, q query) []ListedRoom {
	never := time.Unix(1<<40, 0)
	order := func(a, b ListedRoom) int {
		return cmp.Or(cmp.Or(b.EndedAt, &never).Compare(*cmp.Or(a.EndedAt, &never)), cmp.Compare(a.RoomID, b.RoomID))
	}
	newest := map[room.ID]ListedRoom{}
	for _, r := range rooms {
		known, ok := newest[r.RoomID]
		name := cmp.Or(r.RoomName, known.RoomName) // a report of an earlier release has none
		quality := overview.WorseQuality(r.Quality, known.Quality)
		if !ok || order(r, known) < 0 {
			known = r
		}
		known.RoomName, known.Quality = name, quality
		newest[r.RoomID] = known
	}

	isNamed := func(r ListedRoom) bool {
		return q.Rooms.Names(q.Search, string(r.RoomID)) || (q.Search != "" && strings.EqualFold(r.RoomName, q.Search))
	}
	var named, others []ListedRoom
	for _, r := range slices.SortedFunc(maps.Values(newest), order) {
		if isNamed(r) {
			named = append(named, r)
		} else {
			others = append(others, r)
		}
	}
	return append(named, others...)
}

// gather joins the shares of all nodes.
func (s *Service) gather(ctx context.Context, request string, q query, own func(query) share) (share, Gaps) {
	q.Rooms = project.FilterIn(ctx)
	args, _ := json.Marshal(q) // it has only texts and a number
	parts, missing := nodes.Gather[share](ctx, s.Cluster, request, args, "the node's release has no call reports")
	all := own(q)
	for _, part := range parts {
		all.Reports, all.Copies, all.Rooms = append(all.Reports, part.Reports...), append(all.Copies, part.Copies...), append(all.Rooms, part.Rooms...)
		all.Qualities = append(all.Qualities, part.Qualities...)
		if part.EvictedUntil.After(all.EvictedUntil) {
			all.EvictedUntil = part.EvictedUntil
		}
	}

	gaps := Gaps{MissingNodes: missing}
	if time.Since(all.EvictedUntil) < s.Retention {
		gaps.EvictedUntil = &all.EvictedUntil
	}
	return all, gaps
}

// Report merges what all nodes have of a room id.
func (s *Service) Report(ctx context.Context, id room.ID) Report {
	all, gaps := s.gather(ctx, requestRoom, query{Room: id}, s.ownRoom)
	connections := merge(all.Reports, all.Copies)

	report := Report{RoomID: id, Calls: callsOf(connections), Limits: overview.Limits(), Gaps: gaps}
	for _, r := range connections {
		report.RoomName = cmp.Or(r.Connection.RoomName, report.RoomName)
	}
	return report
}

// Rooms lists a page of the rooms that have search in their id or name, or in the identity or name of a participant.
func (s *Service) Rooms(ctx context.Context, search string, offset, limit int) RoomList {
	all, gaps := s.gather(ctx, requestRooms, query{Search: search, Most: offset + limit + 1}, s.ownRooms)
	rooms := newestFirst(all.Rooms, query{Search: search, Rooms: project.FilterIn(ctx)})
	page := rooms[min(offset, len(rooms)):min(offset+limit, len(rooms))]
	return RoomList{Rooms: append([]ListedRoom{}, page...), More: len(rooms) > offset+limit, Gaps: gaps}
}
