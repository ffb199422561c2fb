package roomactor

import (
	"context"
	"errors"
	"math"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/silentmedia"
)

// idle is a component that does nothing.
type idle struct{ component.Kind }

func (idle) Check(component.Options) (map[string]any, error) { return map[string]any{}, nil }

func (idle) Run(ctx context.Context, _ *component.Seat, _ component.Options) error {
	<-ctx.Done()
	return nil
}

// seatsOnly is media that accepts components.
type seatsOnly struct{ silentmedia.Room }

func (seatsOnly) NewRoom(MediaRoomOptions) (MediaRoom, error) { return seatsOnly{}, nil }

func (seatsOnly) AddPeer(MediaPeerOptions) (MediaPeer, error) { return nil, room.ErrNoMedia }

func TestComponentLimits(t *testing.T) {
	n := start(t)
	n.media, n.kinds = seatsOnly{}, map[string]component.Kind{room.ComponentFile: idle{}, room.ComponentHLS: idle{}}
	for _, id := range []room.ID{"r", "../r"} {
		if _, err := n.Create(timeout(t), room.Config{RoomID: id, VideoCodec: new("h264")}); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(what string, err, want error) {
		t.Helper()
		if !errors.Is(err, want) {
			t.Fatalf("%s: %v, want %v", what, err, want)
		}
	}
	stream := room.ComponentConfig{Type: room.ComponentHLS, Options: map[string]any{"subscribeMode": "manual"}}
	_, err := n.AddComponent(timeout(t), "../r", stream)
	expect("a stream outside of its directory", err, room.ErrInvalidID)
	_, err = n.AddComponent(timeout(t), "r", room.ComponentConfig{Type: room.ComponentFile, Options: map[string]any{"a": []any{strings.Repeat("x", 64<<10)}}})
	expect("large options", err, room.ErrTooLarge)

	hls, err := n.AddComponent(timeout(t), "r", stream)
	expect("a stream", err, nil)
	origins := make([]string, room.MaxOrigins)
	for i := range origins {
		origins[i] = strconv.Itoa(i)
	}
	expect("all origins", n.Subscribe(timeout(t), "r", hls.ID, origins), nil)
	expect("one more origin", n.Subscribe(timeout(t), "r", hls.ID, []string{"x"}), room.ErrTooLarge)

	for range room.MaxComponents - 1 {
		_, err = n.AddComponent(timeout(t), "r", room.ComponentConfig{Type: room.ComponentFile})
		expect("a component within the limit", err, nil)
	}
	_, err = n.AddComponent(timeout(t), "r", room.ComponentConfig{Type: room.ComponentFile})
	expect("one more component", err, room.ErrComponentLimit)
}

func TestLongTimeoutDoesNotOverflow(t *testing.T) {
	onSimulatedTime(t, func(t *testing.T) {
		n := start(t)
		id := n.create(t, room.Config{PeerlessPurgeTimeout: new(math.MaxInt)})
		time.Sleep(24 * time.Hour)
		if !n.Has(id) {
			t.Error("the room has ended")
		}
	})
}
