package sfu_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
	"github.com/fjord-media/fjord/sfu/signal"
)

// publications are the ids that a client may subscribe to, sorted.
func publications(c *sfupeer.Client) string {
	listed := map[string][]signal.Publication{}
	for _, e := range c.Events() {
		var connected struct{ Publications signal.Publications }
		switch e.Type {
		case "connected":
			_ = json.Unmarshal(e.Data, &connected)
		case "publications":
			_ = json.Unmarshal(e.Data, &connected.Publications)
		}
		if connected.Publications.Complete {
			clear(listed)
		}
		maps.Copy(listed, connected.Publications.Endpoints)
	}
	var ids []string
	for _, p := range slices.Concat(slices.Collect(maps.Values(listed))...) {
		ids = append(ids, p.TrackID)
	}
	slices.Sort(ids)
	return strings.Join(ids, " ")
}

func TestSelection(t *testing.T) {
	t.Parallel()
	lab := sfupeer.NewLab(t)
	room := lab.Room(sfu.RoomOptions{})
	attendees(t, room, 2)
	a, peer := lab.Join(room, "a", sfupeer.Options{Extensions: true, KeepPath: true, Change: func(event []byte) []byte {
		return bytes.Replace(event, []byte(`"fjordExtensions"`), []byte(`"fjordSelection":{"audio":true},"fjordExtensions"`), 1)
	}})
	has := func(received, listed string) {
		t.Helper()
		lab.Until(received+" of "+listed, a, func() bool {
			ids := slices.Sorted(maps.Keys(a.Tracks()))
			return strings.Join(ids, " ") == received && negotiated(a, ids...) && publications(a) == listed
		})
	}
	choose := func(s signal.Selection) {
		t.Helper()
		if err := a.Say("setSelection", false, s); err != nil {
			t.Fatal(err)
		}
	}
	has("mic0 mic1", "cam0 cam1 mic0 mic1")
	choose(signal.Selection{Endpoints: map[string]bool{"attendee1": true, "later": true}, Tracks: map[string]bool{"mic1": false, "cam0": true}})
	has("cam0 cam1", "cam0 cam1 mic0 mic1")
	later := crowd(t, room, "later", sfu.Audio, "opus", 1)
	has("cam0 cam1 later0", "cam0 cam1 later0 mic0 mic1")
	later.Leave()
	has("cam0 cam1", "cam0 cam1 mic0 mic1")

	allowed := &sfu.Subscriptions{Peers: []string{"attendee1"}, Except: []string{"cam1"}, Tracks: []string{"cam0"}}
	peer.SetRules(sfu.Rules{Permissions: sfu.DefaultPermissions(), Subscriptions: allowed})
	has("cam0", "cam0 mic1")
	choose(signal.Selection{Audio: true, Tracks: map[string]bool{"cam1": true, "mic0": true}})
	has("mic1", "cam0 mic1")

	tooMany := signal.Selection{Tracks: map[string]bool{}}
	for n := range signal.MaxSelected + 1 {
		tooMany.Tracks[fmt.Sprint(n)] = true
	}
	if a.Say("setSelection", false, tooMany) == nil {
		t.Error("a selection above the limit was taken")
	}
}

// A hidden viewer with a pool gets its selection on its slots.
func TestSelectionInAPool(t *testing.T) {
	t.Parallel()
	lab := sfupeer.NewLab(t)
	room := lab.Room(sfu.RoomOptions{})
	pool := sfupeer.Options{Extensions: true, KeepPath: true, Pool: &sfupeer.Pool{Audio: 2, Video: 2}}
	host, _ := lab.Join(room, "host", pool)
	viewer := lab.Attach(addViewer(t, room, "viewer"), pool)
	if err := viewer.Say("setSelection", false, signal.Selection{Tracks: map[string]bool{"wanted": true}}); err != nil {
		t.Fatal(err)
	}
	lab.Until("the selection", viewer, func() bool { return viewer.Count("publications") > 0 })
	for _, id := range []string{"other", "wanted"} {
		if err := host.Publish(&sfupeer.Source{ID: id, Kind: "audio", Codec: "opus", Level: 20}); err != nil {
			t.Fatal(err)
		}
	}
	lab.Until("the selected track", viewer, func() bool { return viewer.Received(viewer.SlotOf("wanted")).Packets >= 20 })
	lab.Until("both on offer", viewer, func() bool { return publications(viewer) == "other wanted" })
	if viewer.SlotOf("other") != "" || mentions(host, "viewer") {
		t.Error("the viewer gets what it has not selected, or is not hidden")
	}
}
