package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/endpoint"
	"github.com/fjord-media/fjord/internal/component/media/timeline"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/services/participant"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu"
)

// talker is a participant that publishes its name as audio, and counts what it receives.
type talker struct {
	*participant.Participant
	ended chan error

	mu  sync.Mutex
	got map[string]int
}

func (k *talker) note(text string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.got[text]++
}

// during counts a payload in the next second, after what is in flight.
func (k *talker) during(text string) int {
	time.Sleep(time.Second)
	before := k.count(text)
	time.Sleep(time.Second)
	return k.count(text) - before
}

func (k *talker) count(text string) int {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.got[text]
}

func (r *running) talk(t *testing.T, id room.ID, name string) (*talker, error) {
	k := &talker{got: map[string]int{}, ended: make(chan error, 1)}
	var err error
	if k.Participant, err = r.frontend.participants.Join(t.Context(), participant.Options{
		Room: id, Identity: name, Kind: "sip", Activity: "phone calls", Listens: true, Profile: livekit.Profile{Name: "Phone " + name},
		Packet: func(p *lkpb.DataPacket) { k.note(p.ParticipantIdentity + ": " + string(p.GetUser().GetPayload())) },
	}); err != nil {
		return nil, err
	}
	t.Cleanup(func() { k.Leave(lkpb.DisconnectReason_CLIENT_INITIATED) })
	go func() {
		k.ended <- k.Run(endpoint.Func(func(ctx context.Context, s *component.Seat) error {
			feed, err := s.Publish(sfu.TrackConfig{Kind: sfu.Audio, Codec: "opus", ClockRate: 48000})
			taps := map[*sfu.Track]*sfu.Tap{}
			for n := uint32(0); err == nil && ctx.Err() == nil; n++ {
				err = feed.Write([]byte(name), n*960, false)
				tracks, _ := s.Tracks()
				for _, track := range tracks {
					if taps[track] == nil {
						taps[track] = s.Tap(track, timeline.Live)
					}
					media, _ := taps[track].Poll()
					for _, m := range media {
						k.note(string(m.Packet.Payload()))
					}
				}
				time.Sleep(20 * time.Millisecond)
			}
			return err
		}), nil)
	}()
	return k, nil
}

func TestMediaCodeIsAParticipantOnEveryNode(t *testing.T) {
	for _, routing := range []string{"off", "transparent", config.RoutingSpanning} {
		simulateAs(t, routing, func(t *testing.T) {
			nodes := startPairWith(t, routing, map[string]string{"FJ_LIVEKIT_KEYS": "key: secret"})
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			nodes[0].roomService(t, "CreateRoom", `{"name":"a/b","empty_timeout":5,"departure_timeout":5}`)
			rooms := nodes[0].cluster.Anywhere()
			all, err := rooms.List(t.Context())
			must(err)
			id, names := all[0].ID, []string{"ann", "bob"}
			var talkers [2]*talker
			for i, n := range nodes {
				talkers[i], err = n.talk(t, id, names[i])
				must(err)
			}
			describe := func(k *talker) (*lkpb.ParticipantInfo, room.Peer) {
				r, err := rooms.Get(t.Context(), id)
				must(err)
				p := r.Peers[slices.IndexFunc(r.Peers, func(p room.Peer) bool { return p.ID == k.Peer })]
				return livekit.Endpoint{ID: p.ID, Identity: p.Identity, Metadata: p.Metadata}.Participant(), p
			}
			for i, k := range talkers {
				name, other := names[i], talkers[1-i]
				expect := func(what string, flows bool) {
					t.Helper()
					if n := other.during(name); flows && n < 48 || !flows && n > 0 {
						t.Errorf("%s, %s: %d packets in a second", name, what, n)
					}
				}
				expect("at first", true)
				if _, err := nodes[1-i].talk(t, id, name); !errors.Is(err, room.ErrPeerConnected) {
					t.Errorf("a second %s: %v", name, err)
				}
				if text := strings.Join(nodes[i].cluster.WaitsFor(t.Context()), ";"); !strings.Contains(text, "phone calls (1 in room "+string(id)) {
					t.Errorf("a drain waits for %s", text)
				}

				k.Send(&lkpb.DataPacket{Value: &lkpb.DataPacket_User{User: &lkpb.UserPacket{Payload: []byte("hello")}}})
				wait.For(t, "the data packet arrives", func() bool { return other.count(name+": hello") == 1 })

				k.SetAttributes(map[string]string{"own": "1"})
				nodes[1-i].roomService(t, "UpdateParticipant", fmt.Sprintf(`{"room":"a/b","identity":%q,"attributes":{"backend":"2"}}`, name))
				info, peer := describe(k)
				if info.Kind != lkpb.ParticipantInfo_SIP || info.Sid != k.SID || info.Name != "Phone "+name || fmt.Sprint(info.Attributes) != "map[backend:2 own:1]" {
					t.Errorf("%v", info)
				}
				for _, on := range []bool{false, true} {
					sid := livekit.TrackSID(k.Peer, peer.Tracks[0].ID)
					nodes[1-i].roomService(t, "MutePublishedTrack", fmt.Sprintf(`{"room":"a/b","identity":%q,"track_sid":%q,"muted":%t}`, name, sid, !on))
					expect(fmt.Sprint("unmuted: ", on), on)
				}
				for _, on := range []bool{false, true} {
					must(rooms.Moderate(t.Context(), id, room.SetPermissions{Peer: k.Peer, Permissions: room.Permissions{PublishAudio: &on}}))
					expect(fmt.Sprint("may publish: ", on), on)
				}
				for _, on := range []bool{false, true} {
					must(rooms.Moderate(t.Context(), id, room.SetPermissions{Peer: other.Peer, Permissions: room.Permissions{Subscribe: &on}}))
					expect(fmt.Sprint("the other may subscribe: ", on), on)
				}
			}
			must(rooms.Moderate(t.Context(), id, room.HostAction{Command: admit.Command{Tool: admit.Configure, Settings: map[string]int{admit.Locked: 1}}}))
			if _, err := nodes[1].talk(t, id, "eve"); !errors.Is(err, admit.ErrLocked) {
				t.Errorf("in a locked room: %v", err)
			}
			began := time.Now()
			talkers[0].Leave(lkpb.DisconnectReason_USER_REJECTED)
			if took := time.Since(began); took > 10*time.Millisecond {
				t.Errorf("the leave has taken %v", took)
			}
			wait.For(t, "it has left with its reason", func() bool {
				_, p := describe(talkers[0])
				profile, _ := livekit.Endpoint{ID: p.ID, Identity: p.Identity, Metadata: p.Metadata}.Profile()
				return p.Status == room.Disconnected && profile.Ended == lkpb.DisconnectReason_USER_REJECTED
			})
			nodes[0].roomService(t, "RemoveParticipant", `{"room":"a/b","identity":"bob"}`)
			if err := <-talkers[1].ended; !errors.Is(err, participant.ErrClosed) || !strings.Contains(err.Error(), "Peer removed") {
				t.Errorf("after its removal: %v", err)
			}
		})
	}
}
