package overview

import (
	"cmp"
	"slices"
	"strings"
)

// RoomList is what one node answers when it is asked for rooms: the first ids, in order, and
// how many there are in all.
type RoomList struct {
	Node  string   `json:"-"`
	Total int      `json:"total"`
	IDs   []string `json:"ids"`
}

// RoomQuery asks for rooms whose id or name contains Search, in upper or lower case.
type RoomQuery struct {
	Search string `json:"search"`
	First  int    `json:"first"` // so many ids are enough
}

// Find answers a query out of all ids of a node. names has those of the rooms that have one, by id.
func (q RoomQuery) Find(ids []string, names map[string]string) RoomList {
	search := strings.ToLower(q.Search)
	found := slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
		return !strings.Contains(strings.ToLower(id), search) && !strings.Contains(strings.ToLower(names[id]), search)
	})
	slices.Sort(found)
	return RoomList{Total: len(found), IDs: slices.Clone(found[:min(len(found), max(q.First, 0))])}
}

// RoomRef is a room and the node that has it.
type RoomRef struct{ Node, ID string }

// Page is a part of all nodes' rooms in the order of their ids, and how many there are in
// all. The lists must have the first offset+limit ids of each node.
func Page(lists []RoomList, offset, limit int) (total int, page []RoomRef) {
	var all []RoomRef
	for _, l := range lists {
		total += l.Total
		for _, id := range l.IDs {
			all = append(all, RoomRef{l.Node, id})
		}
	}
	slices.SortFunc(all, func(a, b RoomRef) int { return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Node, b.Node)) })
	from := min(offset, len(all))
	return total, all[from:min(from+limit, len(all))]
}
