//go:build e2e

package browser

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
)

// lkClass has twelve participants on two nodes. The first six speak, two in each group, because
// decoding twelve voices twelve times would take more than a core.
type lkClass struct {
	t       *testing.T
	backend *lkBackend
	peers   []*lkPeer
	voices  []lkMedia
	rooms   []string // of each
	atOnce  int      // requests of the backend
}

// lkClassSDKs is how many of a class, the first ones, run in Chromium or Node.
const lkClassSDKs = 3

func startLiveKitClass(t *testing.T, atOnce int) *lkClass {
	l, backend := startLiveKitBackend(t, lkSetup{nodes: 2})
	backend.use(l.node(0), "class", false)
	backend.run(`for (const room of [name, "group 0", "group 1", "group 2"]) await api.createRoom({name: room, departureTimeout: 600})`)

	c := &lkClass{t: t, backend: backend, atOnce: atOnce}
	clients := slices.Concat([]lkClient{lkChromium, lkNode, lkChromiumTwo}, slices.Repeat([]lkClient{lkGo, lkGoOne, lkGoOne}, 3))
	for i, with := range clients {
		c.peers, c.rooms = append(c.peers, l.join(t, with, fmt.Sprint("pupil", i), lkJoin{at: l.node(i)})), append(c.rooms, "class")
	}
	for _, p := range c.peers[:6] {
		c.voices = append(c.voices, p.microphone())
	}
	return c
}

func (c *lkClass) split()     { c.moveAll(func(i int) string { return fmt.Sprint("group ", i%3) }) }
func (c *lkClass) bringBack() { c.moveAll(func(int) string { return "class" }) }

// moveAll waits until each participant hears exactly its group.
func (c *lkClass) moveAll(destination func(int) string) {
	c.t.Helper()
	var moves [][]string
	for i, p := range c.peers {
		moves = append(moves, []string{c.rooms[i], p.name, destination(i)})
		c.rooms[i] = destination(i)
	}

	for batch := range slices.Chunk(moves, c.atOnce) {
		list, _ := json.Marshal(batch)
		c.backend.run(`await Promise.all(%s.map(async ([from, identity, to]) => {
			await api.moveParticipant(from, identity, to);
			await api.getParticipant(to, identity);
		}))`, list)
	}
	c.allHearTheirGroups()
}

func (c *lkClass) allHearTheirGroups() {
	c.t.Helper()
	for i, p := range c.peers {
		var others []string
		var voices []lkMedia
		for j, other := range c.peers {
			if j == i || c.rooms[j] != c.rooms[i] {
				continue
			}
			others = append(others, other.name)
			if j < len(c.voices) {
				voices = append(voices, c.voices[j])
			}
		}

		slices.Sort(others)
		p.hasExactly(others, voices)
	}
}

// hasExactly waits until a participant knows only the others, which are sorted, and decodes only the voices.
func (p *lkPeer) hasExactly(others []string, voices []lkMedia) {
	p.t.Helper()
	what := fmt.Sprint("has exactly ", others)
	if !p.with.isGo() {
		p.decodes(voices...)
		p.until(what, func(v lkView) bool {
			return len(v.Tracks) == len(voices) && slices.Equal(slices.Sorted(slices.Values(v.Participants)), others)
		})
		return
	}

	testkit.Within(p.t, mediaLimit, p.name+" "+what, paced(func() bool {
		var v lkObservation
		p.call("observe", nil, &v)
		if strings.HasPrefix(v.State, "disconnected") {
			p.t.Fatalf("%s is %s", p.name, v.State)
		}

		isMissing := func(m lkMedia) bool {
			tracks := v.Others[m.from].Tracks
			return len(tracks) != 1 || tracks[0].Decoded != m.pitch
		}
		return slices.Equal(slices.Sorted(maps.Keys(v.Others)), others) && !slices.ContainsFunc(voices, isMissing)
	}))
}

func TestLiveKitBreakoutGroups(t *testing.T) {
	overlap(t, heavy)
	c := startLiveKitClass(t, 4)
	c.allHearTheirGroups()
	c.split()
	c.bringBack()

	for _, p := range c.peers[:lkClassSDKs] {
		p.never("Disconnected")
		var name string
		p.evaluate("room.name", &name)
		if moves := p.look().emitted("Moved"); moves != 2 || name != "class" {
			t.Errorf("%s is in %q after %d events of a move", p.name, name, moves)
		}
	}
}

// An SDK that is asked to leave while it publishes its tracks again forgets them.
func TestLiveKitMovesInARowKeepTheMicrophone(t *testing.T) {
	overlap(t, light)
	l, backend := startLiveKitBackend(t, lkSetup{nodes: 1})
	backend.use(l.node(0), "class", false)
	teacher, pupil := l.join(t, lkNode, "teacher", lkJoin{at: l.node(0)}), l.join(t, lkNode, "pupil", lkJoin{at: l.node(0)})
	voice := pupil.microphone()
	teacher.decodes(voice)

	backend.run(`for (const [from, to] of [[name, "group"], ["group", name], [name, "group"], ["group", name]]) {
		await api.moveParticipant(from, "pupil", to);
		const {tracks} = await api.getParticipant(to, "pupil");
		if (tracks.length !== 1) throw new Error(to + " lists " + tracks.length + " tracks");
	}`)
	teacher.hasExactly([]string{"pupil"}, []lkMedia{voice})
}

// An SDK that is asked to leave while it resumes joins its old room again.
func TestLiveKitMoveDuringAResume(t *testing.T) {
	overlap(t, light)
	for _, c := range []struct {
		with lkClient
		rtt  float64
	}{{lkNode, 0}, {lkNode, 400}, {lkChromiumTwo, 0}} {
		t.Run(fmt.Sprint(c.with, " ", c.rtt, " ms"), func(t *testing.T) {
			l, backend := startLiveKitBackend(t, lkSetup{nodes: 1, path: netem.Shape{Delay: c.rtt / 2}})
			backend.use(l.node(0), "class", false)
			pupil := l.join(t, c.with, "pupil", lkJoin{at: l.node(0)})
			pupil.microphone()

			from := "class"
			for _, ms := range []time.Duration{0, 200, 1000, 2000} {
				to := fmt.Sprintf("after %d ms", ms)
				backend.run(`while ((await api.getParticipant(%q, "pupil")).tracks.length !== 1) await new Promise((r) => setTimeout(r, 100))`, from)
				pupil.link.cut()
				time.Sleep(ms * time.Millisecond)

				began := time.Now()
				backend.run(`await api.moveParticipant(%q, "pupil", %q)`, from, to)
				t.Logf("%s, the move takes %v", to, time.Since(began))
				from = to
			}

			pupil.never("Disconnected")
			backend.run(`while ((await api.getParticipant(%q, "pupil")).tracks.length !== 1) await new Promise((r) => setTimeout(r, 100))`, from)
		})
	}
}
