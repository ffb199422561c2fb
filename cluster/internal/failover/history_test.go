package failover

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/fjord-media/fjord/internal/room"
)

// world is another node, the network to it, and a listener of this node.
type world struct {
	t   *rapid.T
	r   *subscribed
	now time.Time

	alive, linked bool
	creation      uint32
	met           uint32 // its creation when the link came up last
	rooms         map[room.ID]bool
	down          time.Time // when the link was lost
	forgot        time.Time // when the port mapper forgot the living node; zero: it knows it
	queue         []room.Event
	old           int       // of queue, those of earlier links
	asked         time.Time // of the list under way; zero: none is
	list          map[room.ID]string

	open map[room.ID]bool // what the listener believes; no entry: it has heard nothing
	log  []string
}

func (w *world) note(format string, args ...any) {
	w.log = append(w.log, fmt.Sprintf("%6.2f ", w.now.Sub(time.Unix(0, 0)).Seconds())+fmt.Sprintf(format, args...))
}

// hear checks that each end belongs to one creation, and that nobody is declared
// dead without proof.
func (w *world) hear(changes []Change) {
	for _, c := range changes {
		w.note("  hears %T %s lost=%v back=%v", c.Event, c.ID, c.Lost, c.Back)
		open, known := w.open[c.ID]
		switch c.Event.(type) {
		case room.RoomCreated:
			if open {
				w.t.Fatalf("room %s is created again without an end\n%s", c.ID, w.story())
			}
			w.open[c.ID] = true
		case room.RoomDeleted, room.RoomCrashed:
			if known && !open {
				w.t.Fatalf("room %s ends twice\n%s", c.ID, w.story())
			}
			w.open[c.ID] = false
		}
		if c.Lost && w.alive && w.rooms[c.ID] && w.met == w.creation && w.now.Sub(w.down) < DefaultGrace {
			w.t.Fatalf("room %s of a living node is given up\n%s", c.ID, w.story())
		}
	}
}

func (w *world) story() (s string) {
	for _, line := range w.log {
		s += line + "\n"
	}
	return s
}

func (w *world) pass(d time.Duration) {
	w.now = w.now.Add(d)
	w.hear(w.r.Tick(w.now))
}

// mapper asks the port mapper on the node's host. One that was started anew has
// forgotten the node for less than MapperWait.
func (w *world) mapper() {
	if !w.forgot.IsZero() && w.now.Sub(w.forgot) >= MapperWait {
		w.forgot = time.Time{}
	}
	if w.alive && w.forgot.IsZero() {
		w.r.Doubted("x")
		return
	}
	w.note("unknown")
	w.hear(w.r.Unknown("x", w.now))
}

func (w *world) emit(e room.Event) {
	if w.linked {
		w.queue = append(w.queue, e)
	}
}

// cut ends a link: of what is under way some arrives.
func (w *world) cut() {
	w.queue = w.queue[:rapid.IntRange(0, len(w.queue)).Draw(w.t, "arrives")]
	w.linked, w.down, w.old = false, w.now, min(w.old, len(w.queue))
	w.r.Down("x", w.now)
	if w.list == nil {
		w.asked = time.Time{}
	}
}

func (w *world) link() {
	w.linked, w.forgot, w.old = true, time.Time{}, len(w.queue)
	w.hear(w.r.Up("x", w.creation, w.now))
	w.met = w.creation
}

func (w *world) deliver() {
	e := w.queue[0]
	w.queue, w.old = w.queue[1:], max(w.old-1, 0)
	w.note("arrives: %T %s", e, e.Room())
	w.hear(w.r.Event("x", e, w.now))
}

func (w *world) snapshot() {
	w.list = map[room.ID]string{}
	for id := range w.rooms {
		w.list[id] = "http://hook/"
	}
}

func (w *world) answer() {
	w.note("list %v", w.list)
	w.hear(w.r.List("x", w.asked, w.list, w.now))
	w.asked, w.list = time.Time{}, nil
}

// TestEveryHistoryIsLegal: over lost links, resets, restarts, stalls and deaths,
// with messages that come late or never.
func TestEveryHistoryIsLegal(t *testing.T) {
	ids := []room.ID{"a", "b"}
	rapid.Check(t, func(t *rapid.T) {
		w := &world{t: t, r: newSubscribed(), now: time.Unix(0, 0), alive: true, creation: 1, rooms: map[room.ID]bool{}, open: map[room.ID]bool{}}
		w.pass(time.Hour)
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			w.now = w.now.Add(time.Millisecond) // no two things happen at once
			id := rapid.SampledFrom(ids).Draw(t, "room")
			switch step := rapid.SampledFrom([]string{"create", "end", "deliver", "deliver", "ask", "snapshot", "answer", "cut", "link", "kill", "start", "mapper", "forget", "pass"}).Draw(t, "step"); {
			case step == "create" && w.alive && !w.rooms[id]:
				w.note("create %s", id)
				w.rooms[id] = true
				w.emit(room.RoomCreated{ID: id})
			case step == "end" && w.rooms[id]:
				w.note("end %s", id)
				delete(w.rooms, id)
				w.emit(room.RoomDeleted{ID: id})
			case step == "deliver" && len(w.queue) > 0:
				w.deliver()
			case step == "ask" && w.linked && w.old == 0 && w.asked.IsZero():
				w.asked = w.now
			case step == "snapshot" && w.linked && !w.asked.IsZero() && w.list == nil:
				w.snapshot()
			case step == "answer" && w.list != nil:
				w.answer()
			case step == "cut" && w.linked:
				w.note("cut")
				w.cut()
			case step == "link" && w.alive:
				w.note("link")
				if w.linked { // a newer one takes its place
					w.queue = w.queue[:rapid.IntRange(0, len(w.queue)).Draw(t, "arrives")]
				}
				w.link()
			case step == "kill" && w.alive:
				w.note("kill")
				w.alive, w.rooms = false, map[room.ID]bool{}
				if w.linked {
					w.cut()
				}
			case step == "start" && !w.alive:
				w.note("start")
				w.alive = true
				w.creation++
			case step == "forget" && w.alive && !w.linked:
				w.forgot = w.now
			case step == "mapper" && !w.linked:
				w.mapper()
			case step == "pass":
				d := time.Duration(rapid.IntRange(10, 6000).Draw(t, "ms")) * time.Millisecond
				w.note("pass %v", d)
				w.pass(d)
			}
		}
		w.settle()
	})
}

// settle: when all has arrived, the listener knows what there is.
func (w *world) settle() {
	w.note("settle")
	if w.alive && !w.linked {
		w.link()
	}
	for w.old > 0 {
		w.deliver()
	}
	w.now = w.now.Add(time.Millisecond)
	w.asked = w.now
	w.snapshot()
	for n := rapid.IntRange(0, len(w.queue)).Draw(w.t, "before the list"); n > 0; n-- {
		w.now = w.now.Add(time.Millisecond)
		w.deliver()
	}
	if w.alive {
		w.answer()
	}
	for len(w.queue) > 0 {
		w.deliver()
	}
	if !w.alive {
		w.pass(DefaultGrace)
	}
	for id, open := range w.open {
		if open != w.rooms[id] {
			w.t.Fatalf("room %s: there %v, but the listener believes %v\n%s", id, w.rooms[id], open, w.story())
		}
	}
}
