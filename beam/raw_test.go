package beam

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
	"github.com/fjord-media/fjord/node/pubsub"
)

type line struct {
	SKU   string
	Count int
}

func TestHandleFunc(t *testing.T) {
	all := start(t, "a", "b")
	n := all[0]
	must(t, n.HandleFunc("Shop", "scale", func(_ context.Context, lines []line, factor int) ([]line, error) {
		if factor == 0 {
			return nil, node.Throw(etf.Atom("zero"))
		}
		if factor < 0 {
			return nil, Reason("negative")
		}
		lines[0].Count *= factor
		return lines, nil
	}))

	for _, caller := range all {
		var got []line
		err := caller.Apply(t.Context(), n.Name(), "Shop", "scale", &got, []line{{"a", 2}}, 3)
		if err != nil || !reflect.DeepEqual(got, []line{{"a", 6}}) {
			t.Errorf("from %s: %v, %v", caller.Name(), got, err)
		}

		if err := caller.CallFunction(t.Context(), n.Name(), "Shop", "scale", nil, got, -1); !errors.Is(err, Reason("negative")) {
			t.Errorf("from %s: %v", caller.Name(), err)
		}

		for want, args := range map[string][]any{
			`{badarg,<<"argument 1: [0].count: float 1.5, want int">>}`: {[]any{etf.A("count", 1.5)}, 3},
			`zero`:  {[]line{}, 0},
			`undef`: {[]line{{"a", 2}}},
		} {
			remote, _ := errors.AsType[*node.RemoteError](caller.Apply(t.Context(), n.Name(), "Shop", "scale", nil, args...))
			if remote == nil || etf.String(remote.Reason) != want {
				t.Errorf("from %s: %v, want %s", caller.Name(), remote, want)
			}
		}
	}
}

func TestHandleFuncRefusesOtherForms(t *testing.T) {
	n := start(t, "a")[0]
	for _, fn := range []any{
		nil, 1, (func(context.Context) (int, error))(nil),
		func() (int, error) { return 0, nil },
		func(int) (int, error) { return 0, nil },
		func(context.Context) error { return nil },
		func(context.Context) (int, int) { return 0, 0 },
		func(context.Context, ...int) (int, error) { return 0, nil },
	} {
		if err := n.HandleFunc("Shop", "f", fn); err == nil {
			t.Errorf("%T is served", fn)
		}
	}
}

// Whoever has not asked for encoded terms gets those of FromGo, from this node and from another.
func TestPlainReceiversGetTerms(t *testing.T) {
	all := start(t, "a", "b")
	n, sent := all[0], []line{{"a", 2}}
	must(t, n.HandleFunc("Shop", "lines", func(context.Context) ([]line, error) { return sent, nil }))
	_, err := n.Serve("Shop", OnCallAtom("lines", func(context.Context) ([]line, error) { return sent, nil }))
	must(t, err)

	seen := make(chan etf.Term, 1)
	n.Handle("Shop", "take", 1, func(_ context.Context, _ node.Caller, args []etf.Term) (etf.Term, error) {
		seen <- args[0]
		return etf.OK, nil
	})
	_, err = n.Spawn("plain", node.Callbacks{Message: func(m node.Message) { seen <- m.Term }})
	must(t, err)

	for caller, sku := range map[*Node]etf.Term{n: "a", all[1]: []byte("a")} {
		lines := etf.List{etf.A("sku", sku, "count", int64(2))}
		expect := func(way string, got, want etf.Term) {
			if !reflect.DeepEqual(got, want) {
				t.Errorf("%s from %s: got %#v", way, caller.Name(), got)
			}
		}

		must(t, caller.Server(n.Name(), "plain").Cast(t.Context(), sent))
		expect("a cast", wait.Receive(t, "the cast", seen), etf.T(etf.Atom("$gen_cast"), lines))

		must(t, caller.Apply(t.Context(), n.Name(), "Shop", "take", nil, sent))
		expect("an argument", wait.Receive(t, "the argument", seen), lines)

		result, err := caller.Call(t.Context(), n.Name(), "Shop", "lines")
		must(t, err)
		expect("a result", result, lines)

		reply, err := caller.Client().Call(t.Context(), etf.T(etf.Module("Shop"), etf.Atom(n.Name())), etf.Atom("lines"))
		must(t, err)
		expect("a reply", reply, etf.T(etf.OK, lines))
	}
}

func TestServiceRefusesARequestPastTheLimits(t *testing.T) {
	all := start(t, "a", "b")
	_, err := all[0].Serve("Shop", OnCall(func(context.Context, etf.Term) (int, error) { return 1, nil }))
	must(t, err)

	var deep etf.Term = etf.OK
	for range etf.DefaultDepth {
		deep = etf.T(deep)
	}
	err = all[1].Server(all[0].Name(), "Shop").Call(t.Context(), deep, nil)
	if err == nil || !strings.Contains(err.Error(), "system_limit") {
		t.Errorf("got %.200v", err)
	}
}

func TestSubscribeTo(t *testing.T) {
	all := start(t, "a", "b")
	must(t, all[0].WaitFor(t.Context(), all[1].Name())) // start has waited only at the other end
	sender, err := all[0].PubSub("Shop.PubSub")
	must(t, err)

	type delivery struct {
		line line
		err  error
	}
	var typed []chan delivery
	var plain []chan etf.Term
	for _, n := range all {
		values, terms := make(chan delivery, 2), make(chan etf.Term, 2)
		typed, plain = append(typed, values), append(plain, terms)

		ps, err := n.PubSub("Shop.PubSub")
		must(t, err)
		_, err = pubsub.SubscribeTo(ps, "lines", func(l line, err error) { values <- delivery{l, err} })
		must(t, err)
		_, err = ps.Subscribe("lines", func(m pubsub.Message) { terms <- m.Term })
		must(t, err)
	}

	must(t, sender.Broadcast("lines", line{"a", 2}))
	must(t, sender.Broadcast("lines", etf.A("sku", "b", "count", etf.Atom("many"))))
	for i := range all {
		if got := wait.Receive(t, "the line", typed[i]); got != (delivery{line: line{"a", 2}}) {
			t.Errorf("got %+v", got)
		}
		if got := wait.Receive(t, "the misfit", typed[i]); got.line != (line{}) || !errors.Is(got.err, etf.ErrType) {
			t.Errorf("got %+v", got)
		}
		if got, ok := wait.Receive(t, "the term", plain[i]).(etf.Map); !ok || got.Atom("count") != etf.Term(int64(2)) {
			t.Errorf("got %#v", got)
		}
	}
}
