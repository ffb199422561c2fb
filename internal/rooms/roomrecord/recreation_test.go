package roomrecord

import (
	"errors"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

func TestRestoredRoomIsNotHandedOver(t *testing.T) {
	present := room.Config{RoomID: "r", MaxPeers: new(5), WebhookURL: new("https://school.example/hook"), Meeting: admit.Setup{WaitingRoom: true}}
	other, locked := room.Config{RoomID: "r"}, present
	locked.Meeting.Locked = true

	stays := func(d *desk) { d.connect(t, "teacher", invited("teacher", true)) }
	leaves := func(d *desk) {
		d.wait(time.Second)
		stays(d)
		_ = d.edit().RemovePeer("teacher", "")
		d.wait(5 * time.Minute)
	}
	waits := func(duration time.Duration) func(*desk) { return func(d *desk) { d.wait(duration) } }

	for name, c := range map[string]struct {
		before func(*desk)
		cfg    room.Config
		want   error
	}{
		"unused":                     {waits(recreationTime - time.Second), other, nil},
		"unused, with a lock":        {waits(0), locked, nil},
		"too late":                   {waits(recreationTime), present, room.ErrExists},
		"in use":                     {stays, other, room.ErrExists},
		"in use, with its options":   {stays, present, nil},
		"in use, with a lock":        {stays, locked, room.ErrExists},
		"used by a forgotten client": {leaves, other, room.ErrExists},
	} {
		for _, ahead := range []time.Duration{0, week} {
			d := newDesk(present)
			d.connect(t, "earlier", invited("earlier", true))
			d.clock.Witness(d.now.Add(ahead).UnixMicro())
			d.set(t, admit.JoinMuted, 0)
			d = restoredDesk(t, d.disk(), d.now.Add(time.Minute))
			since := d.edit().Stamp().Time
			c.before(d)

			e := d.edit()
			e.Since = since
			err := e.Do(room.Recreate{Config: c.cfg})
			want := map[bool]room.Config{true: c.cfg, false: present}[c.want == nil]
			if !errors.Is(err, c.want) || !sameOptions(d.Config(), want) || !d.meeting.State.Has(want.Meeting) || !d.meeting.State.On(admit.WaitingRoom) {
				t.Errorf("%s, clock %s ahead: %v, %+v", name, ahead, err, d.WithoutPeers())
			}
			if err := e.Do(room.Recreate{Config: c.cfg}); !errors.Is(err, room.ErrExists) {
				t.Errorf("%s, again: %v", name, err)
			}
		}
	}
}

func TestDefaultWebhookIsNoOtherOption(t *testing.T) {
	withDefault := room.Config{WebhookURL: new("https://school.example/hook"), DefaultWebhook: true}
	if !sameOptions(withDefault, room.Config{}) || sameOptions(withDefault, room.Config{WebhookURL: withDefault.WebhookURL}) {
		t.Error("the default is taken for a room's own URL")
	}
}

// This node has the room from another, which has restored it.
func TestRestoredRoomGetsAnotherCodecUnlessItIsInUse(t *testing.T) {
	for _, isInUse := range []bool{false, true} {
		d := newDesk(room.Config{VideoCodec: new("vp8"), Meeting: admit.Setup{Locked: true}})
		if isInUse {
			d.edit().SetComponents([]Component{{ID: "camera"}}, "", true)
		}

		e := d.edit()
		e.Since = e.Stamp().Time
		if err := e.Do(room.Recreate{Config: room.Config{VideoCodec: new("h264")}}); (err != nil) != isInUse {
			t.Errorf("in use %t: %v", isInUse, err)
		}
	}
}
