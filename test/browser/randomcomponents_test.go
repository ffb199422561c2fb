//go:build e2e

package browser

import (
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"slices"
)

// randomComponents is the model of a room's components. An id is empty while there is no such component.
type randomComponents struct {
	random          *rand.Rand // of its own, so a seed's other steps do not depend on it
	file, recording string
}

// componentStep sometimes adds or deletes one, in make soak. A recording runs only beside the file, because it
// would end by itself without a publisher.
func (m *randomMeeting) componentStep() {
	c := &m.components
	switch {
	case !soak() || c.random.IntN(4) > 0:
	case c.file == "" || c.recording == "" && c.random.IntN(3) == 0:
		m.toggleComponent(&c.file, "file", beepsFile)
	default:
		m.toggleComponent(&c.recording, "recording", `"format":"webm"`)
	}
}

func (m *randomMeeting) toggleComponent(id *string, kind, options string) {
	if *id != "" {
		m.t.Logf("the backend deletes the %s %.8s", kind, *id)
		m.change(http.MethodDelete, "component/"+*id, "")
		*id = ""
		return
	}
	var added struct{ Data struct{ ID string } }
	if err := json.Unmarshal([]byte(m.change(http.MethodPost, "component", `{"type":"`+kind+`","options":{`+options+`}}`)), &added); err != nil {
		m.t.Fatal(err)
	}
	*id = added.Data.ID
	m.t.Logf("the backend has added the %s %.8s", kind, *id)
}

// checkComponents compares the room's ids with those that the backend was given.
func (m *randomMeeting) checkComponents() {
	var room struct{ Components []struct{ ID string } }
	m.backend().Request(http.MethodGet, "/room/"+m.room, "", &room)
	want := slices.DeleteFunc([]string{m.components.file, m.components.recording}, func(id string) bool { return id == "" })
	if len(room.Components) != len(want) || slices.ContainsFunc(room.Components, func(c struct{ ID string }) bool { return !slices.Contains(want, c.ID) }) {
		m.t.Fatalf("the room has the components %v, want %v", room.Components, want)
	}
}
