package mixed

// The steps of TestLayoutsAgree, and what the test observes after each.

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const (
	// Steps begin at multiples of stepTime in every layout. Timeouts, also the server's own of 30 s and 90 s, are 2 s
	// or 3 s longer than such a multiple. They expire between the two observations of a step, so that no tick decides a result.
	stepTime        = 4 * time.Second
	afterAction     = 1700 * time.Millisecond
	afterTimers     = 3800 * time.Millisecond
	stepsPerScript  = 72
	retryOffset     = 100 * time.Millisecond // a waiting client retries each second, which must not coincide with a timeout
	restartDuration = 4 * stepTime           // a cluster sends the closing events of a crash 10 s after its start

	actionRestart, actionKill = "restart all nodes", "kill all nodes"
)

// layoutScript chooses each action from the seed and from what it has observed, so equal layouts get equal actions.
type layoutScript struct {
	*layoutLab

	transcript *transcript
	serverIDs  bool // the server chooses the ids of rooms
	rooms      [2]scriptRoom
	socket     *listener

	step  int
	began time.Time
	dice  *rand.Rand
	room  *scriptRoom
	idle  int // steps without an action that follow this one
}

type scriptRoom struct {
	id          string
	accounts    []layoutVisit
	tokens      []layoutVisit
	invitations []string
	clients     []*layoutClient

	exists, locked, waitingRoom bool
	peers                       []shownPeer
	waiting                     []string
}

type shownPeer struct {
	ID, Status, SubscribeMode string
	Hidden                    bool
	Tracks                    []struct{ ID string }
}

func (p shownPeer) connected() bool { return p.Status == "connected" }
func (p shownPeer) manual() bool    { return p.SubscribeMode == "manual" }
func (p shownPeer) hidden() bool    { return p.Hidden }
func (p shownPeer) publishes() bool { return len(p.Tracks) > 0 }

// usesServerIDs is true for the seeds that can run with request routing, which ignores a backend's room ids.
func usesServerIDs(seed uint64) bool { return seed%3 == 0 }

func runScript(lab *layoutLab, seed uint64) *transcript {
	s := &layoutScript{layoutLab: lab, transcript: newTranscript(), serverIDs: usesServerIDs(seed), rooms: [2]scriptRoom{{id: "hall"}, {id: "attic"}}}
	s.socket = listen(s.t, s.anyNode().Fjord)
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(2*time.Second + 50*time.Millisecond)))
	for s.step = 1; s.step <= stepsPerScript; s.step++ {
		s.began, s.dice = time.Now(), rand.New(rand.NewPCG(seed, uint64(s.step)))
		s.room = &s.rooms[s.dice.IntN(8)/7]
		if s.step == stepsPerScript/2 || s.step == stepsPerScript*5/6 {
			s.restart((s.step == stepsPerScript/2) == (seed%2 == 0))
			continue
		}
		action := s.chooseAction()
		s.transcript.begin(action.name)
		if action.do(s) {
			s.transcript.succeeded[action.name] = true
		}
		s.observeAt(afterAction, false)
		for ; s.idle >= 0; s.idle-- {
			s.observeAt(afterTimers, true)
			s.began = s.began.Add(stepTime)
		}
		s.idle = 0
		time.Sleep(time.Until(s.began))
	}
	return s.transcript
}

// chooseAction prefers actions that have not succeeded yet, so that few seeds cover all of them.
func (s *layoutScript) chooseAction() layoutAction {
	var lots []layoutAction
	for _, a := range layoutActions() {
		if a.needs != nil && !a.needs(s) || s.serverIDs && !s.room.exists && a.name != "create" {
			continue
		}
		if !s.transcript.succeeded[a.name] && a.needs != nil {
			a.weight *= 8
		}
		lots = append(lots, slices.Repeat([]layoutAction{a}, a.weight)...)
	}
	return oneOf(s.dice, lots...)
}

func (s *layoutScript) restart(graceful bool) {
	name, signal := actionKill, syscall.SIGKILL
	if graceful {
		name, signal = actionRestart, syscall.SIGTERM
	}
	s.transcript.begin(name)
	downtime := oneOf(s.dice, 2, 5) * int(stepTime)
	s.transcript.add("downtime", time.Duration(downtime).String())
	s.restartAll(signal, time.Duration(downtime))
	s.began = s.began.Add(time.Duration(downtime) + restartDuration - stepTime)
	s.socket = &listener{} // a server websocket misses the events of a restart
	s.observeAt(afterTimers, true)
	s.socket = listen(s.t, s.anyNode().Fjord)
	s.transcript.succeeded[name] = s.rooms[0].exists || s.rooms[1].exists
	time.Sleep(time.Until(s.began.Add(stepTime)))
}

func (s *layoutScript) rest(method, path string, body claims) layoutResponse {
	return s.request(s.nodeFor(s.room.id), method, "/room/"+s.room.id+path, body)
}

func (s *layoutScript) request(n *spanlab.Node, method, path string, body claims) layoutResponse {
	text := ""
	if body != nil {
		text = jsonText(body)
	}
	r := s.ask(n, method, path, text)
	var created struct{ Room struct{ ID string } }
	if s.serverIDs && path == "/room" && r.into(&created) {
		s.transcript.aliasRoom(created.Room.ID)
	}
	s.transcript.add("request", method+" "+path+" "+canonicalJSON(text))
	s.transcript.add("response", fmt.Sprint(r.status, " ", canonicalJSON(r.body), " ", r.warning))
	return r
}

// observeAt writes down what has happened. With concurrent, several peers may have had events at the same instant.
func (s *layoutScript) observeAt(offset time.Duration, concurrent bool) {
	if late := time.Since(s.began) - offset; late > 0 {
		s.transcript.add("delay", "the action has outlasted its step")
	}
	time.Sleep(time.Until(s.began.Add(offset)))
	var logged []roomEvent
	for _, e := range s.newEvents() {
		room, _ := e.Data["roomId"].(string)
		peer, _ := e.Data["peerId"].(string)
		delete(e.Data, "roomId")
		logged = append(logged, roomEvent{room, peer, e.Type + " " + room + " " + canonicalJSON(jsonText(e.Data))})
	}
	if len(logged) > 0 || !concurrent || s.transcript.inRestart() {
		for i := range s.rooms {
			s.observeRoom(&s.rooms[i])
		}
	}
	s.addEvents("event", logged, concurrent)
	s.addEvents("webhook", s.hook.takeEvents(), concurrent)
	s.addEvents("socket", s.socket.takeEvents(), concurrent)
	for _, c := range s.clients {
		// A spanning node waits 1 s for the record of a peer that it does not know, so it may refuse a
		// waiting client only in the step after a timeout.
		if concurrent && !s.transcript.inRestart() && !c.hasJoined() {
			continue
		}
		for _, note := range c.takeNotes() {
			s.transcript.add(c.name, canonicalJSON(note))
		}
	}
}

func (s *layoutScript) observeRoom(room *scriptRoom) {
	if s.serverIDs && !s.transcript.hasRoom(room.id) { // not created yet
		return
	}
	var shown struct{ Peers []shownPeer }
	var meeting struct {
		Locked, WaitingRoom bool
		Waiting             []struct{ ID string }
	}
	n := s.nodeFor(room.id)
	r := s.ask(n, http.MethodGet, "/room/"+room.id, "")
	s.transcript.addState("room "+room.id, fmt.Sprint(r.status, " ", canonicalJSON(r.body)))
	if room.exists = r.into(&shown); room.exists {
		r = s.ask(n, http.MethodGet, "/room/"+room.id+"/meeting", "")
		s.transcript.addState("meeting "+room.id, fmt.Sprint(r.status, " ", s.transcript.sortAway(r.body)))
		r.into(&meeting)
	}
	room.peers, room.locked, room.waitingRoom, room.waiting = shown.Peers, meeting.Locked, meeting.WaitingRoom, nil
	for _, visitor := range meeting.Waiting {
		room.waiting = append(room.waiting, visitor.ID)
	}
	// A wrong order must not change the later actions, or one difference would hide all others.
	slices.SortFunc(room.peers, func(a, b shownPeer) int { return s.transcript.compare(a.ID, b.ID) })
	slices.SortFunc(room.waiting, s.transcript.compare)
}

type roomEvent struct{ room, peer, text string }

func (l *listener) takeEvents() (events []roomEvent) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, text := range l.events {
		if words := append(strings.Fields(text), ""); len(words) > 2 {
			events = append(events, roomEvent{words[1], words[2], text})
		}
	}
	l.events = nil
	return events
}

// addEvents keeps the order within each room. Of concurrent events, it keeps the order of each peer's
// own, and their place among those of the room itself.
func (s *layoutScript) addEvents(source string, events []roomEvent, concurrent bool) {
	slices.SortStableFunc(events, func(a, b roomEvent) int { return s.transcript.compare(a.room, b.room) })
	for rest := events; concurrent && len(rest) > 0; {
		end := slices.IndexFunc(rest, func(e roomEvent) bool { return e.peer == "" || e.room != rest[0].room })
		if end < 0 {
			end = len(rest)
		}
		slices.SortStableFunc(rest[:end], func(a, b roomEvent) int { return s.transcript.compare(a.peer, b.peer) })
		rest = rest[cmp.Or(end, 1):]
	}
	for _, e := range events {
		s.transcript.add(source, e.text)
	}
}
