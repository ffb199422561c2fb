package sfu_test

import (
	"fmt"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
)

// onlooker is an endpoint that notes the tracks which the room has when it joins.
type onlooker struct {
	id     string
	tracks []*sfu.Track
}

func (o *onlooker) Info() sfu.EndpointInfo {
	return sfu.EndpointInfo{ID: o.id, Type: sfu.TypeRecording}
}
func (o *onlooker) Evicted(error) {}

func (o *onlooker) Notify(n sfu.Notice) {
	if joined, ok := n.(sfu.Joined); ok {
		for _, other := range joined.Others {
			o.tracks = append(o.tracks, other.Tracks...)
		}
	}
}

// On one node a remote track replaces the local one, and on the other the reverse.
func TestTapsContinueThroughMoves(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		a, b, _ := movingRoom(t)
		mover, listener := travel(t, a, "mover"), travel(t, b, "listener")
		publish(t, mover.Client, audio("microphone"), video("camera"))
		b.Flows(listener.Client, "microphone", 25)
		b.Flows(listener.Client, "camera", 25)
		var taps []*sfu.Tap
		for i, node := range []*relayed{a, b} {
			o := &onlooker{id: fmt.Sprint("onlooker", i)}
			if err := node.room.AddEndpoint(o); err != nil || len(o.tracks) != 2 {
				t.Fatal(o.tracks, err)
			}
			for _, track := range o.tracks {
				tap := track.Tap(sfu.TapOptions{Packets: 4096, Continue: true})
				defer tap.Close()
				taps = append(taps, tap)
			}
		}
		b.Flows(listener.Client, "microphone", 50)
		rules := sfu.Rules{Permissions: sfu.DefaultPermissions()}
		for i := range 3 {
			nodes, names := []*relayed{a, b}, []string{"a", "b"}
			if i > 0 {
				mover.move(nodes[i%2], names[(i+1)%2], names[i%2], rules)
				b.Flows(listener.Client, "microphone", 100)
			}
			for _, tap := range taps {
				media, err := tap.Poll()
				if len(media) == 0 || tap.Finished() {
					t.Fatalf("after %d moves, %s has ended: %v", i, tap.Track().ID(), err)
				}
				for n, m := range media {
					if m.Fresh != (i == 0 && n == 0) {
						t.Errorf("after %d moves, %s has a gap before packet %d", i, tap.Track().ID(), n)
					}
				}
			}
		}
	})
}
