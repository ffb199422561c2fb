// Package transcript_test compares what package sfu says to clients and to other nodes with the files
// in testdata. It uses only exported names, so it holds across changes of that package's structure.
//
// After an intended change, rewrite the files and review their diff:
//
//	go test -tags nomsgpack ./sfu/transcript -update
package transcript_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

var update = flag.Bool("update", false, "rewrite the files in testdata")

// scenario is a room whose clients act one at a time.
//
// A transcript lists each step's events by client, because only their order on one websocket is
// defined. "->" is an event of the client, "<-" one of the server, and "<~" a sample of those that
// depend on timing. Lines of "room" are calls of RoomOptions.Events and OneOffer.Lost.
type scenario struct {
	t       *testing.T
	lab     *sfupeer.Lab
	room    *sfu.Room
	clients []*client
	text    strings.Builder

	mu       sync.Mutex
	reported []string // in the current step
}

func newScenario(t *testing.T) *scenario {
	s := &scenario{t: t, lab: sfupeer.NewLab(t, func(o *sfu.EngineOptions) { o.RawMetadata = true })}
	s.room = s.lab.Room(sfu.RoomOptions{Events: func(e sfu.Event) { s.report(describeRoomEvent(e)) }})
	return s
}

func describeRoomEvent(e sfu.Event) string {
	track := func(endpoint string, t sfu.TrackInfo) string {
		return fmt.Sprintf("%T %s/%s %s %s %s source=%q mutedBy=%q", e, endpoint, t.ID, t.Kind, t.Codec, metadataText(t.Metadata), t.Source, t.MutedBy)
	}
	switch e := e.(type) {
	case sfu.TrackAdded:
		return track(e.Endpoint, e.Track)
	case sfu.TrackRemoved:
		return track(e.Endpoint, e.Track)
	case sfu.TrackMetadataUpdated:
		return track(e.Endpoint, e.Track)
	case sfu.EndpointMetadataUpdated:
		return fmt.Sprintf("%T %s %s", e, e.Endpoint, metadataText(e.Metadata))
	}
	return fmt.Sprintf("%T %v", e, e)
}

func metadataText(metadata any) string {
	if metadata == nil {
		return "null"
	}
	return fmt.Sprintf("%s", metadata)
}

func (s *scenario) report(line string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reported = append(s.reported, line)
}

// newClient returns a client that has no peer yet.
func (s *scenario) newClient(id string, k kind) *client {
	c := &client{kind: k, t: s.t, id: id, log: newClientLog(s.t), rules: sfu.Rules{Permissions: sfu.DefaultPermissions()}}
	s.clients = append(s.clients, c)
	return c
}

// addPeer gives the client a new peer and a websocket.
func (s *scenario) addPeer(c *client, o sfu.PeerOptions) {
	s.t.Helper()
	o.ID = c.id
	o.Simulcast = true
	peer, err := s.room.AddPeer(o)
	check(s.t, err)
	c.peer = peer
	peer.SetRules(c.rules)
	peer.Attach(c.openSocket())
}

func (s *scenario) join(c *client) {
	s.t.Helper()
	s.addPeer(c, sfu.PeerOptions{})
	c.connect()
	c.await("connected")
}

// remove closes the client's peer, as the end of its websocket does.
func (s *scenario) remove(c *client) {
	c.socket = nil
	c.peer.Close()
}

// step records an action, and the negotiations that follow from it. Each of the further functions
// waits for an effect that no event of the protocol announces.
func (s *scenario) step(title string, action func(), effects ...func()) {
	s.t.Helper()
	s.t.Log("step:", title)
	action()
	s.settle()
	for _, await := range effects {
		await()
		s.settle()
	}
	fmt.Fprintf(&s.text, "== %s\n", title)
	for _, c := range s.clients {
		for _, line := range slices.Concat(c.log.lines, c.log.effects) {
			fmt.Fprintf(&s.text, "%-6s %s\n", c.id, line)
		}
		c.log.lines = nil
		c.log.effects = nil
		c.log.transient = nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, line := range s.reported {
		fmt.Fprintf(&s.text, "%-6s %s\n", "room", line)
	}
	s.reported = nil
	s.text.WriteString("\n")
}

// settle runs the pending negotiations, one at a time and each in a room at rest.
func (s *scenario) settle() {
	s.t.Helper()
	const maxRounds = 20
	for range maxRounds {
		// The first pass ends what each peer does, and the second what that causes in the others.
		for range 2 {
			for _, c := range s.clients {
				c.flush()
			}
		}
		at := slices.IndexFunc(s.clients, func(c *client) bool { return c.asked != nil && c.socket != nil })
		if at < 0 {
			return
		}
		s.clients[at].negotiate()
	}
	s.t.Fatalf("the server still requests offers after %d rounds", maxRounds)
}

// flows is the effect that the client receives media on some m-lines.
func flows(c *client, mids ...string) func() {
	return func() {
		c.t.Helper()
		for _, mid := range mids {
			before := c.media.packetsOn(mid)
			if _, ok := wait.Poll(func() bool { return c.media.packetsOn(mid) >= before+3 }); !ok {
				c.flush()
				var events []string
				for _, e := range c.log.transient {
					events = append(events, e.Type+" "+string(e.Data))
				}
				c.t.Fatalf("%s receives no media on mid %s. Its events that depend on timing: %s", c.id, mid, slices.Compact(events))
			}
		}
		c.log.effects = append(c.log.effects, "receives media on mid "+strings.Join(mids, ", "))
	}
}

// notified is the effect that the client gets an event that depends on timing, and contains a text.
func notified(c *client, name, text string) func() {
	return func() {
		c.t.Helper()
		wait.For(c.t, fmt.Sprintf("%s receives %s with %s", c.id, name, text), func() bool {
			c.flush()
			at := slices.IndexFunc(c.log.transient, func(e event) bool { return e.Type == name && strings.Contains(string(e.Data), text) })
			if at >= 0 {
				c.log.effects = append(c.log.effects, c.log.format("<~", c.log.transient[at])...)
			}
			return at >= 0
		})
	}
}

// receives is the effect that each client gets an event in this step which a flush cannot await,
// because a timer or a closed peer causes it.
func receives(name string, clients ...*client) func() {
	return func() {
		for _, c := range clients {
			c.t.Helper()
			if !slices.ContainsFunc(c.log.lines, func(line string) bool { return strings.HasPrefix(line, "<- "+name) }) {
				c.await(name)
			}
		}
	}
}

// golden returns the content of a file in testdata. With -update, it writes current there first.
func golden(t *testing.T, name string, current []byte) []byte {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		check(t, os.WriteFile(path, current, 0o644))
	}
	text, err := os.ReadFile(path)
	check(t, err)
	return text
}

// compare reports each step of the transcript that differs from the file.
func (s *scenario) compare(name string) {
	s.t.Helper()
	text := strings.TrimSuffix(s.text.String(), "\n")
	got := strings.Split(text, "\n\n")
	want := strings.Split(string(golden(s.t, name, []byte(text))), "\n\n")
	if len(got) != len(want) {
		s.t.Errorf("%s has %d steps, and the scenario %d", name, len(want), len(got))
	}
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			s.t.Errorf("%s differs:\n%s", name, difference(strings.Split(want[i], "\n"), strings.Split(got[i], "\n")))
		}
	}
}

// difference shows a step's title, and its lines from the first to the last that differ.
func difference(want, got []string) string {
	lines := []string{want[0]}
	for len(want) > 0 && len(got) > 0 && want[0] == got[0] {
		want, got = want[1:], got[1:]
	}
	for len(want) > 0 && len(got) > 0 && want[len(want)-1] == got[len(got)-1] {
		want, got = want[:len(want)-1], got[:len(got)-1]
	}
	for _, line := range want {
		lines = append(lines, "- "+line)
	}
	for _, line := range got {
		lines = append(lines, "+ "+line)
	}
	return strings.Join(lines, "\n")
}
