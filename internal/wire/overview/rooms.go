package overview

import (
	"cmp"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/rules/project"
)

// RoomList is what one node answers when it is asked for rooms: the first ids, in order, and
// how many there are in all.
type RoomList struct {
	Node  string   `json:"-"`
	Total int      `json:"total"`
	IDs   []string `json:"ids"`
	Exact int      `json:"exact,omitempty"` // so many of the first have the search as their whole id or name
}

// RoomQuery asks for rooms whose id or name contains Search, in upper or lower case.
type RoomQuery struct {
	Search string `json:"search"`
	First  int    `json:"first"` // so many ids are enough
	project.Filter
}

// Find answers a query out of all ids of a node. names has those of the rooms that have one, by id.
func (q RoomQuery) Find(ids []string, names map[string]string) RoomList {
	search := strings.ToLower(q.Search)
	var exact, others []string
	for _, id := range ids {
		switch lowerID, name := strings.ToLower(id), strings.ToLower(names[id]); {
		case q.Hides(id):
		case search != "" && (q.Names(search, id) || name == search):
			exact = append(exact, id)
		case strings.Contains(lowerID, search) || strings.Contains(name, search):
			others = append(others, id)
		}
	}

	slices.Sort(exact)
	slices.Sort(others)
	found := slices.Concat(exact, others)
	return RoomList{Total: len(found), IDs: slices.Clone(found[:min(len(found), max(q.First, 0))]), Exact: len(exact)}
}

// RoomRef is a room and the node that has it.
type RoomRef struct{ Node, ID string }

// Page is a part of all nodes' rooms, and how many there are in all. Exact matches come first, and then
// the order is that of the ids. The lists must have the first offset+limit ids of each node.
func Page(lists []RoomList, offset, limit int) (total int, page []RoomRef) {
	var exact, others []RoomRef
	for _, l := range lists {
		total += l.Total
		for i, id := range l.IDs {
			if i < l.Exact {
				exact = append(exact, RoomRef{l.Node, id})
			} else {
				others = append(others, RoomRef{l.Node, id})
			}
		}
	}

	byID := func(a, b RoomRef) int { return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Node, b.Node)) }
	slices.SortFunc(exact, byID)
	slices.SortFunc(others, byID)
	all := slices.Concat(exact, others)
	from := min(offset, len(all))
	return total, all[from:min(from+limit, len(all))]
}
