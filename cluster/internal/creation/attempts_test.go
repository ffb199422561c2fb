package creation

import (
	"testing"

	"github.com/fjord-media/fjord/cluster/internal/cordon"
	"github.com/fjord-media/fjord/cluster/internal/cordonsync"
	"github.com/fjord-media/fjord/cluster/internal/localrooms"
	"github.com/fjord-media/fjord/cluster/internal/placement"
	"github.com/fjord-media/fjord/internal/base/logx/logtest"
)

type drainingRooms struct {
	localrooms.Local
	draining bool
}

func (r drainingRooms) Draining() bool { return r.draining }

func TestEachNodeIsPassedOverForItsOwnReason(t *testing.T) {
	const full = "full, draining or unable to host the room"

	for draining, own := range map[bool]string{false: "", true: full} {
		r := pollingCreator(t, &logtest.Book{})
		r.Self, r.Cordons = "self@h", &cordonsync.Syncer{Store: cordon.Open("", r.Log)}
		r.Local = localrooms.New(localrooms.Options{Local: drainingRooms{draining: draining}})
		r.Members.Up("free@h", 0)
		r.Members.Up("refusing@h", 0)
		p := &attempts{Creator: r, loads: []placement.Load{{Node: "free@h"}}}

		for name, want := range map[string]string{"self@h": own, "free@h": "", "refusing@h": full} {
			if got := p.obstacle(name); got != want {
				t.Errorf("this node drains: %v; %s: %q, want %q", draining, name, got, want)
			}
		}
	}
}
