package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/span"
	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

// vote is all that a new action needs: a type, its name between nodes, and a rule.
type vote struct {
	room.IsAction
	Option string
}

func init() {
	_ = room.Register[vote]("test_vote", nil)
	roomrecord.Define(func(e *roomrecord.Edit, a vote) error {
		switch a.Option {
		case "":
			return reason.Errorf(room.ErrTooLarge, "a vote needs an option")
		case "panic":
			panic("a fault in a rule")
		}
		votes, _ := strconv.Atoi(e.Attributes()[a.Option])
		return e.Do(room.SetAttributes{Changes: map[string]string{a.Option: strconv.Itoa(votes + 1)}})
	})
}

// withoutMedia is the Relay and the WebhookSender of spanning rooms that no client joins.
type withoutMedia struct {
	span.Relay // nil: no call moves
}

func (withoutMedia) Start(string, func(string, []byte))              {}
func (withoutMedia) Receive(string, []byte)                          {}
func (withoutMedia) Connect(string)                                  {}
func (withoutMedia) Disconnect(string)                               {}
func (withoutMedia) Share(string, []string)                          {}
func (withoutMedia) Synced(string) bool                              { return true }
func (withoutMedia) Trunks() []sfu.TrunkStatus                       { return nil }
func (withoutMedia) Prepare(string, room.Event) (room.Webhook, bool) { return room.Webhook{}, false }
func (withoutMedia) Expect(string, map[string]bool)                  {}
func (withoutMedia) TurnServers() string                             { return "" }
func (withoutMedia) NodesLackingPackets() []string                   { return nil }

func (withoutMedia) PrepareTranslated(room.Event, room.Room, bool) []room.Webhook       { return nil }
func (withoutMedia) Follow(context.Context, room.Webhook, func(room.WebhookState)) bool { return false }
func (withoutMedia) Note(room.Webhook, room.WebhookState)                               {}
func (withoutMedia) Expired([]room.ID)                                                  {}
func (withoutMedia) Precede(room.Event, time.Time)                                      {}
func (withoutMedia) Stopped(bool)                                                       {}
func (withoutMedia) Interrupted()                                                       {}

type actionLayout struct {
	name    string
	nodes   int
	routing Routing
	spans   bool
}

func inEachLayout(t *testing.T, test func(t *testing.T, start func(*testing.T) []*labNode)) {
	for _, l := range []actionLayout{
		{"one node", 1, RouteNone, false}, {"one spanning node", 1, RouteTransparent, true}, {"off", 2, RouteNone, false},
		{"by id", 2, RouteByID, false}, {"transparent", 2, RouteTransparent, false}, {"spanning", 2, RouteTransparent, true},
	} {
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			folder := t.TempDir()
			test(t, func(t *testing.T) []*labNode {
				lab := newLab(t)
				lab.folder, lab.spans = folder, l.spans
				all := lab.fjordsWith(t, l.nodes, func(o *Options) {
					if o.Routing = l.routing; l.spans {
						o.Spanning = &Spanning{Relay: withoutMedia{}, Webhooks: withoutMedia{}, Hosted: func(room.Event) {}}
					}
				})
				wait.For(t, "the nodes have their rooms", func() bool { return !slices.ContainsFunc(all, (*labNode).CatchingUp) })
				return all
			})
		})
	}
}

func createAt(t *testing.T, owner *labNode) room.ID {
	t.Helper()
	created, err := owner.creator.CreateHere(t.Context(), room.Config{Persistent: true}, false)
	if err != nil {
		t.Fatal(err)
	}
	return created.Room.ID
}

// No package but this test knows the action, and yet it reaches the owner, and its result is stored.
func TestNewActionWorksInEveryLayout(t *testing.T) {
	t.Parallel()
	inEachLayout(t, func(t *testing.T, start func(*testing.T) []*labNode) {
		var id room.ID
		for run, name := range []string{"first run", "after a restart"} {
			t.Run(name, func(t *testing.T) {
				all := start(t)
				if run == 0 {
					id = createAt(t, all[len(all)-1])
				}
				for _, n := range all {
					wait.For(t, "the room runs", func() bool { _, err := n.Anywhere().Get(t.Context(), id); return err == nil })
					if err := n.Anywhere().Moderate(t.Context(), id, vote{Option: "tea"}); err != nil {
						t.Fatalf("at %s: %v", n.name, err)
					}
					if err := n.Anywhere().Moderate(t.Context(), id, vote{}); !errors.Is(err, room.ErrTooLarge) || !strings.HasSuffix(err.Error(), "needs an option") {
						t.Errorf("at %s: %v", n.name, err)
					}
				}
				if r, err := all[0].Anywhere().Get(t.Context(), id); r.Attributes["tea"] != strconv.Itoa((run+1)*len(all)) {
					t.Errorf("%v, %v", r.Attributes, err)
				}
			})
		}
	})
}

func TestPanicInARuleEndsOnlyItsRoom(t *testing.T) {
	t.Parallel()
	inEachLayout(t, func(t *testing.T, start func(*testing.T) []*labNode) {
		all := start(t)
		owner, rooms := all[len(all)-1], all[0].Anywhere()
		broken, other := createAt(t, owner), createAt(t, owner)
		if err := rooms.Moderate(t.Context(), broken, vote{Option: "panic"}); !errors.Is(err, room.ErrNotFound) {
			t.Errorf("the request: %v", err)
		}
		for _, n := range all {
			wait.For(t, n.name+" reports the crash", func() bool { return strings.Contains(fmt.Sprint(n.heard.events(broken)), "RoomCrashed") })
			if _, err := n.Anywhere().Get(t.Context(), broken); !errors.Is(err, room.ErrNotFound) {
				t.Errorf("at %s: %v", n.name, err)
			}
			if err := n.Anywhere().Moderate(t.Context(), other, vote{Option: "tea"}); err != nil {
				t.Errorf("another room, at %s: %v", n.name, err)
			}
		}
	})
}
