package sfu_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/cli/mediaclient"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
)

func addViewer(t testing.TB, room *sfu.Room, id string) *sfu.Peer {
	t.Helper()
	p, err := room.AddPeer(sfu.PeerOptions{ID: id})
	if err != nil {
		t.Fatal(err)
	}
	p.SetRules(sfu.Rules{Permissions: sfu.DefaultPermissions(), Identity: sfu.Identity{Hidden: true}})
	return p
}

func mentions(c *sfupeer.Client, text string) bool {
	return slices.ContainsFunc(c.Events(), func(e mediaclient.Event) bool { return bytes.Contains(e.Data, []byte(text)) })
}

// Even with all permissions, nothing that a viewer does reaches the others.
func TestHiddenViewer(t *testing.T) {
	t.Parallel()
	lab := sfupeer.NewLab(t)
	room := lab.Room(sfu.RoomOptions{})
	host, _ := lab.Join(room, "host", sfupeer.Options{Extensions: true})
	first := addViewer(t, room, "viewer1")
	viewer, other := lab.Attach(first, sfupeer.Options{Extensions: true}), lab.Attach(addViewer(t, room, "viewer2"), sfupeer.Options{})
	for c, id := range map[*sfupeer.Client]string{host: "talk", viewer: "viewer1-camera"} {
		if err := c.Publish(&sfupeer.Source{ID: id, Kind: "video", Codec: "VP8"}); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []*sfupeer.Client{viewer, other} {
		lab.Flows(c, "talk", 20)
		lab.Sound(c, "talk")
	}
	if err := viewer.Say("updateEndpointMetadata", false, map[string]any{"metadata": "renamed"}); err != nil {
		t.Fatal(err)
	}
	lab.Until("its own update and offer", viewer, func() bool { return mentions(viewer, "renamed") && negotiated(viewer, "viewer1-camera") })
	if room.Send(sfu.Message{From: "host", To: "viewer1", JSON: json.RawMessage(`"probe"`)}) {
		t.Error("a peer can tell that the viewer is there")
	}
	room.Send(sfu.Message{To: "viewer1", JSON: json.RawMessage(`"of the backend"`)})
	lab.Until("the backend's message", viewer, func() bool { return mentions(viewer, "of the backend") })

	first.Retire()
	first.Close()
	late, _ := lab.Join(room, "late", sfupeer.Options{})
	for _, c := range []*sfupeer.Client{host, other, late} {
		lab.Until("the last join", c, func() bool { return mentions(c, `"late"`) })
		if mentions(c, "viewer1") || c != other && mentions(c, "viewer2") {
			t.Errorf("%s knows of a viewer", c.ID())
		}
	}
}

// BenchmarkViewerJoin has the same result for any audience.
func BenchmarkViewerJoin(b *testing.B) {
	for _, audience := range []int{100, 10_000} {
		b.Run(fmt.Sprint(audience), func(b *testing.B) {
			room, connected := sfupeer.NewLab(b).Room(sfu.RoomOptions{}), make(chan struct{}, 1)
			join := func(n int) *sfu.Peer {
				p := addViewer(b, room, fmt.Sprint(n))
				p.Attach(func([]byte) { connected <- struct{}{} })
				if err := p.Receive([]byte(`{"type":"connect","data":{"metadata":{}}}`)); err != nil {
					b.Fatal(err)
				}
				<-connected
				return p
			}
			for n := range audience {
				join(n)
			}
			for b.Loop() {
				join(audience).Close()
			}
		})
	}
}
