package sfu_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
	"github.com/fjord-media/fjord/sfu/rtp"
)

// relayed is a room's part on one of two engines.
type relayed struct {
	*sfupeer.Lab
	relay *sfu.Relay
	room  *sfu.Room
	mail  chan []byte
	trunk atomic.Value // its id

	partitioned atomic.Bool // its mail is discarded
}

// shareRoom shares a room between two engines, a and b, over a trunk that takes the path.
func shareRoom(t testing.TB, change ...func(*sfu.EngineOptions)) (a, b *relayed, path *sfupeer.Path) {
	part := func() *relayed {
		lab := sfupeer.NewLab(t, change...)
		return &relayed{Lab: lab, relay: lab.Engine.NewRelay(), room: lab.Room(sfu.RoomOptions{}), mail: make(chan []byte, 1<<14)}
	}
	a, b = part(), part()
	path = sfupeer.NewPath(t, b.Lab)
	link := func(self, other string, from, to *relayed) {
		from.relay.Start(self, func(_ string, m []byte) {
			to.mail <- bytes.ReplaceAll(m, []byte("127.0.0.1:"), []byte(sfupeer.Advertised+":"))
		})
		from.relay.Connect(other)
		from.relay.Share("room", []string{other})
		go from.readMail(t, other)
	}
	link("b", "a", b, a)
	link("a", "b", a, b)
	return a, b, path
}

func (r *relayed) readMail(t testing.TB, from string) {
	for {
		select {
		case <-t.Context().Done():
			return
		case m := <-r.mail:
			if r.partitioned.Load() {
				continue
			}
			if len(m) < 8<<10 { // offers and answers are small, and decoding large packets twice is slow under the race detector
				var head struct{ Trunk string }
				_ = json.Unmarshal(m, &head)
				r.trunk.Store(head.Trunk)
			}
			r.relay.Receive(from, m)
		}
	}
}

// awaitTracks waits for the room's first tracks, as a component gets them.
func awaitTracks(t *testing.T, c *component, n int) map[sfu.Kind]*sfu.Track {
	found := map[sfu.Kind]*sfu.Track{}
	for len(found) < n {
		if published, ok := c.next(t).(sfu.TracksPublished); ok {
			for _, track := range published.Tracks {
				found[track.Kind()] = track
			}
		}
	}
	return found
}

// stalls is a Sink that notes how long a decoder would have waited for each packet that came late.
type stalls struct {
	mu     sync.Mutex
	newest uint64
	due    map[uint64]time.Time
	waits  []time.Duration
}

func (s *stalls) Ended() {}

func (s *stalls) Forward(_ int, batch []*rtp.Packet) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range batch {
		if at, late := s.due[p.Extended]; late {
			s.waits = append(s.waits, time.Since(at))
			delete(s.due, p.Extended)
		}
		// Under CPU overload the numbers jump to a new epoch, which is not loss.
		for n := s.newest + 1; s.newest > 0 && rtp.Epoch(n) == rtp.Epoch(p.Extended) && n < p.Extended; n++ {
			s.due[n] = time.Now()
		}
		s.newest = max(s.newest, p.Extended)
	}
}

type repairs struct {
	missing, of int
	repaired    int64
	longest     time.Duration
}

// measureRepairs impairs the path for 3000 packets of a remote video.
func measureRepairs(b *relayed, path *sfupeer.Path, viewer *sfupeer.Client, track *sfu.Track) (r repairs) {
	late := &stalls{due: map[uint64]time.Time{}}
	track.Subscribe(late)
	defer track.Unsubscribe(late)
	missing, of := viewer.Missing("v")
	repaired, end := b.relay.Trunks()[0].Repaired, viewer.Received("v").Packets+3000
	bad := sfupeer.Impairment{Loss: 0.03, Delay: 40 * time.Millisecond}
	path.Impair(bad, bad)
	b.Until("3000 packets", viewer, func() bool { return viewer.Received("v").Packets >= end })
	path.Impair(sfupeer.Impairment{}, sfupeer.Impairment{})
	b.Flows(viewer, "v", 300)
	r.missing, r.of = viewer.Missing("v")
	r.missing, r.of, r.repaired = r.missing-missing, r.of-of, b.relay.Trunks()[0].Repaired-repaired
	late.mu.Lock()
	defer late.mu.Unlock()
	r.longest = slices.Max(append(late.waits, 0))
	return r
}

// TestRelayRepairs: with 3 % loss and 40 ms of delay each way on the trunk, viewers lose next to
// nothing, pictures don't stand still, and sound stays with the picture.
func TestRelayRepairs(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		a, b, path := shareRoom(t)
		near, far := newComponent("near"), newComponent("far")
		if a.room.AddEndpoint(near) != nil || b.room.AddEndpoint(far) != nil {
			t.Fatal("the components are not let in")
		}
		publisher, _ := a.Join(a.room, "publisher", sfupeer.Options{KeepPath: true})
		camera := video("v")
		camera.Packets = 10
		publish(t, publisher, camera, audio("s"))
		origins, shadows := awaitTracks(t, near, 2), awaitTracks(t, far, 2)
		viewer, _ := b.Join(b.room, "viewer", sfupeer.Options{KeepPath: true})
		b.Flows(viewer, "v", 100)
		b.Flows(viewer, "s", 10)
		r := measureRepairs(b, path, viewer, shadows[sfu.Video])
		t.Logf("%d of %d packets are missing; %d were repaired; longest repair %v", r.missing, r.of, r.repaired, r.longest)
		if r.missing*1000 > r.of || r.repaired < 30 || r.longest > 300*time.Millisecond {
			t.Error("want less than one in 1000 missing, by repairs within 300 ms")
		}
		if budget := a.relay.Trunks()[0].Budget; budget != 0 {
			t.Errorf("random loss has led to a budget of %d bit/s", budget)
		}
		// shift is by how much the far node dates a track's packets later than their origin does.
		shift := func(kind sfu.Kind, rate int64) time.Duration {
			o, s := origins[kind].Variants()[0].Clock(), shadows[kind].Variants()[0].Clock()
			if o == nil || s == nil {
				t.Fatalf("clocks of %s: %v, %v", kind, o, s)
			}
			return time.Duration(s.At - o.At - int64(int32(s.Timestamp-o.Timestamp))*int64(time.Second)/rate)
		}
		wait.For(t, "sound and picture are within 20 ms", func() bool { return (shift(sfu.Audio, 48000) - shift(sfu.Video, 90000)).Abs() < 20*time.Millisecond })
	})
}

// FuzzRelayMessages: lines of JSON from the other node, on a trunk that is up.
func FuzzRelayMessages(f *testing.F) {
	const endpoint = `"Endpoint":{"Serial":1,"ID":"p","Tracks":[{"Label":2,"ID":"t","Kind":"video","Codec":"VP8","RIDs":["l","h"],"Disabled":["h"]}]}` + "\n"
	f.Add([]byte(endpoint + `"Facts":[{"Label":2,"Speech":9,"Variants":[{"Active":true,"Clock":{}},{}]}]` + "\n" + `"Present":[]`))
	f.Add([]byte(endpoint + `"Endpoint":{"Serial":2,"ID":"p","Tracks":[{"Label":2},{"Label":2}]}` + "\n" + `"Endpoint":{"Serial":2,"Gone":true}`))
	f.Add([]byte(`"Wish":{"Label":1,"Variants":255}` + "\n" + `"Message":{}` + "\n" + `"Answer":{}` + "\n" + `"Offer":{}`))
	f.Fuzz(func(t *testing.T, lines []byte) {
		_, b, _ := shareRoom(t)
		wait.For(t, "the trunk is up", func() bool { return b.relay.Trunks()[0].Up })
		id := b.trunk.Load()
		for line := range bytes.Lines(append([]byte(`"Welcome":true`+"\n"), lines...)) {
			b.relay.Receive("a", fmt.Appendf(nil, `{"Trunk":%q,"Room":"room",%s}`, id, line))
		}
		b.relay.Disconnect("a")
		c := newComponent("last")
		if err := b.room.AddEndpoint(c); err != nil {
			t.Fatal(err)
		}
		if joined, _ := c.next(t).(sfu.Joined); len(joined.Others) > 0 {
			t.Errorf("shadows have outlived their trunk: %+v", joined.Others)
		}
	})
}
