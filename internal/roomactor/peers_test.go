package roomactor

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// people is a node with a room and named peers in it.
type people struct {
	*node
	t     *testing.T
	room  room.ID
	media *fakeMedia
}

func startPeople(t *testing.T, cfg room.Config) *people {
	t.Helper()
	n := start(t)
	p := &people{node: n, t: t, media: newFakeMedia()}
	n.Local.media = p.media
	p.room = n.create(t, cfg)
	return p
}

func (p *people) add() string {
	p.t.Helper()
	peer, err := p.AddPeer(timeout(p.t), p.room, room.PeerConfig{Type: room.PeerWebRTC})
	if err != nil {
		p.t.Fatal(err)
	}
	return peer.ID
}

func (p *people) join(peer string) (*fakeSocket, room.PeerSession) {
	p.t.Helper()
	s := &fakeSocket{}
	session, err := p.Join(timeout(p.t), p.room, peer, s)
	if err != nil {
		p.t.Fatal(err)
	}
	return s, session
}

func say(s room.PeerSession, events ...string) {
	for _, e := range events {
		s.Receive([]byte(e))
	}
}

// events are those of the room after RoomCreated, with peer ids replaced by
// their position in names.
func (p *people) events(names ...string) []string {
	var list []string
	for _, e := range p.seen(p.room) {
		text := strings.Replace(fmt.Sprintf("%T%v", e, e), "{  false false}", "{ }", 1) // no agent, not hidden
		if deleted, ok := e.(room.PeerDeleted); ok {
			text = strings.TrimSuffix(text, fmt.Sprintf(" %t %d}", deleted.Requested, deleted.Undated)) + "}" + map[bool]string{true: " on request"}[deleted.Requested]
		}
		text = strings.Replace(text, "  false }", "}", 1) // a track that is neither muted nor speaks, and has no codec
		if reason := room.ReasonOf(e); reason != "" {     // disconnect_test.go checks it
			text = strings.Replace(text, " "+string(reason)+"}", " }", 1)
		}
		text = strings.NewReplacer(" { } 0 }", "}", " { } <nil>}", "}", " { } }", "}", " { }}", "}").Replace(text) // a peer without an identity
		text = strings.ReplaceAll(strings.TrimPrefix(text, "room."), string(p.room)+" ", "")
		for i, name := range names {
			text = strings.ReplaceAll(text, name, string(rune('a'+i)))
		}
		list = append(list, text)
	}
	return list[1:]
}

func (p *people) expect(names []string, want ...string) {
	p.t.Helper()
	wait.For(p.t, "events", func() bool { return len(p.events(names...)) >= len(want) })
	if diff := cmp.Diff(want, p.events(names...)); diff != "" {
		p.t.Error(diff)
	}
}

func (p *people) closed(s *fakeSocket, code int, reason string) {
	p.t.Helper()
	wait.For(p.t, "socket closed", func() bool { return len(s.closings()) > 0 })
	if diff := cmp.Diff([]closing{{code, reason}}, s.closings()); diff != "" {
		p.t.Error(diff)
	}
}

// TestRemovalReason: the client is told why it was removed, as far as that fits.
func TestRemovalReason(t *testing.T) {
	p := startPeople(t, room.Config{RoomID: "r"})
	for reason, want := range map[string]string{
		"":                        "Peer removed",
		"zu laut, Jörg":           "Peer removed: zu laut, Jörg",
		"bad \xff":                "Peer removed: bad ?",
		strings.Repeat("ö", 1000): "Peer removed: " + strings.Repeat("ö", 54),
	} {
		a := p.add()
		s, _ := p.join(a)
		if err := p.RemovePeer(timeout(t), "r", a, reason); err != nil {
			t.Fatal(err)
		}
		p.closed(s, 1000, want)
	}
}

func TestPeerLifeByREST(t *testing.T) {
	p := startPeople(t, room.Config{RoomID: "r"})
	a := p.add()
	s, session := p.join(a)
	say(session, "echo hello", "name ann", "name ann", "track t1", "track t2", "retrack t1", "untrack t2", "nonsense")
	wait.For(t, "echo", func() bool { return len(s.received()) == 1 })
	p.expect([]string{a}, "PeerAdded{a}", "PeerConnected{a}", "PeerMetadataUpdated{a ann}",
		"TrackAdded{{a } {t1 audio <nil>}}", "TrackAdded{{a } {t2 audio <nil>}}",
		"TrackMetadataUpdated{{a } {t1 audio new}}", "TrackRemoved{{a } {t2 audio <nil>}}")
	r, err := p.Get(timeout(t), "r")
	want := []room.Peer{{ID: a, Type: "webrtc", Status: room.Connected, Tracks: []room.Track{{ID: "t1", Type: "audio", Metadata: "new"}}, Metadata: "ann"}}
	if diff := cmp.Diff(want, r.Peers, cmpopts.IgnoreUnexported(room.Peer{})); diff != "" || err != nil {
		t.Error(diff, err)
	}
	wait.For(t, "one track is counted", func() bool { return p.Usage().ForwardedTracks == 1 })
	if err := p.DeletePeer(timeout(t), "r", a); err != nil {
		t.Fatal(err)
	}
	if got := p.events(a)[7:]; !cmp.Equal(got, []string{"TrackRemoved{{a } {t1 audio new}}", "PeerDisconnected{a}", "PeerDeleted{a} on request"}) {
		t.Error("before DeletePeer returned:", got)
	}
	p.closed(s, 1000, "Peer removed")
	session.Receive([]byte("echo late"))
	session.Gone(nil)
	wait.For(t, "media closed", func() bool { return p.media.room("r").count() == 0 && p.Usage().ForwardedTracks == 0 })
	if err := p.DeletePeer(timeout(t), "r", a); !errors.Is(err, room.ErrPeerNotFound) {
		t.Error(err)
	}
	if len(p.events()) != 10 {
		t.Error(p.events(a))
	}
	for _, line := range []string{"Added peer", "connected", "Removed peer"} {
		if !strings.Contains(p.log(), line) || !strings.Contains(p.log(), "peer_id="+a) {
			t.Errorf("log lacks %s", line)
		}
	}
}

func TestPeerReconnects(t *testing.T) {
	p := startPeople(t, room.Config{})
	a := p.add()
	for range 20 { // with no pause: the original's room crashes
		_, session := p.join(a)
		say(session, "track x")
		if _, err := p.Join(timeout(t), p.room, a, &fakeSocket{}); !errors.Is(err, room.ErrPeerConnected) {
			t.Fatal(err)
		}
		session.Gone(nil)
		wait.For(t, "free", func() bool {
			s := &fakeSocket{}
			session, err := p.Join(timeout(t), p.room, a, s)
			if err != nil {
				return false
			}
			session.Gone(nil)
			return true
		})
		wait.For(t, "left", func() bool { r, _ := p.Get(timeout(t), p.room); return r.Peers[0].Status == room.Disconnected })
	}
	events := p.events(a)
	want := []string{"PeerConnected{a}", "TrackAdded{{a } {x audio <nil>}}", "PeerDisconnected{a}", "TrackRemoved{{a } {x audio <nil>}}", "PeerConnected{a}", "PeerDisconnected{a}"}
	for round := range 20 {
		if got := events[1+6*round:][:6]; !cmp.Equal(want, got) {
			t.Fatal(cmp.Diff(want, got))
		}
	}
}

func TestRoomEndsWithItsPeers(t *testing.T) {
	ways := map[string]struct {
		end      func(p *people)
		code     int
		reason   string
		cleanup  bool
		lastName string
	}{
		"deleted": {func(p *people) { _ = p.Delete(timeout(p.t), p.room) }, 1000, "Room stopped", true, "RoomDeleted"},
		"panics":  {func(p *people) { p.crash(p.t, p.room) }, 1000, "Room stopped", true, "RoomCrashed"},
		"killed":  {func(p *people) { _ = p.sys.Kill(p.pid(p.t, p.room)) }, 1011, "Internal server error", false, "RoomCrashed"},
	}
	for name, way := range ways {
		t.Run(name, func(t *testing.T) {
			p := startPeople(t, room.Config{RoomID: "r"})
			a, b := p.add(), p.add()
			s, session := p.join(a)
			say(session, "track t")
			p.expect([]string{a, b}, "PeerAdded{a}", "PeerAdded{b}", "PeerConnected{a}", "TrackAdded{{a } {t audio <nil>}}")
			way.end(p)
			p.closed(s, way.code, way.reason)
			wait.For(t, "room gone", func() bool { return !p.Has("r") && p.media.open() == 0 && p.sys.Children(peerSupervisorName) == 0 })
			got := p.events(a, b)[4:]
			last := got[len(got)-1]
			if !strings.HasPrefix(last, way.lastName) {
				t.Error(got)
			}
			want := []string{"TrackRemoved{{a } {t audio <nil>}}", "PeerDeleted{a}", "PeerDeleted{b}"}
			if !way.cleanup {
				want = nil
			}
			if diff := cmp.Diff(want, got[:len(got)-1:len(got)-1]); len(want) != len(got)-1 || len(want) > 0 && diff != "" {
				t.Error(got)
			}
			session.Receive([]byte("echo"))
			session.Gone(nil)
			if _, err := p.Join(timeout(t), "r", a, &fakeSocket{}); !errors.Is(err, room.ErrNotFound) {
				t.Error(err)
			}
		})
	}
}

func TestPeerCrashes(t *testing.T) {
	ways := map[string]struct {
		end          func(*people, string, room.PeerSession)
		reason, told string
	}{
		"media panics":   {func(_ *people, _ string, s room.PeerSession) { say(s, "panic") }, "Internal server error", ""},
		"media gives up": {func(_ *people, _ string, s room.PeerSession) { say(s, "crash no more keys") }, "no more keys", "no more keys"},
		"killed": {func(p *people, id string, _ room.PeerSession) {
			v, _ := p.ask(timeout(p.t), p.room, findPeer{id: id})
			_ = p.sys.Kill(v.(*member).pid)
		}, "Internal server error", ""},
	}
	for name, way := range ways {
		t.Run(name, func(t *testing.T) {
			p := startPeople(t, room.Config{})
			a, b := p.add(), p.add()
			sa, session := p.join(a)
			sb, other := p.join(b)
			say(session, "track t")
			wait.For(t, "track", func() bool { return len(p.events()) == 5 })
			way.end(p, a, session)
			p.closed(sa, 1011, way.reason)
			p.expect([]string{a, b}, "PeerAdded{a}", "PeerAdded{b}", "PeerConnected{a}", "PeerConnected{b}",
				"TrackAdded{{a } {t audio <nil>}}", "TrackRemoved{{a } {t audio <nil>}}", "PeerCrashed{a "+way.told+"}")
			say(other, "echo still here")
			wait.For(t, "the other one lives", func() bool { return len(sb.received()) == 1 })
			if r, _ := p.Get(timeout(t), p.room); len(r.Peers) != 1 || len(sb.closings()) != 0 {
				t.Errorf("peers %+v", r.Peers)
			}
			wait.For(t, "media gone", func() bool { return p.media.room(p.room).count() == 1 && p.Usage().ForwardedTracks == 0 })
		})
	}
}

func TestMediaOfTheRoomCrashes(t *testing.T) {
	p := startPeople(t, room.Config{RoomID: "r"})
	a := p.add()
	s, session := p.join(a)
	say(session, "fall")
	p.closed(s, 1000, "Room stopped")
	if reason := p.crashed(t, "r"); !strings.Contains(reason.Error(), "engine broke") {
		t.Error(reason)
	}
}

func TestPeerErrors(t *testing.T) {
	p := startPeople(t, room.Config{RoomID: "r", MaxPeers: new(1)})
	a := p.add()
	check := func(what string, err, want error) {
		t.Helper()
		if !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", what, err, want)
		}
	}
	add := func(id room.ID) error {
		_, err := p.AddPeer(timeout(t), id, room.PeerConfig{Type: room.PeerWebRTC})
		return err
	}
	join := func(id room.ID, peer string) error { _, err := p.Join(timeout(t), id, peer, &fakeSocket{}); return err }
	check("limit", add("r"), room.ErrPeerLimit)
	check("no room", add("x"), room.ErrNotFound)
	check("no room", p.DeletePeer(timeout(t), "x", a), room.ErrNotFound)
	check("no peer", p.DeletePeer(timeout(t), "r", "x"), room.ErrPeerNotFound)
	check("no room", join("x", a), room.ErrNotFound)
	check("no peer", join("r", "x"), room.ErrPeerNotFound)
	p.media.fail = errors.New("no port")
	check("media", join("r", a), p.media.fail)
	p.media.fail = nil
	p.Local.media = nil
	check("media", join("r", a), room.ErrNoMedia)
	p.Local.noPeers = true
	check("disabled", add("r"), room.ErrPeersDisabled)
	check("no room first", add("x"), room.ErrNotFound)
	if _, err := p.AddComponent(timeout(t), "r", room.ComponentConfig{Type: "hls"}); !errors.Is(err, room.ErrComponentsDisabled) {
		t.Error(err)
	}
	for _, f := range []func(room.ID) error{
		func(id room.ID) error { return p.DeleteComponent(timeout(t), id, "c") },
		func(id room.ID) error { return p.Subscribe(timeout(t), id, "c", nil) },
		func(id room.ID) error { return p.Dial(timeout(t), id, "c", "1") },
		func(id room.ID) error { return p.EndCall(timeout(t), id, "c") },
	} {
		check("component", f("r"), room.ErrComponentNotFound)
		check("component", f("x"), room.ErrNotFound)
	}
}

func TestPeerTimers(t *testing.T) {
	t.Parallel()
	p := startPeople(t, room.Config{PeerDisconnectedTimeout: new(1), PeerlessPurgeTimeout: new(2)})
	a, b := p.add(), p.add()
	_, session := p.join(b)
	p.expect([]string{a, b}, "PeerAdded{a}", "PeerAdded{b}", "PeerConnected{b}", "PeerDeleted{a}") // never connected
	session.Gone(nil)
	wait.For(t, "purged", func() bool { return !p.Has(p.room) })
	p.expect([]string{a, b}, "PeerAdded{a}", "PeerAdded{b}", "PeerConnected{b}", "PeerDeleted{a}",
		"PeerDisconnected{b}", "PeerDeleted{b}", "RoomDeleted{"+string(p.room)+"}")
	if !strings.Contains(p.log(), "Removing peer because it was disconnected for 1 seconds") {
		t.Error(p.log())
	}
}

func TestPeerTimeoutCountsFromTheLastLeave(t *testing.T) {
	onSimulatedTime(t, func(t *testing.T) {
		p := startPeople(t, room.Config{PeerDisconnectedTimeout: new(3600)})
		_, session := p.join(p.add())
		time.Sleep(10 * time.Second)
		session.Gone(nil)
		time.Sleep(time.Hour - time.Second)
		if synctest.Wait(); len(p.ids()) != 1 {
			t.Fatal("the timeout from before the join has removed the peer")
		}
		time.Sleep(time.Second)
		if synctest.Wait(); len(p.ids()) != 0 {
			t.Error("the peer stays")
		}
	})
}

// Peers come, meet, fail and go in many rooms at once; nothing is left over.
func TestPeerChurn(t *testing.T) {
	p := startPeople(t, room.Config{})
	var rooms []room.ID
	for range 8 {
		rooms = append(rooms, p.create(t, room.Config{}))
	}
	var wg sync.WaitGroup
	var joins atomic.Int64
	for i := range 16 {
		wg.Go(func() {
			id := rooms[i%8]
			for round := range 30 {
				peer, err := p.AddPeer(timeout(t), id, room.PeerConfig{})
				if err != nil {
					t.Error(err)
					return
				}
				session, err := p.Join(timeout(t), id, peer.ID, &fakeSocket{})
				if err != nil {
					t.Error(err)
					return
				}
				joins.Add(1)
				say(session, "track "+peer.ID, []string{"panic", "crash x", "name y"}[round%3])
				session.Gone(nil)
				_ = p.DeletePeer(timeout(t), id, peer.ID)
			}
		})
	}
	wg.Wait()
	wait.For(t, "all gone", func() bool { return p.sys.Children(peerSupervisorName) == 0 && p.Usage().ForwardedTracks == 0 })
	for _, id := range rooms {
		r, err := p.Get(timeout(t), id)
		if err != nil || len(r.Peers) != 0 {
			t.Errorf("%v %+v", err, r.Peers)
		}
		counts := map[string]int{}
		for _, e := range p.seen(id) {
			counts[strings.TrimPrefix(fmt.Sprintf("%T", e), "room.")]++
		}
		if counts["PeerAdded"] != 60 || counts["PeerDeleted"]+counts["PeerCrashed"] != 60 || counts["TrackAdded"] != counts["TrackRemoved"] {
			t.Error(counts)
		}
	}
	if joins.Load() != 480 {
		t.Error(joins.Load())
	}
}

func TestPeerSupervisorDies(t *testing.T) {
	p := startPeople(t, room.Config{})
	a := p.add()
	s, _ := p.join(a)
	old, _ := p.sys.Whereis(peerSupervisorName)
	_ = p.sys.Kill(old)
	wait.For(t, "closed", func() bool { return len(s.closings()) == 1 })
	p.expect([]string{a}, "PeerAdded{a}", "PeerConnected{a}", "PeerCrashed{a }")
	wait.For(t, "it is back", func() bool { _, err := p.AddPeer(timeout(t), p.room, room.PeerConfig{}); return err == nil })
	if _, err := p.call(timeout(t), actor.PID{}, nil, room.ErrNotFound); !errors.Is(err, room.ErrNotFound) {
		t.Error(err)
	}
}

// Who gives up waiting for a join leaves no connected peer behind.
func TestJoinThatTakesTooLong(t *testing.T) {
	p := startPeople(t, room.Config{})
	a := p.add()
	busy, wake := make(chan struct{}), make(chan struct{})
	p.Local.events = func(e room.Event) {
		if _, ok := e.(room.PeerConnected); ok {
			close(busy)
			<-wake
		}
		p.record(e)
	}
	ctx, cancel := context.WithCancel(timeout(t))
	failed := make(chan error, 1)
	go func() {
		_, err := p.Join(ctx, p.room, a, &fakeSocket{})
		failed <- err
	}()
	<-busy
	cancel()
	if err := <-failed; !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	close(wake)
	p.expect([]string{a}, "PeerAdded{a}", "PeerConnected{a}", "PeerDisconnected{a}")
}

// What a client sends wrong fills no log.
func TestComplaintsAreFew(t *testing.T) {
	p := startPeople(t, room.Config{})
	s, session := p.join(p.add())
	for range 1000 {
		session.Receive(bytes.Repeat([]byte("x"), 10_000))
	}
	session.Receive([]byte("echo done"))
	wait.For(t, "echo", func() bool { return len(s.received()) == 1 })
	n := 0
	for line := range strings.Lines(p.log()) {
		if strings.Contains(line, "Ignored media event") {
			n++
		}
		if len(line) > 1000 {
			t.Errorf("a line of %d bytes", len(line))
		}
	}
	if n != 100 || !strings.Contains(p.log(), "the last such line of this client") {
		t.Errorf("%d lines", n)
	}
}
