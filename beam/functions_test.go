package beam

import (
	"context"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

func returning(value any) node.Function {
	return func(context.Context, node.Caller, []etf.Term) (etf.Term, error) { return value, nil }
}

func TestHandleConvertsResults(t *testing.T) {
	all := start(t, "a", "b")
	n, caller := all[0], all[1]
	n.Handle("Shop", "order", 0, returning(etf.T(etf.OK, order{Count: 2})))
	n.HandleQuick("Shop", "quick", 0, returning(order{Count: 2}))

	for _, function := range []string{"order", "quick"} {
		var got order
		if err := caller.CallFunction(t.Context(), n.Name(), "Shop", function, &got); err != nil || got.Count != 2 {
			t.Errorf("%s: %+v, %v", function, got, err)
		}
	}

	n.Handle("Shop", "order", 0, nil)
	if err := caller.CallFunction(t.Context(), n.Name(), "Shop", "order", nil); err == nil {
		t.Error("nil has not removed the function")
	}
}

func TestResultThatIsNoTermIsLogged(t *testing.T) {
	book := captureDefaultLog(t)
	all := start(t, "a", "b")
	n, caller := all[0], all[1]
	n.Handle("Shop", "channel", 0, returning(struct{ Events chan int }{}))
	n.Node.Handle("Shop", "unconverted", 0, returning(order{}))

	for range 2 {
		for _, function := range []string{"channel", "unconverted"} {
			if err := caller.Apply(t.Context(), n.Name(), "Shop", function, nil); err == nil || !strings.Contains(err.Error(), "unencodable") {
				t.Errorf("%s: %v", function, err)
			}
		}
	}

	waitLog(t, book, "function=channel", "chan int")
	waitLog(t, book, "function=unconverted", "order")
	if lines := book.Containing("function=unconverted"); len(lines) != 1 {
		t.Errorf("want one line, got %q", lines)
	}
}
