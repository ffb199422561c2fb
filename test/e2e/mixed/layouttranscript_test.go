package mixed

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// transcript is what a backend and its clients have seen, without what differs between any two runs.
type transcript struct {
	steps     []transcriptStep
	succeeded map[string]bool // by action

	aliases map[string]string
	rooms   []string          // the ids that the server has chosen
	states  map[string]string // the last line of each subject of addState
}

type transcriptStep struct {
	action string
	lines  []string
}

var (
	randomID    = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)
	timeOrNode  = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z|(n\d@)?10\.77\.0\.\d+(:\d+)?`)
	longPadding = regexp.MustCompile(`x{100,}`)
)

func newTranscript() *transcript {
	return &transcript{succeeded: map[string]bool{}, aliases: map[string]string{}, states: map[string]string{}}
}

func (t *transcript) begin(action string) { t.steps = append(t.steps, transcriptStep{action: action}) }

func (s transcriptStep) restarts() bool { return s.action == actionRestart || s.action == actionKill }

func (t *transcript) inRestart() bool { return t.steps[len(t.steps)-1].restarts() }

func (t *transcript) add(subject, text string) {
	step := &t.steps[len(t.steps)-1]
	step.lines = append(step.lines, strings.TrimSpace(t.normalize(subject+": "+text)))
}

// addState adds a line unless the subject's last one was the same.
func (t *transcript) addState(subject, text string) {
	if text = t.normalize(text); t.states[subject] != text || t.inRestart() {
		t.states[subject] = text
		t.add(subject, text)
	}
}

// aliasRoom names a room whose id the server has chosen. With request routing, that id is no UUID.
func (t *transcript) aliasRoom(id string) { t.rooms = append(t.rooms, id) }

func (t *transcript) hasRoom(id string) bool { return slices.Contains(t.rooms, id) }

// normalize numbers ids in the order of their first appearance, and hides times and nodes.
func (t *transcript) normalize(text string) string {
	for i, id := range t.rooms {
		text = strings.ReplaceAll(text, id, fmt.Sprintf("room%02d", i+1))
	}
	text = randomID.ReplaceAllStringFunc(text, func(id string) string {
		if t.aliases[id] == "" {
			t.aliases[id] = fmt.Sprintf("id%02d", len(t.aliases)+1)
		}
		return t.aliases[id]
	})
	text = longPadding.ReplaceAllStringFunc(text, func(padding string) string { return fmt.Sprint("x*", len(padding)) })
	return timeOrNode.ReplaceAllString(text, "*")
}

func (t *transcript) compare(a, b string) int { return strings.Compare(t.normalize(a), t.normalize(b)) }

// sortAway is canonicalJSON for a meeting. A restart ends connections in any order, and so lists them in any.
func (t *transcript) sortAway(text string) string {
	var response struct {
		Data map[string]any `json:"data"`
	}
	if json.Unmarshal([]byte(text), &response) != nil || response.Data == nil {
		return canonicalJSON(text)
	}

	away, _ := response.Data["away"].([]any)
	slices.SortFunc(away, func(a, b any) int { return t.compare(jsonText(a), jsonText(b)) })
	return jsonText(response)
}

func (t *transcript) String() string {
	var text strings.Builder
	for i, step := range t.steps {
		text.WriteString(step.format(i))
	}
	return text.String()
}

func (s transcriptStep) format(index int) string {
	return fmt.Sprintf("step %d: %s\n  %s\n", index+1, s.action, strings.Join(s.lines, "\n  "))
}

// canonicalJSON sorts the fields of objects, and hides tokens. Other text stays as it is.
func canonicalJSON(text string) string {
	var value any
	if json.Unmarshal([]byte(text), &value) != nil {
		return text
	}
	hideTokens(value)
	return jsonText(value)
}

func hideTokens(value any) {
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			hideTokens(element)
		}
	case map[string]any:
		for name, field := range value {
			if slices.Contains([]string{"token", "url", "invitation", "streamKey"}, name) {
				value[name] = "*"
			}
			hideTokens(field)
		}
	}
}
