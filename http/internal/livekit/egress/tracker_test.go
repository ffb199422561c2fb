package egress

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// cluster has nodes that call each other directly, and one room.
type cluster struct {
	room.Service
	nodes      []*member
	components []room.Component
	webhooks   []string
}

type member struct {
	nodes.Cluster
	*Tracker
	cluster *cluster
	name    string
	down    bool
}

func (c *cluster) Get(context.Context, room.ID) (room.Room, error) {
	return room.Room{Components: c.components}, nil
}

func (c *cluster) DeleteComponent(_ context.Context, _ room.ID, id string) error {
	c.components = slices.DeleteFunc(c.components, func(c room.Component) bool { return c.ID == id })
	return nil
}

func (m *member) Self() nodes.Run        { return nodes.Run{Node: m.name} }
func (*member) Expected() []nodes.Member { return nil }
func (*member) Silent() []string         { return nil }

func (m *member) Others() (runs []nodes.Run) {
	for _, o := range m.cluster.nodes {
		if o != m && !o.down {
			runs = append(runs, o.Self())
		}
	}
	return runs
}

func (m *member) AskAll(ctx context.Context, request string, args []byte) (replies []nodes.Reply) {
	for _, o := range m.cluster.nodes {
		if o != m && !o.down {
			body, err := o.records.Serve(ctx, args)
			replies = append(replies, nodes.Reply{Node: o.name, Body: body, Err: err})
		}
	}
	return replies
}

func newCluster() *cluster {
	c, status := &cluster{}, regexp.MustCompile(`EGRESS_(\w+)|$`)
	for _, name := range []string{"a", "b", "c"} {
		m := &member{cluster: c, name: name}
		m.Tracker, _ = Open(Options{Records: sharedrecord.Options{Nodes: m, Logger: slog.Default()}, URL: func(room.ID) string { return "hook" }, Append: func(r eventlog.Record) {
			c.webhooks = append(c.webhooks, m.name+":"+status.FindStringSubmatch(string(r.Message))[1])
		}})
		c.nodes = append(c.nodes, m)
	}
	return c
}

func newRecord(kinds ...string) record {
	info, _ := proto.Marshal(&lkpb.EgressInfo{EgressId: "EG_1"})
	r := record{Egress: "EG_1", Room: "r", Info: info, Outputs: map[string]output{}}
	for _, kind := range kinds {
		r.Outputs[kind] = output{Stage: component.Starting, Updated: time.Now().UnixNano()}
	}
	return r
}

func (m *member) report(first record, kind string, stage component.Stage, err error) {
	time.Sleep(time.Millisecond)
	text, _ := json.Marshal(tag{first, kind})
	m.Report(component.Progress{Egress: string(text), Component: kind, Stage: stage, Err: err})
	m.Flush(context.Background())
}

func (c *cluster) pass(d time.Duration) {
	for range d / sweepPeriod {
		time.Sleep(sweepPeriod)
		for _, m := range c.nodes {
			if !m.down {
				m.sweep(context.Background(), c)
				m.Flush(context.Background())
			}
		}
	}
}

func (c *cluster) expect(t *testing.T, status, webhooks string) {
	t.Helper()
	for _, m := range c.nodes {
		if m.down {
			continue
		}
		got, err := API{Tracker: m.Tracker}.list(t.Context(), auth.Claims{}, &lkpb.ListEgressRequest{RoomName: "r"})
		var listed []string
		for _, info := range got.Items {
			listed = append(listed, strings.TrimPrefix(info.Status.String(), "EGRESS_"))
		}
		if err != nil || strings.Join(listed, " ") != status || strings.Join(c.webhooks, " ") != webhooks {
			t.Fatalf("%s lists %q (%v) after the webhooks %q, want %q after %q", m.name, listed, err, c.webhooks, status, webhooks)
		}
	}
}

func TestEgressEndsWithItsLastOutput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, first := newCluster(), newRecord("recording", "rtmp")
		a, b, late := c.nodes[0], c.nodes[1], c.nodes[2]
		c.components, late.down = []room.Component{{ID: "recording"}, {ID: "rtmp"}}, true
		for _, m := range []*member{a, b} { // the run after a move reports the same stages
			for _, stage := range []component.Stage{component.Starting, component.Active} {
				m.report(first, "recording", stage, nil)
				m.report(first, "rtmp", stage, nil)
			}
		}
		c.pass(2 * retention)
		b.report(first, "rtmp", component.Ended, errors.New("refused"))
		c.expect(t, "ACTIVE", "a: a:ACTIVE")
		b.report(first, "recording", component.Ending, nil)
		b.report(first, "recording", component.Ended, nil)
		late.down = false
		c.pass(retention - time.Minute)
		c.expect(t, "FAILED", "a: a:ACTIVE b:ENDING b:FAILED")
		c.pass(2 * time.Minute)
		c.expect(t, "", "a: a:ACTIVE b:ENDING b:FAILED")
	})
}

func TestEgressOfALostNodeEnds(t *testing.T) {
	for _, returns := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			c, first := newCluster(), newRecord("recording")
			a := c.nodes[0]
			a.report(first, "recording", component.Active, nil)
			a.down = true
			c.pass(time.Minute)
			c.expect(t, "ENDING", "a: a:ACTIVE b:ENDING")
			if !returns {
				c.pass(lostFileWait)
				c.expect(t, "FAILED", "a: a:ACTIVE b:ENDING b:FAILED")
				return
			}
			a.down = false
			a.report(first, "recording", component.Ended, nil)
			c.pass(2 * lostFileWait)
			c.expect(t, "COMPLETE", "a: a:ACTIVE b:ENDING a:COMPLETE")
		})
	}
}

func TestEgressWithoutMediaEndsSoonAfterItsNodeHasReturned(t *testing.T) {
	for stage, after := range map[component.Stage]string{component.Starting: "FAILED", component.Active: "ENDING"} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster()
			owner := c.nodes[1]
			owner.report(newRecord("recording"), "recording", stage, nil)
			owner.down = true
			c.pass(10 * time.Minute)
			sent := strings.Join(c.webhooks, " ")

			owner.down = false
			c.pass(lostStreamWait) // its room may still return
			c.expect(t, "ENDING", sent)

			c.pass(sweepPeriod)
			if after == "FAILED" {
				sent += " a:FAILED"
			}
			c.expect(t, after, sent)
		})
	}
}

func TestStreamDoesNotResumeAfterItsEgressHasFailed(t *testing.T) {
	for absent := range 2 { // the node that sweeps, and another
		synctest.Test(t, func(t *testing.T) {
			c, first := newCluster(), newRecord("rtmp")
			owner := c.nodes[absent]
			owner.report(first, "rtmp", component.Active, nil)
			owner.down = true
			c.pass(2 * time.Minute)
			sent := strings.Join(c.webhooks, " ")
			c.expect(t, "FAILED", sent)
			owner.down, c.components = false, []room.Component{{ID: "rtmp"}}
			owner.report(first, "rtmp", component.Starting, nil)
			if c.pass(sweepPeriod); len(c.components) > 0 {
				t.Error("the stream runs again")
			}
			owner.report(first, "rtmp", component.Ended, nil)
			c.expect(t, "COMPLETE", sent)
		})
	}
}

func TestEgressWhoseNodeDiesDuringTheUploadEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster()
		c.nodes[0].report(newRecord("recording"), "recording", component.Ending, nil)
		c.pass(2 * lostFileWait)
		c.expect(t, "ENDING", "a: a:ENDING")
		c.nodes[0].down = true
		c.pass(lostFileWait + time.Minute)
		c.expect(t, "FAILED", "a: a:ENDING b:FAILED")
	})
}

func TestRecordsMergeInAnyOrder(t *testing.T) {
	random, first := rand.New(rand.NewPCG(1, 1)), newRecord("recording")
	for range 200 {
		var changes []record
		for i := range 4 {
			r := first.with("recording", output{
				Stage: component.Stage(1 + random.IntN(4)), Updated: int64(10*random.IntN(3) + i), Began: random.Int64N(3), Missing: random.Int64N(3), Size: int64(i),
			})
			r.Stopped, r.Told = random.Int64N(3), component.Stage(random.IntN(5))
			changes = append(changes, r)
		}
		merged := func() record {
			r := changes[0]
			for _, c := range changes {
				r = r.Merged(c)
			}
			return r
		}
		want := merged()
		if slices.Reverse(changes); !reflect.DeepEqual(merged(), want) {
			t.Fatalf("%+v and %+v", merged(), want)
		}
	}
}

func TestFileStartsWithItsFirstSample(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for sampled, want := range map[time.Duration]time.Duration{time.Second: time.Second, -time.Millisecond: 0} {
			m, first, requested := newCluster().nodes[0], newRecord("recording"), time.Now()
			text, _ := json.Marshal(tag{first, "recording"})
			time.Sleep(3 * time.Second)
			m.Report(component.Progress{Egress: string(text), Stage: component.Active, Began: requested.Add(sampled).UnixNano()})
			if got := time.Unix(0, m.records.Put(first).Outputs["recording"].Began).Sub(requested); got != want {
				t.Errorf("a file whose first sample is at %v starts at %v", sampled, got)
			}
		}
	})
}
