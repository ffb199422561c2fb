package creation

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/base/run"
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
			book := &logtest.Book{}
			r := pollingCreator(t, book)
			r.Members.Up("d1@h", 0)
			r.Members.Answered("d1@h")
			for range 30 { // five minutes
				r.read(t.Context(), []fishjam.Answer[fishjam.Usage]{{Node: "d1@h", Err: tt.err}})
				time.Sleep(membership.LeftOutFor)
			}
			lines := book.Containing("did not answer for its usage")
			if len(lines) != 1 || !strings.Contains(lines[0], tt.want) || strings.Contains(lines[0], "secret argument") || strings.Contains(lines[0], "__struct__") {
				t.Errorf("%v: %q", tt.err, lines)
			}
		})
	}
}

// A request that was sent before the probe, in the wrong dialect, times out after it.
func TestMissedDeadlineInAnotherDialect(t *testing.T) {
	r := pollingCreator(t, &logtest.Book{})
	r.Members.Up("main@h", 0)
	asked, _ := r.Members.Remote("main@h")
	r.Members.RecordProbe("main@h", fishjam.Main, nil)
	r.Members.Answered("main@h")
	r.failed(t.Context(), asked, context.DeadlineExceeded, time.Now())
	if st := r.Members.Status(time.Now()); st[0].LeftOut {
		t.Errorf("status %+v", st[0])
	}
}

// silentNode fails each call.
type silentNode struct{ fishjam.Node }

func (silentNode) Call(context.Context, string, string, string, ...etf.Term) (etf.Term, error) {
	return nil, node.ErrBusy
}

// pollingCreator has what a Creator needs to judge the responses of a poll.
func pollingCreator(t *testing.T, book *logtest.Book) *Creator {
	log, view := slog.New(book), members.NewView(0, false, nil, nil)
	group := run.NewGroup(t.Context(), "test", log)
	return &Creator{Limits: DeadlinesFor(0), Members: view, Client: members.NewClient(silentNode{}, view, group, log), Group: group, Log: log}
}

// The View has no dialect for a node that has gone, which is not a change of its dialect.
func TestMemberThatGoesDuringAPollIsLogged(t *testing.T) {
	book := &logtest.Book{}
	r := pollingCreator(t, book)

	r.failed(t.Context(), fishjam.Remote{Node: "main@h", Dialect: fishjam.Main}, node.ErrNoConnection, time.Now())
	if lines := book.Containing("member went"); len(lines) != 1 {
		t.Errorf("log: %q", lines)
	}
}
