// Package failover decides what becomes of the rooms of other nodes when those
// cannot be reached any more, and what this node's listeners hear of it.
//
// Package membership decides when a node is dead, which can be wrong. When the node returns with
// rooms that were reported as ended, their creation is reported again: for every listener, creations
// and ends of a room alternate.
package failover

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/internal/room"
)

// maxHooks bounds, for each node, the webhooks that wait for their room to be announced.
const maxHooks = 4096

// ErrNodeGone is the reason of a crash that went with its node.
var ErrNodeGone = fmt.Errorf("its node is gone (%w)", room.NodeLost)

// Room is a room of another node.
type Room struct {
	Node    string
	ID      room.ID
	Webhook string // "" when it has none, or none is known
}

// Change is an event that this node's listeners are to hear.
type Change struct {
	Room
	Event room.Event
	// Lost: the room went with its node, which cannot tell its webhook. Young:
	// other nodes may not have heard of it. Listed: it was found on its node's list.
	// Back: so it was, after it had been taken for lost.
	Lost, Young, Listed, Back bool
	Creation                  uint32 // with Lost: of its node, if that is known
}

// Rooms are those of the other nodes: known from their notifications, and from
// one list for each link. Its methods return what listeners are to hear; who
// calls them hands that out in the order of the calls.
type Rooms struct {
	grace time.Duration

	mu      sync.Mutex
	nodes   map[string]*member
	reports []crashReport
	ended   memory[end]
}

// member is the rooms of one node.
type member struct {
	node   membership.Node // as of the last change
	listed bool            // its rooms were known once: others are new to listeners
	rooms  map[room.ID]*entry
	hooks  map[room.ID]string // of rooms that are about to be announced
}

// entry is a room whose end was not told yet.
type entry struct {
	webhook   string
	at        time.Time // when it was first heard of
	announced announcement
}

// announcement is what listeners know of a room's creation.
type announcement int

const (
	notAnnounced    announcement = iota // nothing yet, or it is older than this node
	announcedByList                     // told because of a list; the announcement may follow
	announcedByNode                     // told as the room's node did
)

// end is what is remembered of a room's end.
type end struct {
	at       time.Time
	inferred bool   // not told by its node
	creation uint32 // of its node, when it was taken for dead
	webhook  string // likewise
}

// New makes an empty set. grace is that of the membership table.
func New(grace time.Duration) *Rooms {
	return &Rooms{grace: cmp.Or(grace, membership.DefaultGrace), nodes: map[string]*member{}, ended: newMemory[end](maxEnded, endedFor)}
}

// Apply takes a change of the membership. List is to follow each new connection.
func (r *Rooms) Apply(c membership.Change, now time.Time) []Change {
	r.mu.Lock()
	defer r.mu.Unlock()
	name := c.Node.Node
	if r.nodes[name] == nil {
		r.nodes[name] = &member{rooms: map[room.ID]*entry{}}
	}
	m := r.nodes[name]
	switch m.node = c.Node; c.Kind {
	case membership.Connected:
		m.hooks = map[room.ID]string{}
	case membership.Responsive: // its rooms span, and the replica reports on them
		clear(m.rooms)
	case membership.Died:
		return r.lose(name, m, now)
	case membership.Forgotten:
		delete(r.nodes, name)
	default:
	}
	return nil
}

// Tick applies the reports of other nodes (ReportLost) about rooms that this one does not know.
func (r *Rooms) Tick(now time.Time) []Change {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.applyReports(now)
}

// List takes the list of a node's rooms, with their webhooks, that was asked for
// at a moment: after the last notification of an earlier link was taken, so that
// later ones are newer than the list.
func (r *Rooms) List(node string, asked time.Time, list map[room.ID]string, now time.Time) []Change {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.nodes[node]
	if m == nil || !m.node.Connected || asked.Before(m.node.Since) {
		return nil
	}
	var changes []Change
	for _, id := range m.missingFrom(list, asked) {
		changes = append(changes, r.ends(node, m, id, now))
	}
	for id, url := range list {
		x := m.rooms[id]
		past, over := r.ended.get(key{node, id})
		switch {
		case x != nil:
			x.webhook = cmp.Or(url, x.webhook)
			continue
		case over && !past.at.Before(asked):
			continue // it ended while the list was under way
		}
		x = &entry{webhook: cmp.Or(url, m.hooks[id]), at: now}
		m.rooms[id] = x
		if m.listed || over {
			x.announced = announcedByList
			changes = append(changes, Change{Room: Room{node, id, x.webhook}, Event: room.RoomCreated{ID: id}, Listed: true, Back: over && past.creation != 0 && past.creation == m.node.Creation})
		}
	}
	m.listed = true
	return sorted(changes)
}

// Lacks reports whether List would infer the end of a room from this list.
func (r *Rooms) Lacks(node string, asked time.Time, list map[room.ID]string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.nodes[node]
	return m != nil && m.node.Connected && len(m.missingFrom(list, asked)) > 0
}

// missingFrom returns the rooms that were known when a list was requested, and are not on it.
func (m *member) missingFrom(list map[room.ID]string, asked time.Time) (ids []room.ID) {
	for id, x := range m.rooms {
		if _, lives := list[id]; !lives && x.at.Before(asked) {
			ids = append(ids, id)
		}
	}
	return ids
}

// ends tells the end of a room that its node has no longer. The node lives, so
// it has told the webhook itself; that the room crashed is possible, but rare.
func (r *Rooms) ends(node string, m *member, id room.ID, now time.Time) Change {
	x := m.rooms[id]
	delete(m.rooms, id)
	r.ended.put(key{node, id}, end{at: now, inferred: true}, now)
	return Change{Room: Room{node, id, x.webhook}, Event: room.RoomDeleted{ID: id}}
}

// Event takes a notification of another node.
func (r *Rooms) Event(node string, e room.Event, now time.Time) []Change {
	r.mu.Lock()
	defer r.mu.Unlock()
	id := e.Room()
	heard := Change{Node: node, ID: id, Event: e}
	m := r.nodes[node]
	if m == nil || m.node.Declared {
		return r.late(m, heard, now)
	}
	x := m.rooms[id]
	switch e.(type) {
	case room.RoomCreated:
		return r.created(m, x, heard, now)
	case room.RoomDeleted, room.RoomCrashed:
		if _, over := r.ended.get(key{node, id}); over && x == nil {
			return nil
		}
		delete(m.rooms, id)
		delete(m.hooks, id)
		r.ended.put(key{node, id}, end{at: now}, now)
	default:
		if past, over := r.ended.get(key{node, id}); over && past.inferred && x == nil {
			return nil // from before the end that was told here
		}
	}
	return []Change{heard}
}

func (r *Rooms) created(m *member, x *entry, heard Change, now time.Time) []Change {
	var changes []Change
	switch {
	case x != nil && x.announced == announcedByList:
		x.announced = announcedByNode
		return nil
	case x != nil && x.announced == announcedByNode: // its end was lost with a link
		changes = append(changes, r.ends(heard.Node, m, heard.ID, now))
		x = nil
	}
	if x == nil {
		x = &entry{at: now}
		m.rooms[heard.ID] = x
	}
	x.announced = announcedByNode
	x.webhook = cmp.Or(m.hooks[heard.ID], x.webhook)
	delete(m.hooks, heard.ID)
	r.ended.forget(key{heard.Node, heard.ID})
	heard.Webhook = x.webhook
	return append(changes, heard)
}

// late takes an event that was under way when its node was given up. Of a room
// that nobody has heard of, the end follows at once.
func (r *Rooms) late(m *member, heard Change, now time.Time) []Change {
	k := key{heard.Node, heard.ID}
	if _, created := heard.Event.(room.RoomCreated); !created {
		return nil
	}
	if _, over := r.ended.get(k); over {
		return nil
	}
	gone := end{at: now, inferred: true}
	if m != nil {
		heard.Webhook, gone.creation = m.hooks[heard.ID], m.node.Creation
	}
	r.ended.put(k, gone, now)
	return []Change{heard, {Room: heard.Room, Event: room.RoomCrashed{ID: heard.ID, Reason: ErrNodeGone}, Lost: true, Creation: gone.creation}}
}

// Made notes a room that another node has made for this one, which asked for it
// at a moment. Its announcement comes on a way of its own, if at all: that node
// may die before.
func (r *Rooms) Made(node string, id room.ID, webhook string, asked, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.nodes[node]
	if m == nil || !m.node.Connected {
		return
	}
	if x := m.rooms[id]; x != nil {
		x.webhook = cmp.Or(webhook, x.webhook)
		return
	}
	if past, over := r.ended.get(key{node, id}); !over || past.at.Before(asked) {
		m.rooms[id] = &entry{webhook: cmp.Or(webhook, m.hooks[id]), at: now}
	}
}

// Webhook notes the webhook of another node's room, whose announcement comes
// before or after.
func (r *Rooms) Webhook(node string, id room.ID, url string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.nodes[node]
	if m == nil || m.node.Declared {
		return
	}
	if x := m.rooms[id]; x != nil {
		x.webhook = url
		return
	}
	if len(m.hooks) >= maxHooks { // of rooms that ended before
		clear(m.hooks)
	}
	m.hooks[id] = url
}

// Owner is the linked node from which a room was last heard of.
func (r *Rooms) Owner(id room.ID) (node string, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, m := range r.nodes {
		if m.rooms[id] != nil && m.node.Connected {
			return name, true
		}
	}
	return "", false
}

// Holders names the nodes that have announced a room and are not declared dead, connected or not.
func (r *Rooms) Holders(id room.ID) (names []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, m := range r.nodes {
		if m.rooms[id] != nil && !m.node.Declared {
			names = append(names, name)
		}
	}
	return names
}

// EndedOnAbsentNode reports whether a room has ended lately on a node that is not connected.
func (r *Rooms) EndedOnAbsentNode(id room.ID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, m := range r.nodes {
		if _, ended := r.ended.get(key{name, id}); ended && !m.node.Connected {
			return true
		}
	}
	return false
}

// Suspend drops the rooms of a node that stops and has stored them, so that they do not crash with it.
func (r *Rooms) Suspend(node string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if m := r.nodes[node]; m != nil {
		clear(m.rooms)
	}
}

// lose ends all rooms of a node.
func (r *Rooms) lose(node string, m *member, now time.Time) []Change {
	changes := make([]Change, 0, len(m.rooms))
	for id, x := range m.rooms {
		r.ended.put(key{node, id}, end{at: now, inferred: true, creation: m.node.Creation, webhook: x.webhook}, now)
		changes = append(changes, Change{
			Room: Room{node, id, x.webhook}, Event: room.RoomCrashed{ID: id, Reason: ErrNodeGone},
			Lost: true, Creation: m.node.Creation, Young: m.node.LostAt.Sub(x.at) <= youngFor,
		})
	}
	clear(m.rooms)
	return sorted(changes)
}

func sorted(list []Change) []Change {
	slices.SortStableFunc(list, func(a, b Change) int { return cmp.Compare(a.ID, b.ID) })
	return list
}
