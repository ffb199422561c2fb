//go:build e2e

package browser

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// lkCompared are the clients of TestLiveKitComparison, by the names that its observations have.
var lkCompared = []struct {
	name string
	lkClient
}{
	{"go", lkGo}, {"swift", lkSwift}, {"node-two", lkNewNodeTwo}, {"android", lkAndroid}, {"go-one", lkGoOne}, {"flutter", lkFlutter}, {"node", lkNode},
}

// lkStep is what happens between two observations.
type lkStep struct {
	text string
	do   func(*lkRun)
	// counts says that the observation has the numbers of participants, which both servers update only every 5 s.
	counts bool
}

// lkActor is a participant as a script knows it. A script does not know what anybody should observe.
type lkActor struct {
	name, client string
	with         lkClient
	tracks       map[string]*lkScriptTrack // by kind
	barred       bool                      // from publishing
	role         string                    // "", "agent" or "hidden participant"
}

type lkScriptTrack struct {
	muted bool
	// off has "subscribe" or "enable" for each participant that has turned the track off in that way.
	off map[*lkActor]string
	// fresh is true until the end of the step that publishes it, because others may not know it before.
	fresh bool
}

// lkScript makes the steps of a seed. Its first participant stays to the end.
type lkScript struct {
	*rand.Rand
	present       []*lkActor
	names         []string // that have joined
	joins, labels int
}

const (
	lkSteps   = 8
	lkLargest = 4
)

// lkAction returns false if the script's state does not allow it. It leaves away, which may be nil, alone.
type lkAction func(s *lkScript, away *lkActor) (lkStep, bool)

// lkPlainActions and lkJoins can also happen while a participant loses messages. Repetitions are weights.
var lkPlainActions = []lkAction{
	(*lkScript).leave, (*lkScript).leave, (*lkScript).publish, (*lkScript).unpublish,
	(*lkScript).mute, (*lkScript).choose, (*lkScript).choose, (*lkScript).administer, (*lkScript).administer,
}

var lkJoins = slices.Repeat([]lkAction{(*lkScript).join}, 4)

func lkStepsOf(seed uint64) []lkStep {
	s := &lkScript{Rand: rand.New(rand.NewPCG(seed, 73))}
	steps := []lkStep{s.admit(int(seed%uint64(len(lkCompared))), s.nextName()), s.next(lkJoins, nil)}
	actions := slices.Concat(lkJoins, lkPlainActions, slices.Repeat([]lkAction{(*lkScript).loseMessages}, 5), []lkAction{(*lkScript).interrupt, (*lkScript).interrupt, (*lkScript).replace})
	for range lkSteps {
		for _, a := range s.present {
			for _, t := range a.tracks {
				t.fresh = false
			}
		}
		steps = append(steps, s.next(actions, nil))
	}
	if a := s.pick(s.present[0]); a != nil && seed%4 == 1 {
		steps = append(steps, lkStep{text: a.name + " is killed", do: func(m *lkRun) { m.kill(a.name) }})
	}
	return append(steps,
		lkStep{text: "everybody is counted", do: func(*lkRun) {}, counts: true},
		lkStep{text: "the backend deletes the room", do: func(m *lkRun) { m.request(`await api.deleteRoom(name)`) }})
}

func (s *lkScript) next(actions []lkAction, away *lkActor) lkStep {
	for {
		if step, ok := actions[s.IntN(len(actions))](s, away); ok {
			return step
		}
	}
}

// pick returns a participant other than these, or nil.
func (s *lkScript) pick(not ...*lkActor) *lkActor {
	rest := slices.DeleteFunc(slices.Clone(s.present), func(a *lkActor) bool { return slices.Contains(not, a) })
	if len(rest) == 0 {
		return nil
	}
	return rest[s.IntN(len(rest))]
}

// pickTrack returns a track that everybody knows, or nil.
func (s *lkScript) pickTrack(a *lkActor) (kind string, t *lkScriptTrack) {
	if a == nil || len(a.tracks) == 0 {
		return "", nil
	}
	kind = slices.Sorted(maps.Keys(a.tracks))[s.IntN(len(a.tracks))]
	if a.tracks[kind].fresh {
		return "", nil
	}
	return kind, a.tracks[kind]
}

func (s *lkScript) nextName() string {
	s.joins++
	return fmt.Sprint("p", s.joins)
}

func (s *lkScript) remove(a *lkActor) {
	s.present = slices.DeleteFunc(s.present, func(o *lkActor) bool { return o == a })
}

// lkSequence makes one step of several.
func lkSequence(separator string, steps ...lkStep) lkStep {
	var texts []string
	for _, step := range steps {
		texts = append(texts, step.text)
	}
	return lkStep{text: strings.Join(texts, separator), do: func(m *lkRun) {
		for _, step := range steps {
			step.do(m)
		}
	}}
}

func (s *lkScript) admit(client int, name string) lkStep {
	a := &lkActor{name: name, client: lkCompared[client].name, with: lkCompared[client].lkClient, tracks: map[string]*lkScriptTrack{}}
	if len(s.present) > 0 && !slices.Contains(s.names, name) && s.IntN(5) == 0 {
		a.role = []string{"agent", "hidden participant"}[s.IntN(2)]
		a.barred = a.role != "agent"
	}
	s.present, s.names = append(s.present, a), append(s.names, name)
	steps := []lkStep{{text: strings.TrimSuffix(fmt.Sprintf("%s joins with %s as %s", name, a.client, a.role), " as "), do: func(m *lkRun) { m.join(a) }}}
	for _, kind := range []string{"microphone", "camera"} {
		if s.IntN(3) == 0 {
			continue
		}
		if step, ok := s.start(a, kind); ok {
			steps = append(steps, step)
		}
	}
	return lkSequence(", ", steps...)
}

func (s *lkScript) join(*lkActor) (lkStep, bool) {
	if len(s.present) >= lkLargest {
		return lkStep{}, false
	}
	return s.admit(s.IntN(len(lkCompared)), s.nextName()), true
}

// replace joins a second client with an identity.
func (s *lkScript) replace(*lkActor) (lkStep, bool) {
	a := s.pick(s.present[0])
	if a == nil || a.barred || a.role != "" {
		return lkStep{}, false
	}
	s.remove(a)
	return s.admit(s.IntN(len(lkCompared)), a.name), true
}

func (s *lkScript) leave(away *lkActor) (lkStep, bool) {
	a := s.pick(s.present[0], away)
	if a == nil || slices.ContainsFunc(slices.Collect(maps.Values(a.tracks)), func(t *lkScriptTrack) bool { return t.fresh }) {
		return lkStep{}, false
	}
	s.remove(a)
	if s.IntN(4) == 0 {
		return lkStep{text: "the backend removes " + a.name, do: func(m *lkRun) { m.request(`await api.removeParticipant(name, %q)`, a.name) }}, true
	}
	return lkStep{text: a.name + " leaves", do: func(m *lkRun) { m.leave(a.name) }}, true
}

func (s *lkScript) start(a *lkActor, kind string) (lkStep, bool) {
	if a == nil || a.barred || a.tracks[kind] != nil || kind == "camera" && a.with.isGo() {
		return lkStep{}, false
	}
	a.tracks[kind] = &lkScriptTrack{off: map[*lkActor]string{}, fresh: true}
	s.labels++
	args := map[string]any{"pitch": 300 + 50*(s.labels%16), "label": s.labels, "width": 64, "height": 48, "rate": 5, "simulcast": false}
	return lkStep{text: a.name + " publishes its " + kind, do: func(m *lkRun) { m.publish(a.name, kind, args) }}, true
}

func (s *lkScript) publish(away *lkActor) (lkStep, bool) {
	return s.start(s.pick(away), []string{"microphone", "camera"}[s.IntN(2)])
}

func (s *lkScript) unpublish(away *lkActor) (lkStep, bool) {
	a := s.pick(away)
	kind, t := s.pickTrack(a)
	if t == nil {
		return lkStep{}, false
	}
	delete(a.tracks, kind)
	return lkCallStep(a, a.name+" unpublishes its "+kind, "unpublish", map[string]any{"kind": kind}), true
}

func lkCallStep(a *lkActor, text, function string, args map[string]any) lkStep {
	return lkStep{text: text, do: func(m *lkRun) { m.peers[a.name].call(function, args, nil) }}
}

func (s *lkScript) mute(away *lkActor) (lkStep, bool) { return s.muteOf(s.pick(away)) }

// muteOf leaves the Node SDK out, which can neither mute nor disable a track.
func (s *lkScript) muteOf(a *lkActor) (lkStep, bool) {
	kind, t := s.pickTrack(a)
	if t == nil || !a.with.isGo() && !a.with.isPhone() {
		return lkStep{}, false
	}
	t.muted = !t.muted
	verb := map[bool]string{true: "mutes", false: "unmutes"}[t.muted]
	return lkCallStep(a, fmt.Sprintf("%s %s its %s", a.name, verb, kind), "mute", map[string]any{"kind": kind, "on": t.muted}), true
}

func (s *lkScript) choose(away *lkActor) (lkStep, bool) { return s.choiceOf(s.pick(away)) }

// choiceOf turns a track off or on for a participant.
func (s *lkScript) choiceOf(a *lkActor) (lkStep, bool) {
	from := s.pick(a)
	kind, t := s.pickTrack(from)
	if a == nil || t == nil {
		return lkStep{}, false
	}
	function, on := t.off[a]
	if delete(t.off, a); !on {
		if function = "subscribe"; (a.with.isGo() || a.with.isPhone()) && s.IntN(2) == 0 {
			function = "enable"
		}
		t.off[a] = function
	}
	verb := map[string]string{"subscribe": "unsubscribes from", "enable": "disables"}[function]
	if on {
		verb = map[string]string{"subscribe": "subscribes to", "enable": "enables"}[function]
	}
	return lkCallStep(a, fmt.Sprintf("%s %s the %s of %s", a.name, verb, kind, from.name), function, map[string]any{"from": from.name, "kind": kind, "on": on}), true
}

// administer is a request of the backend, which may also concern a participant that loses messages.
func (s *lkScript) administer(away *lkActor) (lkStep, bool) {
	request := func(text, code string, args ...any) (lkStep, bool) {
		return lkStep{text: "the backend " + text, do: func(m *lkRun) { m.request(code, args...) }}, true
	}
	s.labels++
	a, value := s.pick(), fmt.Sprint("v", s.labels)
	switch kind, t := s.pickTrack(a); {
	case t != nil && !t.muted && s.IntN(2) == 0 && (a != away || !a.with.isGo()): // see differences.txt
		t.muted = true
		return request(fmt.Sprintf("mutes the %s of %s", kind, a.name), `const { tracks } = await api.getParticipant(name, %q);
			await api.mutePublishedTrack(name, %[1]q, tracks.find((t) => t.name === %q).sid, true)`, a.name, kind)
	case t != nil && a != away && s.IntN(3) == 0:
		a.barred, a.tracks = true, nil
		return request("withdraws canPublish from "+a.name, `await api.updateParticipant(name, %q, {permission: {canSubscribe: true, canPublishData: true}})`, a.name)
	case s.IntN(2) == 0:
		return request("sets the room's metadata to "+value, `await api.updateRoomMetadata(name, %q)`, value)
	}
	return request(fmt.Sprintf("sets an attribute of %s to %s", a.name, value), `await api.updateParticipant(name, %q, {attributes: {role: %q}})`, a.name, value)
}

// loseMessages has a proxy lose all that a websocket carries after a random point, and then cut it.
func (s *lkScript) loseMessages(*lkActor) (lkStep, bool) {
	a, passed := s.present[s.IntN(2)*s.IntN(len(s.present))], s.IntN(2)*s.IntN(6)
	actions := lkPlainActions
	if passed == 0 { // otherwise the fate of its requests would depend on how many messages a server sends
		actions = append(slices.Clone(actions),
			func(s *lkScript, _ *lkActor) (lkStep, bool) { return s.choiceOf(a) }, func(s *lkScript, _ *lkActor) (lkStep, bool) { return s.muteOf(a) })
	}
	var inner []lkStep
	for joins, n := s.joins, 1+s.IntN(3); len(inner) < n; {
		possible := actions
		if s.joins == joins { // a second join could outlast the 15 s for which a client waits for a pong
			possible = slices.Concat(lkJoins, actions)
		}
		step := s.next(possible, a)
		inner = append(inner, lkStep{text: step.text, do: func(m *lkRun) {
			step.do(m)
			time.Sleep(300 * time.Millisecond) // lets the server write the messages that are to be lost
		}})
	}
	during := lkSequence("; ", inner...)
	return lkStep{
		text: fmt.Sprintf("%s loses all but %d messages while: %s", a.name, passed, during.text),
		do:   func(m *lkRun) { m.loseMessages(a.name, passed, during.do) },
	}, true
}

func (s *lkScript) interrupt(*lkActor) (lkStep, bool) {
	a := s.pick()
	if s.IntN(3) == 0 {
		return lkStep{text: a.name + " is suspended for 6 s", do: func(m *lkRun) { m.suspend(a.name, 6*time.Second) }}, true
	}
	return lkStep{text: a.name + " changes its network", do: func(m *lkRun) { m.changeNetwork(a.name) }}, true
}
