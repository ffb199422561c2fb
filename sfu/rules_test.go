package sfu_test

import (
	"encoding/json"
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
	"github.com/fjord-media/fjord/sfu/internal/forward"
)

func TestWhichTracksAPeerMayPublish(t *testing.T) {
	tracks := []sfu.TrackInfo{
		{ID: "microphone", Kind: sfu.Audio}, {ID: "camera", Kind: sfu.Video},
		{ID: "screen", Kind: sfu.Video, Source: "screen"}, {ID: "screen audio", Kind: sfu.Audio, Source: "screen"},
	}
	for _, c := range []struct {
		may    sfu.Permissions
		hidden bool
		want   []string
	}{
		{sfu.DefaultPermissions(), true, nil},
		{sfu.Permissions{}, false, nil},
		{sfu.Permissions{PublishAudio: true}, false, []string{"microphone"}},
		{sfu.Permissions{PublishVideo: true}, false, []string{"camera"}},
		{sfu.Permissions{PublishScreen: true}, false, []string{"screen"}},
		{sfu.Permissions{PublishScreen: true, PublishAudio: true}, false, []string{"microphone", "screen", "screen audio"}},
	} {
		for _, track := range tracks {
			if got := (sfu.Rules{Permissions: c.may, Identity: sfu.Identity{Hidden: c.hidden}}).Permits(track); got != slices.Contains(c.want, track.ID) {
				t.Errorf("%+v: %s is permitted: %t", c, track.ID, got)
			}
		}
	}
}

// viewingComponent is a hidden endpoint without a client.
type viewingComponent struct{ *component }

func (c viewingComponent) Info() sfu.EndpointInfo {
	return sfu.EndpointInfo{ID: c.id, Identity: sfu.Identity{Hidden: true}}
}

func addMember(t *testing.T, room *sfu.Room, e sfu.Endpoint, c *component) *sfu.Member {
	t.Helper()
	if err := room.AddEndpoint(e); err != nil {
		t.Fatal(err)
	}
	return c.next(t).(sfu.Joined).Member
}

func microphone(id string) sfu.TrackConfig {
	return sfu.TrackConfig{ID: id, Kind: sfu.Audio, Codec: "opus", ClockRate: 48000}
}

func TestWhichTracksAPeerReceives(t *testing.T) {
	ana, encrypted := newComponent("ana"), microphone("encrypted")
	encrypted.Encrypted = true
	member := addMember(t, sfupeer.NewLab(t).Room(sfu.RoomOptions{}), ana, ana)
	tracks, err := member.Publish(microphone("a"), microphone("b"), microphone("private"), encrypted)
	if err != nil {
		t.Fatal(err)
	}
	member.SetAudience("private", &forward.Audience{Names: []string{"ben"}})
	may := sfu.Permissions{Subscribe: true}
	for _, c := range []struct {
		rules sfu.Rules
		want  []string
	}{
		{sfu.Rules{}, nil},
		{sfu.Rules{Subscriptions: &sfu.Subscriptions{Tracks: []string{"a"}}}, nil},
		{sfu.Rules{Permissions: may}, []string{"a", "b"}},
		{sfu.Rules{Permissions: may, Identity: sfu.Identity{Subject: "ben"}}, []string{"a", "b", "private"}},
		{sfu.Rules{Permissions: may, Subscriptions: &sfu.Subscriptions{Peers: []string{"cleo"}, Tracks: []string{"b"}}}, []string{"b"}},
		{sfu.Rules{Permissions: may, Subscriptions: &sfu.Subscriptions{Peers: []string{"ana"}, Except: []string{"b"}}}, []string{"a"}},
	} {
		for _, track := range tracks {
			if got := c.rules.Receives(track); got != slices.Contains(c.want, track.ID()) {
				t.Errorf("%+v, %+v: receives %s: %t", c.rules.Permissions, c.rules.Subscriptions, track.ID(), got)
			}
		}
	}
}

func TestRoomGivesNoSignOfAViewer(t *testing.T) {
	room, ana, eve := sfupeer.NewLab(t).Room(sfu.RoomOptions{}), newComponent("ana"), newComponent("eve")
	visible, viewer := addMember(t, room, ana, ana), addMember(t, room, viewingComponent{eve}, eve)
	if _, err := viewer.Publish(microphone("a")); !errors.Is(err, sfu.ErrTrackLimit) {
		t.Errorf("a viewer publishes: %v", err)
	}
	if room.Send(sfu.Message{From: "ana", To: "eve", JSON: json.RawMessage("1")}) {
		t.Error("a peer can address a viewer")
	}
	if viewer.UpdateMetadata("renamed"); len(ana.notices) > 0 {
		t.Errorf("a peer is notified: %+v", <-ana.notices)
	}
	// The others have seen this member, so it must not leave without a notice.
	visible.UpdateIdentity(sfu.Identity{Hidden: true})
	if _, err := visible.Publish(microphone("b")); err != nil {
		t.Errorf("a member has become a viewer: %v", err)
	}
}

func TestMessageNeedsThePermission(t *testing.T) {
	withResumers(t, func(t *testing.T, a, b *resumer) {
		const message = `{"type":"sendMessage","data":{"message":1}}`
		a.write(message)
		a.peer.SetRules(sfu.Rules{Permissions: sfu.DefaultPermissions()})
		synctest.Wait()
		a.write(message)
		if b.flush(); len(b.messages()) != 1 {
			t.Errorf("received %v, want only the first", b.messages())
		}
	})
}
