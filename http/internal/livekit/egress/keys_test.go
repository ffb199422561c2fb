package egress

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"regexp"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// namesNode has every room. It exchanges no records with its peer, as if they were still in flight.
type namesNode struct {
	nodes.Cluster
	t        *testing.T
	tracker  *Tracker
	registry sharedrecord.Registry
	peer     *namesNode
	hangs    bool
	taken    string // the filePath of a component that has no record

	mu      sync.Mutex
	options []component.Options
}

func (*namesNode) Self() nodes.Run          { return nodes.Run{Node: "a"} }
func (*namesNode) Expected() []nodes.Member { return nil }
func (*namesNode) Silent() []string         { return nil }

func (n *namesNode) AskAll(ctx context.Context, request string, args []byte) []nodes.Reply {
	switch {
	case request != holdersRequest:
		return nil
	case n.peer.hangs:
		<-ctx.Done()
		return []nodes.Reply{{Node: "b", Err: ctx.Err()}}
	}
	time.Sleep(time.Millisecond)
	body, err := n.peer.registry.Handlers()[request](ctx, args)
	return []nodes.Reply{{Node: "b", Body: body, Err: err}}
}

type namesRooms struct {
	room.Service
	node *namesNode
}

func (namesRooms) Get(_ context.Context, id room.ID) (room.Room, error) {
	return room.Room{ID: id}, nil
}

func (r namesRooms) AddComponent(_ context.Context, _ room.ID, c room.ComponentConfig) (room.Component, error) {
	time.Sleep(10 * time.Millisecond)
	options, err := room.ReadComponentOptions(c.Type, c.Options) // as the room's node does
	if options["filePath"] == r.node.taken {
		return room.Component{}, room.ErrComponentLimit
	}

	r.node.mu.Lock()
	defer r.node.mu.Unlock()
	r.node.options = append(r.node.options, options)
	return room.Component{ID: c.Type}, err
}

func twoNodes(t *testing.T) (a, b *namesNode) {
	a, b = &namesNode{t: t}, &namesNode{t: t}
	a.peer, b.peer = b, a
	for _, n := range []*namesNode{a, b} {
		n.registry.CatchUp = &nodes.CatchUp{}
		var err error
		if n.tracker, err = Open(Options{Records: sharedrecord.Options{Nodes: n, Registry: &n.registry, Logger: slog.Default()}}); err != nil {
			t.Fatal(err)
		}
	}
	return a, b
}

func (n *namesNode) api() API {
	return API{Tracker: n.tracker, Rooms: rooms.Rooms{Service: namesRooms{node: n}}}
}

func (n *namesNode) request(roomName, fields string) error {
	req := decoded(n.t, &lkpb.RoomCompositeEgressRequest{}, fmt.Sprintf(`{"roomName":%q,%s}`, roomName, fields))
	_, err := n.api().start(n.t.Context(), readRequest(req))
	return err
}

func (n *namesNode) create(roomName, fields string) {
	req := decoded(n.t, &lkpb.CreateRoomRequest{}, fmt.Sprintf(`{"name":%q,"egress":{"room":{%s}}}`, roomName, fields))
	if err := n.api().StartWithRoom(n.t.Context(), "", livekit.Room(roomName, nil).Sid, req); err != nil {
		n.t.Error(err)
	}
}

// reportAll reports the progress of every component.
func (n *namesNode) reportAll(p component.Progress) {
	for _, o := range n.options {
		p.Egress = o[component.EgressOption].(string)
		n.tracker.Report(p)
	}
}

func (n *namesNode) values(option string) (list []string) {
	for _, o := range n.options {
		if value, _ := o[option].(string); value != "" {
			list = append(list, value)
		}
	}
	return list
}

const annsFile = `"file":{"filepath":"ann.mp4"}`

func TestRequestForTheKeysOfARunningEgress(t *testing.T) {
	s3 := func(endpoint, bucket string) string {
		return fmt.Sprintf(`"file":{"filepath":"a","s3":{"endpoint":%q,"bucket":%q,"accessKey":"a","secret":"s"}}`, endpoint, bucket)
	}
	segments := func(playlist, live, prefix string) string {
		return fmt.Sprintf(`"segments":{"playlistName":%q,"livePlaylistName":%q,"filenamePrefix":%q}`, playlist, live, prefix)
	}
	images := func(file string) string {
		return fmt.Sprintf(`"file":{"filepath":%q},"imageOutputs":[{"filenamePrefix":"still"}]`, file)
	}

	for name, c := range map[string]struct {
		first, second string
		clash         bool
	}{
		"file":              {annsFile, `"file":{"filepath":"/ann"}`, true},
		"another file":      {annsFile, `"file":{"filepath":"bob"}`, false},
		"another container": {annsFile, `"file":{"filepath":"ann"},"audioOnly":true`, false},
		"images":            {images("a"), images("b"), true},
		"prefix":            {segments("hls/{room_name}", "", "hls/segment"), segments("hls/{room_name}", "", "hls/segment"), true},
		"prefix in folder":  {segments("a/1", "", "b/segment"), segments("a/b/2", "", "segment"), true},
		"playlist":          {segments("all", "", "a"), segments("all", "", "b"), true},
		"live playlist":     {segments("all", "live", "a"), segments("live", "", "b"), true},
		"other segments":    {segments("1", "", "a"), segments("2", "", "a_1"), false},
		"bucket":            {s3("http://localhost:1", "one"), s3("http://LOCALHOST:1/", "one"), true},
		"another bucket":    {s3("http://localhost:1", "one"), s3("http://localhost:1", "two"), false},
		"another store":     {s3("http://localhost:1", "one"), s3("http://localhost:2", "one"), false},
		"streams":           {oneStream, oneStream, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, b := twoNodes(t)
				if err := a.request("first", c.first); err != nil {
					t.Fatal(err)
				}
				if err := b.request("second", c.second); (err != nil) != c.clash || (len(b.options) == 0) != c.clash {
					t.Errorf("%v, with the components %v", err, b.options)
				}
			})
		})
	}
}

func TestRequestReplacesAnEgressThatLeavesItsRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := twoNodes(t)
		a.create("first", annsFile)
		time.AfterFunc(time.Second, func() { a.reportAll(component.Progress{Stage: component.Ending}) })

		err := a.request("second", annsFile)
		if names := a.values("filePath"); err != nil || names[0] != names[1] || a.options[1][component.KeepExistingOption] == true {
			t.Errorf("%v: %v", a.options, err)
		}
	})
}

func TestOutdatedRecordOfAnotherNodeRefusesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		a.create("first", annsFile)
		b.tracker.Report(component.Progress{Egress: a.options[0][component.EgressOption].(string), Stage: component.Ending})
		if err := b.request("second", annsFile); err != nil {
			t.Error(err)
		}
	})
}

func TestOneOfSimultaneousRequestsGetsTheKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		var all sync.WaitGroup
		for i, n := range []*namesNode{a, b, a, b} {
			all.Go(func() { _ = n.request(fmt.Sprint("room", i), annsFile) })
		}
		all.Wait()
		if started := len(a.options) + len(b.options); started != 1 || len(a.tracker.starting.list)+len(b.tracker.starting.list) > 0 {
			t.Errorf("%d have started; reserved are %v and %v", started, a.tracker.starting.list, b.tracker.starting.list)
		}
	})
}

func TestSimultaneousEgressesOfRoomsGetTheirOwnNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 40
		a, b := twoNodes(t)
		var all sync.WaitGroup
		for i := range count {
			all.Go(func() {
				[]*namesNode{a, b}[i%2].create(fmt.Sprint("room", i), annsFile+`,"imageOutputs":[{"filenamePrefix":"i"}],"segmentOutputs":[{"playlistName":"all","livePlaylistName":"live"}]`)
			})
		}
		all.Wait()

		for _, option := range []string{"filePath", "imagePrefix", "playlist", "livePlaylist", "segmentPrefix"} {
			names := slices.Sorted(slices.Values(append(a.values(option), b.values(option)...)))
			if len(slices.Compact(names)) != count {
				t.Errorf("%s: %q", option, names)
			}
		}
		if slices.ContainsFunc(a.options, func(o component.Options) bool { return o[component.KeepExistingOption] != true }) {
			t.Error("a component may replace an earlier recording")
		}
	})
}

func TestEgressOfARoomSparesEarlierOnes(t *testing.T) {
	const requested, withTime = `^ann\.mp4$`, `^ann_\d{20}\.mp4$`
	for name, c := range map[string]struct {
		earlier component.Progress
		want    string
	}{
		"runs":          {component.Progress{Stage: component.Active}, withTime},
		"is ending":     {component.Progress{Stage: component.Ending}, withTime},
		"has a file":    {component.Progress{Stage: component.Ended, Location: "ann.mp4"}, withTime},
		"has segments":  {component.Progress{Stage: component.Ended, Segments: 1}, withTime},
		"has a further": {component.Progress{Stage: component.Ended, Files: []component.File{{Location: "b"}}}, withTime},
		"had no media":  {component.Progress{Stage: component.Ended, NoMedia: true}, requested},
	} {
		synctest.Test(t, func(t *testing.T) {
			a, _ := twoNodes(t)
			a.create("lesson", annsFile)
			a.reportAll(c.earlier)
			time.Sleep(time.Second)
			a.create("lesson", annsFile)

			list, _ := a.api().list(t.Context(), auth.Claims{}, &lkpb.ListEgressRequest{})
			got := list.Items[1].FileResults[0].Filename
			if !regexp.MustCompile(c.want).MatchString(got) || a.values("filePath")[1] != "./"+got {
				t.Errorf("after one that %s: %s, written as %q", name, got, a.values("filePath"))
			}
		})
	}
}

func TestEgressOfARoomAvoidsARecordingWithoutARecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(t)
		a.taken, b.hangs = "./ann.mp4", true
		began := time.Now()
		a.create("lesson", annsFile)
		if len(a.options) != 1 || len(a.tracker.records.Local(sharedrecord.Selection{})) != 1 || time.Since(began) > time.Second {
			t.Errorf("after %s: %v", time.Since(began), a.options)
		}
	})
}

func TestCopiedVideoHasTheKeysOfBothContainers(t *testing.T) {
	keysOf := func(kind lkpb.TrackType, mime string) []string {
		req := decoded(t, &lkpb.CreateRoomRequest{}, `{"name":"talk","egress":{"tracks":{"filepath":"{track_id}"}}}`)
		_, configs, err := requestForTrack(req, "ann", &lkpb.TrackInfo{Sid: "TR_1", Type: kind, MimeType: mime}).plan("RM_1", nil)
		if err != nil {
			t.Fatal(err)
		}
		return newAPILab(t).tracker.keysOf(configs)
	}
	vp8, unknown, audio := keysOf(lkpb.TrackType_VIDEO, "video/VP8"), keysOf(lkpb.TrackType_VIDEO, ""), keysOf(lkpb.TrackType_AUDIO, "")
	if len(vp8) != 2 || !slices.Equal(vp8, unknown) || len(audio) != 1 {
		t.Error(vp8, unknown, audio)
	}

	a, _ := twoNodes(t)
	a.create("talk", annsFile)
	if keys := a.tracker.records.Local(sharedrecord.Selection{})[0].Keys; len(keys) != 1 {
		t.Errorf("a composed video has the keys %q", keys)
	}
}

// The record of a room that was recreated may still be active, while its component yields to the next.
func TestRoomDecidesAboutItsOwnKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := twoNodes(t)
		a.create("talk", annsFile)
		if err := a.request("talk", annsFile); err != nil {
			t.Error(err)
		}
	})
}

func TestResultNamesWhatWasWritten(t *testing.T) {
	for key, want := range map[string]string{"": "/p/ann.mp4", "p/ann.mp4": "/p/ann.mp4", "p/ann_20270106062347522300.webm": "/p/ann_20270106062347522300.webm"} {
		info := &lkpb.EgressInfo{FileResults: []*lkpb.FileInfo{{Filename: "/p/ann.mp4"}}}
		output{Location: "there", Files: []component.File{{Name: key, Location: "there"}}}.describeFile(info)
		if got := info.FileResults[0].Filename; got != want {
			t.Errorf("the key %q is named %s", key, got)
		}
	}
}

func TestStoredKeysStillClash(t *testing.T) {
	text, err := os.ReadFile("../../../../testdata/formats/names-1/egress.json")
	var stored record
	if err != nil || json.Unmarshal(text, &stored) != nil {
		t.Fatalf("%s: %v", text, err)
	}

	synctest.Test(t, func(t *testing.T) {
		a, _ := twoNodes(t)
		withoutKeys := stored // as release 0.8.0 passes it on
		withoutKeys.Keys = nil
		a.tracker.records.Put(withoutKeys)
		a.tracker.records.Put(stored)
		if err := a.request("other", annsFile); err == nil {
			t.Error("the request has taken the key")
		}
	})
}
