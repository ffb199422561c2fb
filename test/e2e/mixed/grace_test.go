package mixed

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
)

// TestLostLinkIsNoDeath: the network between two nodes resets everything for three
// seconds, and nobody hears that the other node's calls have crashed. After an
// interruption that is longer than the grace period they were reported as crashed,
// and are reported as created again.
func TestLostLinkIsNoDeath(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		lab := testkit.NewLab(t)
		all := hosts(lab, nil, "10.77.0.%d/24", 2)
		env := map[string]string{"FJ_DIST_NODES": "app@10.77.0.1 app@10.77.0.2", "FJ_DIST_GRACE_PERIOD": "6", "FJ_DIST_NET_TICKTIME": "4"}
		f1, f2 := on(t, all[0], "app", env).WaitUp(t), on(t, all[1], "app", env).WaitUp(t)
		testkit.WaitMesh(t, 5*time.Second, f1, f2)
		members(t, 3*time.Second, 2, f1, f2)
		l, err := all[0].Listen("tcp", "10.77.0.1:7000")
		if err != nil {
			t.Fatal(err)
		}
		hook, ear := webhooksAt(t, l), listen(t, f1)
		var room testkit.Room
		for room.Address != "10.77.0.2:8080" {
			room = f1.MustPostRoom(t, `{"webhookUrl": "`+hook.url+`"}`)
		}
		testkit.Within(t, 2*time.Second, "heard of the room", func() bool { return ear.count("room_created "+room.ID) == 1 })

		all[0].Reset(all[1])
		testkit.Deadline(t, 15*time.Second, "the link is lost", func() bool { return f1.NodesInCluster() == 1 })
		time.Sleep(3 * time.Second)
		all[0].Mend()
		testkit.WaitMesh(t, 10*time.Second, f1, f2)
		time.Sleep(8 * time.Second) // longer than the grace period
		if got := ear.of(room.ID); !slices.Equal(got, []string{"room_created " + room.ID}) {
			t.Errorf("after three seconds without a link listeners have heard %q", got)
		}

		all[0].Cut(all[1])
		testkit.Deadline(t, 20*time.Second, "the rooms are given up", func() bool { return hook.count("room_crashed "+room.ID) == 1 })
		all[0].Mend()
		testkit.WaitMesh(t, 35*time.Second, f1, f2)
		// A room that is deleted before f1 has read f2's list is not announced again.
		testkit.Within(t, 5*time.Second, "the room is back", func() bool { return hook.count("room_created "+room.ID) == 2 })
		if status, body, err := f2.Do(http.MethodDelete, "/room/"+room.ID, ""); err != nil || status != http.StatusNoContent {
			t.Fatal(status, body, err)
		}
		want := []string{"room_created", "room_crashed", "room_created", "room_deleted"}
		for i := range want {
			want[i] += " " + room.ID
		}
		testkit.Within(t, 5*time.Second, "the end", func() bool { return len(ear.of(room.ID)) >= len(want) && len(hook.of(room.ID)) >= len(want) })
		if got := ear.of(room.ID); !slices.Equal(got, want) {
			t.Errorf("listeners have heard %q, want %q", got, want)
		}
		if got := hook.of(room.ID); !slices.Equal(got, want) {
			t.Errorf("the webhook has heard %q, want %q", got, want)
		}
	})
}
