package egress

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// instantRoom has components that end as soon as they are deleted.
type instantRoom struct {
	onlyRoom
	tracker *Tracker
	tag     string
}

func (r *instantRoom) AddComponent(_ context.Context, _ room.ID, c room.ComponentConfig) (room.Component, error) {
	r.tag = fmt.Sprint(c.Options[component.EgressOption])
	r.tracker.Report(component.Progress{Egress: r.tag, Component: "c", Stage: component.Active})
	return room.Component{ID: "c"}, nil
}

func (r *instantRoom) DeleteComponent(context.Context, room.ID, string) error {
	r.tracker.Report(component.Progress{Egress: r.tag, Component: "c", Stage: component.Ended, Location: "talk.ogg"})
	return nil
}

type soleNode struct{ onlyNode }

func (soleNode) Others() []nodes.Run { return nil }

// startAndStop returns a function that also sweeps. The earlier egresses have had the same room and file.
func startAndStop(t testing.TB, earlier int) func() {
	tracker, err := Open(Options{Records: sharedrecord.Options{Nodes: soleNode{onlyNode{lab: &apiLab{}}}, Logger: slog.New(slog.DiscardHandler)}})
	if err != nil {
		t.Fatal(err)
	}
	service := &instantRoom{tracker: tracker}
	api := API{Tracker: tracker, Rooms: rooms.Rooms{Service: service}}

	var id string
	once := func() {
		req := &lkpb.RoomCompositeEgressRequest{RoomName: "talk", AudioOnly: true, FileOutputs: []*lkpb.EncodedFileOutput{{Filepath: "talk.ogg"}}}
		info, err := api.start(t.Context(), readRequest(req))
		if err == nil {
			_, err = api.stop(t.Context(), auth.Claims{}, &lkpb.StopEgressRequest{EgressId: info.EgressId})
		}
		if err != nil {
			t.Fatal(err)
		}
		id = info.EgressId
		tracker.sweep(t.Context(), service)
	}

	once()
	ended := tracker.records.Local(sharedrecord.Selection{ID: id})[0]
	if ended.stage(time.Now()) != component.Ended || len(ended.Keys) == 0 {
		t.Fatalf("the first egress is %+v", ended)
	}
	for i := range earlier {
		ended.Egress = fmt.Sprint("EG_", i)
		tracker.records.Put(ended)
	}
	tracker.Flush(t.Context())
	return once
}

func TestStartAndStopReadNoEndedEgress(t *testing.T) {
	few, many := testing.AllocsPerRun(20, startAndStop(t, 20)), testing.AllocsPerRun(20, startAndStop(t, 2000))
	if many > 1.1*few {
		t.Errorf("%v allocations after 20 egresses, and %v after 2,000", few, many)
	}
}

func BenchmarkStartAndStop(b *testing.B) {
	for _, earlier := range []int{200, 20_000} {
		b.Run(fmt.Sprint(earlier), func(b *testing.B) {
			once := startAndStop(b, earlier)
			for b.Loop() {
				once()
			}
		})
	}
}

func TestStandingLooksForRivalsOnlyWhenThereMayBeOne(t *testing.T) {
	tracker, err := Open(Options{Records: sharedrecord.Options{Nodes: soleNode{onlyNode{lab: &apiLab{}}}, Logger: slog.New(slog.DiscardHandler)}})
	if err != nil {
		t.Fatal(err)
	}
	service := &instantRoom{tracker: tracker}
	api := API{Tracker: tracker, Rooms: rooms.Rooms{Service: service}}

	req := &lkpb.RoomCompositeEgressRequest{RoomName: "talk", AudioOnly: true, FileOutputs: []*lkpb.EncodedFileOutput{{Filepath: "talk.ogg"}}}
	info, err := api.start(t.Context(), readRequest(req))
	looks := func(ask bool) bool { return tracker.Standing(t.Context(), service.tag, "", ask).Taken != nil }
	if err != nil || looks(false) || !looks(true) {
		t.Errorf("while it runs: %t, and if it asks the other nodes: %t, %v", looks(false), looks(true), err)
	}

	if _, err = api.stop(t.Context(), auth.Claims{}, &lkpb.StopEgressRequest{EgressId: info.EgressId}); err != nil || !looks(false) {
		t.Errorf("after its stop: %t, %v", looks(false), err)
	}
}
