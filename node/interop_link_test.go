//go:build interop

package node

import (
	"errors"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func TestInteropPing(t *testing.T) {
	eachBEAM(t, nil, func(t *testing.T, w *world) {
		heard := record(w.n)
		w.connect(t)
		w.ask(t, `nodes() =:= [GO].`, "true")
		w.ask(t, `nodes(hidden).`, "[]")
		if err := w.n.Ping(short(t), w.b.Node); err != nil {
			t.Error(err)
		}
		if got := heard.all(); len(got) != 1 || got[0].Dialled || got[0].Hidden {
			t.Errorf("events %+v", got)
		}
		bad := w.start(t, w.kind.name("bad"), w.kind.set, func(o *Options) { o.Cookie = "wrong" })
		if _, err := bad.Connect(short(t), w.b.Node); !errors.Is(err, ErrCookieMismatch) || len(bad.Nodes()) != 0 {
			t.Errorf("with a wrong cookie: %v, nodes %v", err, bad.Nodes())
		}
		stop(t, w.n)
		testkit.Deadline(t, time.Second, "erl notices our leaving", func() bool { return w.b.Eval(t, "nodes().") == "[]" })
	})
}

func TestInteropBothDialAtOnce(t *testing.T) {
	eachBEAM(t, nil, func(t *testing.T, w *world) {
		heard := record(w.n)
		for range 10 {
			done := make(chan error, 1)
			go func() { done <- w.n.Ping(short(t), w.b.Node) }()
			w.ask(t, `net_adm:ping(GO).`, "pong")
			if err := <-done; err != nil {
				t.Error(err)
			}
			if len(w.n.Nodes()) != 1 {
				t.Errorf("nodes %v", w.n.Nodes())
			}
			w.ask(t, `erlang:disconnect_node(GO).`, "true")
			wait.For(t, "link gone", func() bool { return len(w.n.Nodes()) == 0 })
		}
		for i, e := range heard.all() {
			if e.Up != (i%2 == 0) {
				t.Errorf("event %d: %+v", i, e)
			}
		}
	})
}

func TestInteropHidden(t *testing.T) {
	eachBEAM(t, []string{"-hidden"}, func(t *testing.T, w *world) {
		if _, err := w.n.Connect(short(t), w.b.Node); err != nil {
			t.Fatal(err)
		}
		if len(w.n.Nodes()) != 0 || len(w.n.HiddenNodes()) != 1 {
			t.Errorf("nodes %v, hidden %v", w.n.Nodes(), w.n.HiddenNodes())
		}
		h := w.start(t, w.kind.name("hid"), w.kind.set, func(o *Options) { o.Hidden = true })
		other := w.beam(t, "other")
		if err := h.Ping(short(t), other.Node); err != nil {
			t.Error(err)
		}
		other.Expect(t, `{nodes(), length(nodes(hidden))}.`, "{[],1}")
	})
}

//fjord:soak a rare setup, with its own BEAM node
func TestInteropNameKinds(t *testing.T) {
	for _, otp := range testkit.OTPs(t) {
		w := newWorld(t, otp, kind{long: true, host: "127.0.0.1"})
		small := w.start(t, "small@localhost")
		if _, err := small.Connect(short(t), w.b.Node); !errors.Is(err, ErrNameKind) {
			t.Errorf("short dials long: %v", err)
		}
		w.b.Expect(t, `net_adm:ping('small@localhost').`, "pang")
	}
}
