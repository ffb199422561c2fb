package node

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/node/etf"
)

// TestMailboxIsReadyAtOnce: what is sent to the name of a mailbox while it is made
// arrives. The race detector sees more than this test.
func TestMailboxIsReadyAtOnce(t *testing.T) {
	l := newLab(t)
	n := l.start(t, "n@localhost")
	from := mailbox(t, n, "")
	stop := make(chan struct{})
	var sender sync.WaitGroup
	sender.Go(func() {
		for {
			select {
			case <-stop:
				return
			default:
				_ = from.Post(etf.Atom("box"), etf.Atom("hello")) // most of the time nobody has the name
			}
		}
	})
	for end := time.Now().Add(200 * time.Millisecond); time.Now().Before(end); {
		box, err := n.Mailbox("box", 0)
		if err != nil {
			t.Fatal(err)
		}
		if m := receive[Message](t, box); m.Term != etf.Term(etf.Atom("hello")) {
			t.Errorf("%v came", m.Term)
		}
		box.Close()
	}
	close(stop)
	sender.Wait()
}

// What watches a process of its own node learns the reason of an end that follows at once.
func TestLocalWatchersAreNotOvertaken(t *testing.T) {
	n := newLab(t).start(t, "n@localhost")
	monitors, linked, reason := mailbox(t, n, ""), mailbox(t, n, ""), etf.Term(etf.Atom("done"))
	for range 100 {
		target := mailbox(t, n, "")
		_, monitorErr := monitors.Monitor(t.Context(), target.Pid())
		_, postErr := monitors.PostMonitor(target.Pid())
		if err := errors.Join(monitorErr, postErr, linked.Link(t.Context(), target.Pid())); err != nil {
			t.Fatal(err)
		}
		target.Terminate(reason)
		a, b, c := receive[DownSignal](t, monitors), receive[DownSignal](t, monitors), receive[ExitSignal](t, linked)
		if a.Reason != reason || b.Reason != reason || c.Reason != reason {
			t.Fatalf("reasons %v, %v, %v", a.Reason, b.Reason, c.Reason)
		}
	}
}
