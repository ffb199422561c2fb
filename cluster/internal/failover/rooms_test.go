package failover

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/internal/room"
)

const hook = "http://hook/"

// script drives a set of rooms of the node "b", which is linked at first.
type script struct {
	*subscribed
	now time.Time
	all []string
}

func newScript() *script {
	s := &script{subscribed: newSubscribed(), now: time.Unix(1700000000, 0)}
	s.heard(s.Up("b", 1, s.now))
	return s
}

func (s *script) heard(changes []Change) {
	for _, c := range changes {
		text := fmt.Sprintf("%T %s", c.Event, c.ID)
		for word, is := range map[string]bool{" lost": c.Lost, " back": c.Back} {
			if is {
				text += word
			}
		}
		s.all = append(s.all, text[len("room.Room"):])
	}
}

func (s *script) pass(d time.Duration) { s.now = s.now.Add(d); s.heard(s.Tick(s.now)) }
func (s *script) event(e room.Event)   { s.heard(s.Event("b", e, s.now)) }
func (s *script) up(creation uint32)   { s.heard(s.Up("b", creation, s.now)) }
func (s *script) down()                { s.Down("b", s.now) }
func (s *script) unknown()             { s.heard(s.Unknown("b", s.now)) }
func (s *script) made(id room.ID)      { s.Made("b", id, "", s.now, s.now) }
func (s *script) die()                 { s.down(); s.pass(DefaultGrace) }
func (s *script) create(ids ...room.ID) {
	for _, id := range ids {
		s.event(room.RoomCreated{ID: id})
	}
}

func (s *script) list(ids ...room.ID) {
	list := map[room.ID]string{}
	for _, id := range ids {
		list[id] = hook
	}
	s.now = s.now.Add(time.Millisecond)
	s.heard(s.List("b", s.now, list, s.now))
}

func TestRooms(t *testing.T) {
	for name, tt := range map[string]struct {
		do   func(s *script)
		want []string
	}{
		"a dead node's rooms, listed and announced": {func(s *script) { s.list("1"); s.create("2"); s.die() },
			[]string{"Created 2", "Crashed 1 lost", "Crashed 2 lost"}},
		"only once":            {func(s *script) { s.list("1"); s.die(); s.unknown(); s.pass(time.Hour) }, []string{"Crashed 1 lost"}},
		"ended rooms are not":  {func(s *script) { s.list("1"); s.event(room.RoomDeleted{ID: "1"}); s.die() }, []string{"Deleted 1"}},
		"not before the grace": {func(s *script) { s.list("1"); s.down(); s.pass(DefaultGrace - 1) }, nil},
		"the port mapper does not know it": {func(s *script) { s.list("1"); s.down(); s.unknown(); s.pass(MapperWait); s.unknown() },
			[]string{"Crashed 1 lost"}},
		"the port mapper does not know it yet": {func(s *script) {
			s.list("1")
			s.down()
			s.unknown()
			s.pass(MapperWait - 1)
			s.unknown()
			s.Doubted("b")
			s.pass(1)
			s.unknown()
		}, nil},
		"the port mapper forgot it while it was linked": {func(s *script) { s.list("1"); s.unknown(); s.pass(MapperWait); s.unknown() }, nil},
		"started anew":        {func(s *script) { s.list("1"); s.down(); s.up(2); s.list("1") }, []string{"Crashed 1 lost", "Created 1"}},
		"back with its rooms": {func(s *script) { s.list("1"); s.down(); s.up(1); s.list("1"); s.pass(time.Hour) }, nil},
		"back without them": {func(s *script) { s.list("1", "2"); s.down(); s.up(1); s.event(room.RoomDeleted{ID: "1"}); s.list() },
			[]string{"Deleted 1", "Deleted 2"}},
		"back with others": {func(s *script) { s.list("1"); s.down(); s.up(1); s.list("1", "2"); s.create("2") }, []string{"Created 2"}},
		"back with a new one of that id": {func(s *script) { s.create("1"); s.down(); s.up(1); s.create("1"); s.list("1") },
			[]string{"Created 1", "Deleted 1", "Created 1"}},
		"back after its rooms were given up": {func(s *script) { s.list("1"); s.die(); s.up(1); s.list("1"); s.die() },
			[]string{"Crashed 1 lost", "Created 1 back", "Crashed 1 lost"}},
		"the next room of an id": {func(s *script) { s.create("1"); s.event(room.RoomDeleted{ID: "1"}); s.create("1") }, []string{"Created 1", "Deleted 1", "Created 1"}},
		"a list that is older than an end": {func(s *script) {
			asked := s.now
			s.create("1")
			s.event(room.RoomDeleted{ID: "1"})
			s.heard(s.List("b", asked, map[room.ID]string{"1": ""}, s.now))
			s.die()
		}, []string{"Created 1", "Deleted 1"}},
		"made for this node, and not announced yet": {func(s *script) { s.made("1"); s.die(); s.made("2") }, []string{"Crashed 1 lost"}},
		"made for this node, and ended":             {func(s *script) { s.event(room.RoomDeleted{ID: "1"}); s.made("1"); s.die() }, []string{"Deleted 1"}},
		"under way when it was given up": {func(s *script) {
			s.die()
			s.create("1")
			s.event(room.PeerAdded{ID: "1", Peer: "p"})
			s.event(room.RoomCrashed{ID: "1"})
		}, []string{"Created 1", "Crashed 1 lost"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScript()
			tt.do(s)
			if !slices.Equal(s.all, tt.want) {
				t.Errorf("heard %q, want %q", s.all, tt.want)
			}
		})
	}
}

// A room's webhook is known however its three messages come.
func TestRoomsKnowWebhooks(t *testing.T) {
	for name, do := range map[string]func(s *script){
		"listed":      func(s *script) { s.list("1") },
		"told before": func(s *script) { s.Webhook("b", "1", hook); s.create("1") },
		"told after":  func(s *script) { s.create("1"); s.Webhook("b", "1", hook) },
		"made here":   func(s *script) { s.Made("b", "1", hook, s.now, s.now); s.create("1") },
		"listed without yet": func(s *script) {
			s.create("1")
			s.Webhook("b", "1", hook)
			s.List("b", s.now, map[room.ID]string{"1": ""}, s.now)
		},
	} {
		s := newScript()
		do(s)
		s.down()
		if lost := s.Tick(s.now.Add(DefaultGrace)); len(lost) != 1 || lost[0].Room != (Room{"b", "1", hook}) {
			t.Errorf("%s: %+v", name, lost)
		}
	}
}

// TestWords: rooms that only other nodes have heard of.
func TestWords(t *testing.T) {
	hear := func(s *script) { s.ReportLost("b", []room.ID{"x"}, s.now) }
	for name, tt := range map[string]struct {
		do   func(s *script)
		want []string
	}{
		"never heard of":                    {func(s *script) { hear(s); s.die() }, []string{"Crashed x lost"}},
		"only once":                         {func(s *script) { hear(s); s.die(); hear(s); s.pass(reportWait) }, []string{"Crashed x lost"}},
		"heard of":                          {func(s *script) { s.create("x"); hear(s); s.die() }, []string{"Created x", "Crashed x lost"}},
		"deleted":                           {func(s *script) { s.event(room.RoomDeleted{ID: "x"}); hear(s); s.die() }, []string{"Deleted x"}},
		"its announcement may be under way": {func(s *script) { s.die(); hear(s); s.pass(reportWait - 1) }, nil},
		"its node was not lost here":        {func(s *script) { hear(s); s.pass(DefaultGrace + reportLifetime + 1); s.die() }, nil},
		"announced after its end":           {func(s *script) { hear(s); s.die(); s.create("x") }, []string{"Crashed x lost"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScript()
			tt.do(s)
			if !slices.Equal(s.all, tt.want) {
				t.Errorf("heard %q, want %q", s.all, tt.want)
			}
		})
	}
}

// TestYoung: others may not have heard of rooms that were made just before.
func TestYoung(t *testing.T) {
	s := newScript()
	s.create("old")
	s.pass(youngFor + 1)
	s.create("young")
	s.down()
	for _, c := range s.Tick(s.now.Add(DefaultGrace)) {
		if c.Young != (c.ID == "young") {
			t.Errorf("%+v", c)
		}
	}
}

func TestRoomsAreBounded(t *testing.T) {
	s := newScript()
	for i := range 3 * maxEnded {
		id := room.ID(fmt.Sprint(i))
		s.Event("b", room.RoomDeleted{ID: id}, s.now)
		s.Webhook("b", id, hook)
		s.ReportLost("c", []room.ID{id}, s.now)
	}
	if n := len(s.ended.now) + len(s.ended.previous); n > 2*maxEnded || len(s.nodes["b"].hooks) > maxHooks || len(s.reports) > maxReports {
		t.Errorf("remembers %d ends, %d webhooks, %d words", n, len(s.nodes["b"].hooks), len(s.reports))
	}
	for i := range 2 * membership.MaxNodes {
		name := fmt.Sprint("n", i)
		s.Up(name, 1, s.now)
		s.Down(name, s.now)
		s.pass(DefaultGrace)
	}
	if len(s.nodes) > membership.MaxNodes+1 {
		t.Errorf("remembers %d nodes", len(s.nodes))
	}
}

// A spanning room of "b" moves to "c".
func TestMovedRooms(t *testing.T) {
	move := func(s *script) { s.heard(s.Moved("c", []room.ID{"1"}, s.now)) }
	deleteAtC := func(s *script) { s.heard(s.Event("c", room.RoomDeleted{ID: "1"}, s.now)) }
	killC := func(s *script) { s.Down("c", s.now); s.pass(DefaultGrace) }
	for name, tt := range map[string]struct {
		do   func(s *script)
		want []string
	}{
		"its first owner exits":          {func(s *script) { move(s); move(s); s.die() }, nil},
		"its first owner restarts":       {func(s *script) { move(s); s.down(); s.up(2); s.list() }, nil},
		"both owners die":                {func(s *script) { move(s); s.die(); killC(s) }, []string{"Crashed 1 lost"}},
		"the new owner deletes it":       {func(s *script) { move(s); deleteAtC(s); s.die(); killC(s) }, []string{"Deleted 1"}},
		"the deletion overtakes":         {func(s *script) { deleteAtC(s); move(s); s.die(); killC(s) }, []string{"Deleted 1"}},
		"deleted after the crash":        {func(s *script) { s.die(); deleteAtC(s); move(s); killC(s) }, []string{"Crashed 1 lost", "Deleted 1"}},
		"the move follows the crash":     {func(s *script) { s.die(); move(s); move(s); killC(s) }, []string{"Crashed 1 lost", "Created 1 back", "Crashed 1 lost"}},
		"the new owner is not connected": {func(s *script) { s.heard(s.Moved("d", []room.ID{"1"}, s.now)); s.die() }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScript()
			s.Up("c", 1, s.now)
			s.list("1")
			if tt.do(s); !slices.Equal(s.all, tt.want) {
				t.Errorf("heard %q, want %q", s.all, tt.want)
			}
		})
	}
}
