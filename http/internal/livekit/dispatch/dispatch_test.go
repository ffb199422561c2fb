package dispatch

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func sample(t *testing.T) room.Room {
	text, err := os.ReadFile("../../../../testdata/formats/agents-1/attributes.json")
	if err != nil {
		t.Fatal(err)
	}
	return room.Room{ID: "lesson", Attributes: roomattr.Decode(room.Attributes(text))}
}

func TestReadsFormat1(t *testing.T) {
	var got []string
	records := Read(sample(t))
	for _, d := range records.Dispatches {
		got = append(got, fmt.Sprintf("%s %s %s %t", d.Id, d.AgentName, d.Metadata, records.Waits(d.Id, "")))
	}
	if want := []string{"AD_SAMPLE00 tutor maths false", "AD_API notes short true"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	want := Job{ID: "AJ_2", Dispatch: "AD_API", Agent: "notes", Worker: "AW_2", Identity: "two", State: Lost, Error: "gone", Started: 3000, Updated: 4000}
	if len(records.Jobs) != 2 || records.Jobs[1] != want {
		t.Errorf("got %+v", records.Jobs)
	}
}

// One side has taken AJ_2 for lost, and the other has started AJ_3 beside AJ_1.
func TestPartitionHeals(t *testing.T) {
	r := sample(t)
	r.Attributes = roomattr.Apply(r.Attributes, Job{ID: "AJ_3", Dispatch: "AD_SAMPLE00", Identity: "three", State: Running, Started: 5000}.Store())
	for _, name := range []string{"one", "two", "three"} {
		r.Peers = append(r.Peers, room.Peer{ID: name, Status: room.Connected, Identity: room.Identity{Subject: name, Attributes: `{"livekitKind":"agent"}`}})
	}
	d, now := New(nil), time.Unix(10, 0)
	plan := d.Visit(r, now)
	r.Attributes = roomattr.Apply(r.Attributes, plan.Changes)
	if len(plan.Terminate) != 1 || plan.Terminate[0].ID != "AJ_3" || Read(r).Jobs[1].State != Running {
		t.Errorf("got %+v", plan)
	}
	if plan = d.Visit(r, now.Add(removalWait)); !slices.Equal(plan.Remove, []string{"three"}) {
		t.Errorf("got %+v", plan)
	}
}

func TestDispatchWithoutWorkerIsReportedOnce(t *testing.T) {
	d, r := New(nil), sample(t)
	var got []string
	for second := range int64(20) {
		got = append(got, d.Visit(r, time.Unix(second, 0)).Unserved...)
	}
	if !slices.Equal(got, []string{"notes"}) || d.Waiting() != 1 {
		t.Errorf("reported %q, and %d wait", got, d.Waiting())
	}
}

// A room's owner does this once a second.
func BenchmarkRead(b *testing.B) {
	for _, kib := range []int{0, 64, 512} {
		b.Run(fmt.Sprint(kib, "KiB"), func(b *testing.B) {
			r := room.Room{Attributes: Store(&lkpb.AgentDispatch{Id: "AD_1", Metadata: strings.Repeat("x", kib<<10), State: &lkpb.AgentDispatchState{}})}
			for b.Loop() {
				Read(r)
			}
		})
	}
}
