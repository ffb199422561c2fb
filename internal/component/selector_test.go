package component_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu"
)

// liveKitPeer is the peer of the identity "ana". Its id stays when its client joins again.
type liveKitPeer struct {
	*sfu.Member
	t       *testing.T
	room    *sfu.Room
	session string
}

func (p *liveKitPeer) Evicted(error) {}

func (p *liveKitPeer) Info() sfu.EndpointInfo {
	return sfu.EndpointInfo{ID: "peer", Type: sfu.TypeWebRTC, Identity: sfu.Identity{Subject: "ana", Attributes: `{"livekitKind":"standard"}`}}
}

func (p *liveKitPeer) Notify(n sfu.Notice) {
	if joined, ok := n.(sfu.Joined); ok {
		p.Member = joined.Member
	}
}

func (p *liveKitPeer) join() {
	if err := p.room.AddEndpoint(p); err != nil {
		p.t.Fatal(err)
	}
	p.beginSession()
}

func (p *liveKitPeer) beginSession() {
	p.session = livekit.NewParticipantSID("peer")
	p.UpdateMetadata(json.RawMessage(`{"sid":"` + p.session + `"}`))
}

func (p *liveKitPeer) publish(id, name string) {
	metadata := livekit.TrackMetadata(p.session, &lkpb.TrackInfo{Name: name, Source: lkpb.TrackSource_MICROPHONE})
	if _, err := p.Publish(sfu.TrackConfig{ID: id, Kind: sfu.Audio, Codec: "opus", Metadata: metadata, ClockRate: 48000}); err != nil {
		p.t.Fatal(err)
	}
}

type idleKind struct{ component.Kind }

func (idleKind) Run(ctx context.Context, _ *component.Seat, _ component.Options) error {
	<-ctx.Done()
	return nil
}

func TestComponentEndsWithItsSource(t *testing.T) {
	rule := component.TrackRule{Identity: "ana", SID: livekit.TrackSID("peer", "first"), Name: "voice", Sources: []lkpb.TrackSource{lkpb.TrackSource_MICROPHONE}}
	once := rule
	once.Once = true
	ofTrack := component.Selection{Rules: []component.TrackRule{rule}, EndsWithTracks: true}
	ofPublication := component.Selection{Rules: []component.TrackRule{once}, EndsWithTracks: true}
	ofAna := component.Selection{Rules: []component.TrackRule{{Identity: "ana"}}, Participant: "ana"}

	republish := func(p *liveKitPeer) { p.Unpublish("first"); p.publish("second", "voice") }
	rejoin := func(p *liveKitPeer) { p.beginSession(); p.publish("other", "music"); p.publish("second", "voice") }
	loseNode := func(p *liveKitPeer) { p.SetLeaveReason("node_lost"); p.Leave() }
	moveOut := func(p *liveKitPeer) {
		p.SetLeaveReason(livekit.LeaveReason(lkpb.DisconnectReason_MIGRATION))
		p.Leave()
	}
	vanishAndMove := func(p *liveKitPeer) { p.SetLeaveReason("moved_out"); p.Retire() } // its absence lasts 15 s
	returnLate := func(p *liveKitPeer) {
		loseNode(p)
		time.Sleep(50 * time.Second)
		p.join()
		p.publish("second", "voice")
	}

	for _, c := range []struct {
		name      string
		selection component.Selection
		restored  bool
		event     func(*liveKitPeer)
		want      string // the tracks after the event, or when and how the component has ended
	}{
		{"a muted track", ofTrack, false, func(p *liveKitPeer) { p.MuteTrack("first", "peer") }, "first"},
		{"a republished track", ofTrack, false, republish, "1s <nil>"},
		{"a track after a rejoin", ofTrack, false, rejoin, "second"},
		{"a track after a node's loss", ofTrack, false, returnLate, "second"},
		{"a track that does not return", ofTrack, false, loseNode, "1m0s <nil>"},
		{"a publication after a rejoin", ofPublication, false, rejoin, "1s <nil>"},
		{"a participant that republishes", ofAna, false, republish, "second"},
		{"a participant without tracks", ofAna, false, func(p *liveKitPeer) { p.Unpublish("first") }, ""},
		{"a participant after a rejoin", ofAna, false, rejoin, "other second"},
		{"a participant after a node's loss", ofAna, false, returnLate, "second"},
		{"a participant that leaves", ofAna, false, func(p *liveKitPeer) { p.Leave() }, "1s <nil>"},
		{"a participant that is moved to another room", ofAna, false, moveOut, "1s <nil>"},
		{"the track of such a participant", ofTrack, false, moveOut, "1s <nil>"},
		{"a participant that turns out to be moved", ofAna, false, vanishAndMove, "16s <nil>"},
		{"its track", ofTrack, false, vanishAndMove, "16s <nil>"},
		{"a participant that stays absent", ofAna, false, func(p *liveKitPeer) { p.Retire() }, "1m0s <nil>"},
		{"an unknown participant", component.Selection{Participant: "bob"}, false, func(*liveKitPeer) {}, "30s participant bob not found"},
		{"an absent participant after a restart", component.Selection{Participant: "bob"}, true, func(*liveKitPeer) {}, "1m0s <nil>"},
		{"a source that outlasts its tracks", component.Selection{Rules: ofTrack.Rules}, false, func(p *liveKitPeer) { p.Leave() }, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			testkit.Simulate(t, nil, func(t *testing.T) {
				p := &liveKitPeer{t: t, room: sfupeer.NewLab(t).Room(sfu.RoomOptions{})}
				p.join()
				p.publish("first", "voice")

				seat := component.NewSeat(component.SeatOptions{ID: "file", Type: sfu.TypeRecording, Selection: &c.selection, Restored: c.restored})
				ended, began := make(chan string, 1), time.Now()
				go func() {
					err := seat.Run(t.Context(), p.room, idleKind{}, nil)
					ended <- fmt.Sprint(time.Since(began).Truncate(time.Second), " ", err)
				}()
				time.Sleep(time.Millisecond)
				c.event(p)

				var got []string
				select {
				case end := <-ended:
					got = append(got, end)
				case <-time.After(5 * time.Minute):
					tracks, _ := seat.Tracks()
					for _, track := range tracks {
						got = append(got, track.ID())
					}
				}
				if strings.Join(got, " ") != c.want {
					t.Errorf("got %q, want %q", got, c.want)
				}
			})
		})
	}
}

type endingKind struct {
	component.Kind
	ran *bool
}

func (k endingKind) Run(ctx context.Context, _ *component.Seat, _ component.Options) error {
	<-ctx.Done()
	*k.ran = true
	return nil
}

// Only its kind reports the end of an egress.
func TestComponentThatIsStoppedAtOnceRuns(t *testing.T) {
	testkit.Simulate(t, nil, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()

		var ran bool
		seat := component.NewSeat(component.SeatOptions{ID: "file", Type: sfu.TypeRecording})
		if err := seat.Run(ctx, sfupeer.NewLab(t).Room(sfu.RoomOptions{}), endingKind{ran: &ran}, nil); err != nil || !ran {
			t.Errorf("ran: %t, %v", ran, err)
		}
	})
}
