package mixed

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
)

// documentedDifference rewrites a step of the plain node and of another layout, so that they are equal.
type documentedDifference struct {
	page    string // that documents it
	applies func(layout, transcriptStep) bool
	rewrite func(lines []string) []string
}

// documentedDifferences are all that the manual allows. Any other difference is a fault of the server.
func documentedDifferences() []documentedDifference {
	return []documentedDifference{
		{
			"docs/cluster/spanning-rooms.md#choice-of-the-media-node",
			func(l layout, _ transcriptStep) bool { return l.spans() },
			replaceText(`"node":"\*",`, ""),
		},
		{
			"docs/reference/cluster.md#room-placement",
			func(l layout, _ transcriptStep) bool { return l.routing == "transparent" },
			replaceText(`,"fishjam_address":"\*","node":"\*"`, ""),
		},
		{
			"docs/reference/state.md#persistent-rooms",
			func(l layout, s transcriptStep) bool { return !l.spans() && s.restarts() },
			withoutReportedPause,
		},
		{
			"docs/reference/state.md#persistent-rooms", // a room whose last invitation has expired meanwhile
			func(l layout, s transcriptStep) bool { return !l.spans() && s.action == actionKill },
			replaceText(`room_crashed (\S+)( \{"reason":"node_lost"\})?|room_deleted (\S+)( \{\})?`, "room_ended $1$3"),
		},
		{
			"docs/cluster/how-it-works.md#routing-modes", // a peer's address is that of its room's node, which a later room of that id may not be on
			func(l layout, _ transcriptStep) bool { return !l.spans() },
			replaceText(`1000 "room not found"`, `1000 "peer not found"`),
		},
		{
			"docs/reference/compat.md", // a websocket on another node than its room
			func(l layout, s transcriptStep) bool { return !l.spans() && s.action == actionRestart },
			replaceText(`1000 "Room stopped"`, `1012 "Server restarts, connect again"`),
		},
	}
}

func replaceText(pattern, replacement string) func([]string) []string {
	text := regexp.MustCompile(pattern)
	return func(lines []string) []string {
		for i, line := range lines {
			lines[i] = text.ReplaceAllString(line, replacement)
		}
		return lines
	}
}

// withoutReportedPause deletes the end and the new beginning of each room that a restart has restored.
func withoutReportedPause(lines []string) []string {
	var kept []string
	for i, line := range lines {
		words := append(strings.Fields(line), "", "")
		source, kind, room := words[0], words[1], words[2]
		has := func(lines []string, kind string) bool {
			return slices.ContainsFunc(lines, func(l string) bool { return strings.HasPrefix(l+" ", source+" "+kind+" "+room+" ") })
		}
		ends := (kind == "peer_deleted" || kind == "room_crashed") && has(lines[i:], "room_crashed") && has(lines[i:], "room_created")
		begins := (kind == "room_created" || kind == "peer_added") && has(lines[:i+1], "room_created")
		if !ends && !begins {
			kept = append(kept, line)
		}
	}
	// The events of peers were sorted between those that are now deleted.
	peer := regexp.MustCompile(`^(?:event|webhook|socket): (?:peer|track)_\S+ (\S+) .*?\b(id\d+)`)
	for i := 1; i < len(kept); i++ {
		for j := i; j > 0; j-- {
			a, b := peer.FindStringSubmatch(kept[j-1]), peer.FindStringSubmatch(kept[j])
			if a == nil || b == nil || a[0][0] != b[0][0] || a[1] != b[1] || a[2] <= b[2] {
				break
			}
			kept[j-1], kept[j] = kept[j], kept[j-1]
		}
	}
	return kept
}

// TestLayoutsAgree runs the same seeded actions, timers and restarts against a plain node, a spanning node and a cluster in each
// routing mode. Backends and clients must see the same responses, lists, events and close reasons in all of them.
func TestLayoutsAgree(t *testing.T) {
	succeeded := map[string]bool{}
	for number := range simlab.Seeds(t, 3, 100) {
		t.Run(fmt.Sprint("seed ", number), func(t *testing.T) {
			var reference *transcript
			for i, l := range layouts() {
				if l.routing == "by id" && !usesServerIDs(number) {
					continue
				}
				switch got := recordLayout(t, l, number); {
				case got == nil: // it has failed, or -run excludes it
				case i == 0:
					reference = got
					for action, ok := range got.succeeded {
						succeeded[action] = succeeded[action] || ok
					}
				case reference != nil:
					if difference := firstDifference(reference, got, l); difference != "" {
						t.Errorf("%s differs from plain in %s\nrerun: FJORD_SEED=%d go test -tags nomsgpack -run TestLayoutsAgree ./test/e2e/mixed", l.name, difference, number)
					}
				}
			}
		})
	}
	if os.Getenv("FJORD_SEED") != "" || testkit.Soak() { // only the fixed seeds are known to cover every action
		return
	}
	for _, action := range append(layoutActions(), layoutAction{name: actionRestart}, layoutAction{name: actionKill}) {
		if !succeeded[action.name] {
			t.Errorf("the action %q has not succeeded with any seed", action.name)
		}
	}
}

// recordLayout uses a subtest of its own, so that a difference does not print the logs of all nodes.
func recordLayout(t *testing.T, l layout, number uint64) (recorded *transcript) {
	t.Helper()
	t.Run(l.name, func(t *testing.T) {
		simlab.Simulate(t, func(t *testing.T) { recorded = runScript(startLayout(t, l, number), number) })
	})
	if folder := os.Getenv("FJORD_TRANSCRIPTS"); folder != "" && recorded != nil {
		if err := os.MkdirAll(folder, 0o750); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(folder, fmt.Sprintf("%d-%s.txt", number, l.name)), []byte(recorded.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return recorded
}

// firstDifference describes the first step that differs, after the two steps before it. It is empty if there is none.
func firstDifference(reference, other *transcript, l layout) string {
	for i, step := range reference.steps {
		want, got := withoutDocumented(step, l), withoutDocumented(other.steps[i], l)
		if want.action == got.action && slices.Equal(want.lines, got.lines) {
			continue
		}
		var text strings.Builder
		line := 0
		for line < min(len(want.lines), len(got.lines)) && want.lines[line] == got.lines[line] {
			line++
		}
		fmt.Fprintf(&text, "step %d (%s):\n- %s\n+ %s\n\n", i+1, step.action, append(want.lines, "nothing")[line], append(got.lines, "nothing")[line])
		for before := max(0, i-2); before < i; before++ {
			text.WriteString(reference.steps[before].format(before))
		}
		return text.String() + "plain, " + want.format(i) + l.name + ", " + got.format(i)
	}
	return ""
}

func withoutDocumented(step transcriptStep, l layout) transcriptStep {
	step.lines = slices.Clone(step.lines)
	for _, d := range documentedDifferences() {
		if d.applies(l, step) {
			step.lines = d.rewrite(step.lines)
		}
	}
	return step
}
