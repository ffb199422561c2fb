package cluster

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

// A member whose services have stopped before its links is told of once, and not in terms.
func TestFailingMember(t *testing.T) {
	call := etf.Tuple{etf.Atom("Elixir.GenServer"), etf.Atom("call"), etf.List{etf.Atom("Elixir.Fishjam.RoomService"), []byte("secret argument")}}
	for _, tt := range []struct {
		err  error
		want string
	}{
		{&node.RemoteError{Class: node.ClassExit, Reason: etf.Tuple{etf.Atom("noproc"), call}}, "it is starting or stopping"},
		{&node.RemoteError{Class: node.ClassExit, Reason: etf.Tuple{etf.Atom("signal"), etf.Atom("shutdown")}}, "it is starting or stopping"},
		{&node.RemoteError{Class: node.ClassExit, Reason: etf.Tuple{etf.Atom("timeout"), call}}, "does not answer"},
		{&node.RemoteError{Class: node.ClassError, Reason: etf.Atom("badarg")}, "failed: badarg"},
		{&node.RemoteError{Class: node.ClassError, Reason: etf.Map{
			{Key: etf.Atom("__exception__"), Value: etf.Atom("true")}, {Key: etf.Atom("__struct__"), Value: etf.Atom("Elixir.ArgumentError")},
			{Key: etf.Atom("message"), Value: []byte("unknown registry: Fishjam.RoomRegistry")},
		}}, "failed: ArgumentError: unknown registry: Fishjam.RoomRegistry"},
		{node.ErrBusy, "busy"},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newFakeNet().mesh(t, "f1@h", "d1@h")[0]
			m.router.members.Answered("d1@h")
			for range 30 { // five minutes
				m.router.read(t.Context(), []fishjam.Answer[fishjam.Usage]{{Remote: fishjam.Remote{Node: "d1@h"}, Err: tt.err}})
				time.Sleep(membership.LeftOutFor)
			}
			lines := m.log.Containing("did not answer for its usage")
			if len(lines) != 1 || !strings.Contains(lines[0], tt.want) || strings.Contains(lines[0], "secret argument") || strings.Contains(lines[0], "__struct__") {
				t.Errorf("%v: %q", tt.err, lines)
			}
		})
	}
}
