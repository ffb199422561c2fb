package beam

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/node/etf"
)

type (
	search struct {
		Limit int
		Name  string
	}
	page   struct{ Limit int }
	rename struct{ To string }
	joined struct{ Names string }
	listed struct{ Names []string }
	status struct {
		Name string `etf:",atom"`
	}
	label struct{ Name string }
)

func TestAMessageReachesItsHandler(t *testing.T) {
	all := start(t, "a", "b")
	for i, c := range []struct {
		handlers []reporter
		message  string
		want     string
	}{
		{of(reports[search], reports[rename]), `#{to => <<"x">>}`, "beam.rename {x}"},
		{of(reports[search], reports[rename]), `[{to, x}]`, "beam.rename {x}"},
		{of(reports[search], reports[rename]), `#{to => <<"x">>, more => 1}`, "beam.rename {x}"},
		{of(reports[etf.Pid], reports[page]), `[{limit, 5}]`, "beam.page {5}"},
		{of(reports[page], reports[search]), `#{limit => 5, name => x}`, "beam.search {5 x}"},
		{of(reports[page], reports[search]), `[{limit, 5}, {name, [<<"x">>]}]`, "beam.search {5 x}"},
		{of(reports[search], reports[page]), `#{limit => 5}`, "beam.page {5}"},
		{of(reports[search], reports[struct{}]), `#{}`, "struct {} {}"},
		{of(reports[search], reports[page]), `#{}`, "beam.search {0 }"},
		{of(reports[page], reports[order]), `#{'__struct__' => 'Elixir.Shop.Order', limit => 1, count => 2}`, "beam.order {{} 2}"},
		{of(reports[label], reports[status]), `#{name => paid}`, "beam.status {paid}"},
		{of(reports[status], reports[label]), `#{name => <<"paid">>}`, "beam.label {paid}"},
		{of(reports[joined], reports[listed]), `#{names => [<<"a">>, <<"b">>], more => 1}`, "beam.listed {[a b]}"},
		{of(reports[[]string], reports[price]), `{price, x}`, "beam.price {{} x}"},
		{of(reports[[]string], reports[etf.Tuple]), `{error, x}`, "etf.Tuple {error,x}"},
		{of(reports[string], reports[bool]), `true`, "bool true"},
		{of(reports[string], reports[[]int]), `[1, 2]`, "[]int [1 2]"},
		{of(reports[string], reports[[]any]), `[1, 2]`, "[]interface {} [1 2]"},
		{of(reports[float64], reports[int]), `1`, "int 1"},
		{of(reports[string]), `true`, "string true"},

		// A struct that knows fewer keys is no substitute.
		{of(reports[page], reports[search]), `#{limit => 5, name => x, more => 1}`, "beam.search {5 x}"},
		{of(reports[page], reports[search]), `#{limit => 5, more => 1}`, "beam.page {5}"},
		{of(reports[page], reports[search], reports[any]), `[{limit, 5}, {name, 1.5}]`, "etf.List [{limit,5},{name,1.5}]"},
		{of(reports[search], reports[order]), `#{'__struct__' => 'Elixir.Shop.Order', limit => 1, name => x, count => 2}`, "beam.order {{} 2}"},

		// A catch-all takes only what fits no earlier handler.
		{of(reports[page], reports[any]), `[{limit, 5}, {more, 1}]`, "beam.page {5}"},
		{of(reports[page], reports[map[etf.Atom]any]), `#{limit => 5, more => 1}`, "beam.page {5}"},
		{of(reports[page], reports[etf.Map]), `#{limit => 5, more => 1}`, "beam.page {5}"},
		{of(reports[*price], reports[etf.Tuple]), `{price, x}`, "*beam.price &{{} x}"},
		{of(reports[map[string]int], reports[etf.List]), `[{a, 1}]`, "map[string]int map[a:1]"},
		{of(reports[search], reports[map[etf.Atom]int]), `#{limit => 5}`, "beam.search {5 }"},
		{of(reports[page], reports[map[etf.Atom]int]), `#{limit => 5, more => 1}`, "map[etf.Atom]int map[limit:5 more:1]"},
		{of(reports[page], reports[any]), `#{a => 1}`, "etf.Map #{a => 1}"},
		{of(reports[any], reports[page]), `#{limit => 1}`, "etf.Map #{limit => 1}"},
	} {
		got := make(chan string, 1)
		var handlers []Handler
		for _, handler := range c.handlers {
			handlers = append(handlers, handler(got))
		}
		name := fmt.Sprint("service", i)
		if _, err := all[0].Serve(name, handlers...); err != nil {
			t.Fatal(err)
		}

		message, err := etf.Parse(c.message)
		if err != nil {
			t.Fatal(err)
		}
		if err := all[1].Server(all[0].Name(), name).Cast(t.Context(), message); err != nil {
			t.Fatal(err)
		}
		if took := wait.Receive(t, c.message, got); took != c.want {
			t.Errorf("%s reaches %s, want %s", c.message, took, c.want)
		}
	}
}

func TestAWrongValueReachesNoHandlerThatIgnoresIt(t *testing.T) {
	refuse := func(context.Context, any) (etf.Term, error) { return nil, errors.New("a handler has run") }
	pages, searches := handlerOf(func(ctx context.Context, v page) (etf.Term, error) { return refuse(ctx, v) }),
		handlerOf(func(ctx context.Context, v search) (etf.Term, error) { return refuse(ctx, v) })
	message, _ := etf.Parse(`#{limit => 5, name => 1.5}`)
	raw, _ := etf.Marshal(message)

	for _, list := range [][]itemHandler{{pages, searches}, {searches, pages}} {
		for _, item := range []any{message, raw} {
			if _, err := dispatch(t.Context(), list, item); !strings.HasSuffix(fmt.Sprint(err), "name: float 1.5, want string") {
				t.Errorf("%T: %v", item, err)
			}
		}
	}
}

type reporter = func(got chan<- string) Handler

func of(list ...reporter) []reporter { return list }

func reports[M any](got chan<- string) Handler {
	return OnCast(func(_ context.Context, m M) error {
		got <- fmt.Sprintf("%T %v", m, m)
		return nil
	})
}

func TestAnErrorAsAReasonKeepsItsText(t *testing.T) {
	s, err := start(t, "a")[0].Serve("")
	if err != nil {
		t.Fatal(err)
	}

	full := errors.New("disk full")
	s.Stop(full)
	if reason, err := s.Wait(t.Context()); err != nil || !etf.Equal(reason, "disk full") {
		t.Errorf("the service ends with %v, %v", reason, err)
	}
	if reason := errorReason(Reason(full)); !etf.Equal(reason, "disk full") {
		t.Errorf("the reply has %v", reason)
	}
}
