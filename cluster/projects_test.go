package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
)

func testProject(t *testing.T) project.ID {
	t.Helper()
	id, err := project.NewID("clinic")
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func TestRoomsOfProjectsGoOnlyToFjord(t *testing.T) {
	clinic := testProject(t)
	for _, mode := range []Routing{RouteNone, RouteByID, RouteTransparent} {
		net := newFakeNet()
		net.routing = mode
		ms, old := net.mesh(t, "f1@h", "f2@h"), net.addMember(t, "old@h")
		maps.DeleteFunc(old.funs, func(key string, _ fishjam.Function) bool { return !strings.HasPrefix(key, fishjamService+":") })
		net.link("f1@h", "old@h") // the first creation precedes the probe

		withKey := project.Only(t.Context(), clinic)
		create := func(ctx context.Context, id string) error {
			_, err := ms[0].router.Create(ctx, room.Config{RoomID: room.ID(id)})
			return err
		}
		for i := range 4 {
			err := errors.Join(create(withKey, ""), create(withKey, clinic.Room(fmt.Sprint("own-", i))))
			if mode != RouteByID { // that replaces the id, and so the room has no project
				err = errors.Join(err, create(t.Context(), clinic.Room(fmt.Sprint("operators-", i))))
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if old.local.count() != 0 || ms[1].local.count() == 0 {
			t.Errorf("mode %d: Fishjam has %d rooms, and the other Fjord %d", mode, old.local.count(), ms[1].local.count())
		}

		ms[0].local.drain(true)
		ms[1].local.drain(true)
		if err := create(withKey, ""); !errors.Is(err, room.ErrDraining) {
			t.Errorf("mode %d, while only Fishjam takes rooms: %v", mode, err)
		}
		if err := create(t.Context(), ""); err != nil || old.local.count() != 1 {
			t.Errorf("mode %d: a room without a project is not on Fishjam: %v", mode, err)
		}
	}
}
