package roomrecord

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/mutes"
)

func (d *desk) publish(peer, track, kind, source string) {
	added := room.TrackAdded{Track: room.Track{ID: track, Type: kind}}
	d.edit().TakeReport(peer, d.Entry(peer).Presence.After(added, mutes.Entry(kind, source)))
}

func (d *desk) must(t *testing.T, action room.Action) {
	t.Helper()
	if err := d.edit().Do(action); err != nil {
		t.Fatal(action, err)
	}
}

func (d *desk) wantMuted(t *testing.T, peer, want string) {
	t.Helper()
	if got := strings.Join(d.Entry(peer).Snapshot().Muted, " "); got != want {
		t.Errorf("%s has the muted sources %q, want %q", peer, got, want)
	}
}

func sourceTool(tool admit.Tool, peer, source string) room.HostAction {
	return room.HostAction{Command: admit.Command{Tool: tool, Target: peer, Source: source}}
}

func TestMuteOfASourceNeedsNoTrack(t *testing.T) {
	d := newDesk(room.Config{})
	d.connect(t, "ben", invited("ben", false))
	d.must(t, sourceTool(admit.Mute, "ben", mutes.Camera))
	d.must(t, sourceTool(admit.MuteAll, "", ""))
	d.wantMuted(t, "ben", "microphone camera")

	d.must(t, sourceTool(admit.Unmute, "ben", mutes.Microphone))
	d.wantMuted(t, "ben", "camera")
	d.must(t, sourceTool(admit.Unmute, "ben", mutes.Camera))
	d.wantMuted(t, "ben", "")

	if err := d.edit().Do(sourceTool(admit.Mute, "nobody", mutes.Camera)); !errors.Is(err, room.ErrPeerNotFound) {
		t.Error(err)
	}
}

func TestMuteOfASourceCoversEachOfItsTracks(t *testing.T) {
	d := newDesk(room.Config{})
	d.connect(t, "ben", invited("ben", false))
	d.publish("ben", "first", "audio", mutes.Unnamed)
	d.publish("ben", "second", "audio", mutes.Unnamed)
	d.publish("ben", "film", "audio", mutes.Screen)
	d.must(t, room.MuteTrack{Peer: "ben", Track: "film", Muted: true})
	d.must(t, sourceTool(admit.Mute, "ben", mutes.Microphone))

	if p := d.Entry("ben"); !p.isMuted("first") || !p.isMuted("second") {
		t.Errorf("only %q are muted", p.Muted())
	}

	d.must(t, sourceTool(admit.Unmute, "ben", mutes.Microphone))
	if left := d.Entry("ben").Muted(); !slices.Equal(left, []string{mutes.Entry("audio", mutes.Screen), "film"}) {
		t.Errorf("%q are muted, want only the screen", left)
	}
}

func TestUnmuteMicrophonesLiftsSingleMutesToo(t *testing.T) {
	d := newDesk(room.Config{})
	for _, id := range []string{"ben", "gone"} {
		d.connect(t, id, invited(id, false))
		d.publish(id, "voice", "audio", mutes.Microphone)
		d.must(t, room.MuteTrack{Peer: id, Track: "voice", Muted: true})
	}
	d.must(t, sourceTool(admit.Mute, "ben", mutes.Camera))
	d.must(t, sourceTool(admit.MuteAll, "", ""))
	d.report("gone", room.PeerDisconnected{Reason: room.Left})
	d.edit().expire(d.Entry("gone").Peer)

	d.must(t, sourceTool(admit.UnmuteAll, "", ""))
	d.wantMuted(t, "ben", "microphone camera")

	d.must(t, sourceTool(admit.UnmuteMicrophones, "", ""))
	d.wantMuted(t, "ben", "camera")
	if gone := d.peers["gone"]; d.Entry("ben").isMuted("voice") || mutes.Affected(gone.Muted()) != nil {
		t.Errorf("%q and %q are left", d.Entry("ben").Muted(), gone.Muted())
	}
}

// Another node has lifted the mute between two requests to this one.
func TestRepeatedMuteWinsOverAnEarlierUnmute(t *testing.T) {
	d := newDesk(room.Config{})
	d.connect(t, "ben", invited("ben", false))
	d.must(t, sourceTool(admit.Mute, "ben", mutes.Camera))
	elsewhere := d.Entry("ben").Peer
	elsewhere.muteSource(mutes.Camera, turn(d.edit(), false))

	d.must(t, sourceTool(admit.Mute, "ben", mutes.Camera))
	d.Entry("ben").Merge(elsewhere)
	d.wantMuted(t, "ben", "camera")
}

func TestUnmuteAllReachesAGuestWithoutAPass(t *testing.T) {
	d := newDesk(room.Config{})
	d.connect(t, "gone", invited("gone", false))
	d.command(t, admit.MuteAll, "")
	d.drop("gone")
	d.command(t, admit.Leave, "gone")
	d.wait(5 * time.Minute)

	d.command(t, admit.UnmuteAll, "")
	d.wantMuted(t, "gone", "")

	e := d.edit()
	_ = e.Do(sourceTool(admit.UnmuteAll, "", ""))
	if p := d.Entry("gone").Peer; len(e.Effects.Peers) > 0 || p.liftHostMutes(math.MaxInt64) {
		t.Errorf("a repetition changes %q, or the end would", e.Effects.Peers)
	}
}
