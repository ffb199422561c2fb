package roomrecord

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/mutes"
)

func decoded(t *testing.T, text []byte) (p Peer) {
	t.Helper()
	if err := json.Unmarshal(text, &p); err != nil {
		t.Fatal(err)
	}
	return p
}

// Release 1528153 has stored only the summaries.
func TestSummariesAreExpanded(t *testing.T) {
	p := decoded(t, []byte(`{"ID":"viewer","Permissions":{"At":{"Time":1},"Value":{"Subscribe":false}},"Muted":{"At":{"Time":1},"Value":["\u0000hidden","\u0000host","voice"]}}`))
	if !p.Snapshot().Identity.Hidden || !p.is(roleHost) || !slices.Equal(p.Muted(), []string{"voice"}) || len(p.Grants.Values) != 1 {
		t.Errorf("%+v", p)
	}

	promoted := decoded(t, []byte(`{"ID":"viewer","Muted":{"Value":["\u0000hidden","\u0000promoted"]}}`))
	if promoted.Identity.Value.Hidden {
		t.Error("a promoted viewer is hidden")
	}
}

func TestRolesAreAmongTheMutesOnlyInJSON(t *testing.T) {
	d := newDesk(room.Config{})
	d.connect(t, "ben", invited("ben", true))
	d.command(t, admit.Mute, "ben")
	p := d.Entry("ben").Peer
	for role := range roleMarks {
		d.edit().assign(&p, role, role != roleWaiting)
	}
	p.Aliases = d.edit().enable([]string{"former"})

	if again := decoded(t, encode(p)); !reflect.DeepEqual(again, p) {
		t.Errorf("%+v\nreturns as\n%+v", p, again)
	}

	// These are the fields of release 0.10.0, which drops all others.
	var released struct {
		Mutes struct{ Values map[string]Register[bool] }
		Muted Register[[]string]
	}
	if err := json.Unmarshal(encode(p), &released); err != nil {
		t.Fatal(err)
	}
	want := append(mutes.Entries(mutes.Microphone), "\x00host", "\x00promoted", "\x00revoked", "\x00evicted", "\x00merged", "\x00alias former")
	if !slices.Equal(slices.Sorted(slices.Values(released.Muted.Value)), slices.Sorted(slices.Values(want))) || len(released.Mutes.Values) != len(want)+1 {
		t.Errorf("release 0.10.0 reads %+v", released)
	}

	passedOn := decoded(t, encode(released))
	if passedOn.liftHostMutes(1<<62) || p.Merge(passedOn) || !passedOn.Merge(p) || !passedOn.liftHostMutes(1<<62) {
		t.Error("a mute without its author is not the backend's, or wins over the same one with its author")
	}
}

func TestOtherTracksDisplaceNoMuteAndNoRole(t *testing.T) {
	for _, unmutes := range []bool{true, false} {
		d := newDesk(room.Config{})
		d.connect(t, "ben", invited("ben", true))
		d.publish("ben", "face", "video", mutes.Camera)
		d.must(t, sourceTool(admit.Mute, "ben", mutes.Camera))
		d.publish("ben", "ended", "audio", mutes.Screen)
		d.must(t, room.MuteTrack{Peer: "ben", Track: "ended", Muted: true})
		d.report("ben", room.TrackRemoved{Track: room.Track{ID: "ended"}})

		for i := range 2 * maxSettings {
			track := fmt.Sprint("voice-", i)
			d.publish("ben", track, "audio", mutes.Microphone)
			d.must(t, room.MuteTrack{Peer: "ben", Track: track, Muted: true})
			d.must(t, room.MuteTrack{Peer: "ben", Track: track, Muted: !unmutes})
			d.report("ben", room.TrackRemoved{Track: room.Track{ID: track}})
		}

		p := d.Entry("ben")
		if !p.isHost() || !p.isMuted("face") || !p.isMuted(mutes.Entry("video", mutes.Camera)) || p.isMuted("ended") != unmutes || len(p.Mutes.Values) > maxSettings {
			t.Errorf("unmutes %t: host %t, %d entries, muted: %.5q", unmutes, p.isHost(), len(p.Mutes.Values), p.Muted())
		}
	}
}
