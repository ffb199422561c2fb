package beam

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"

	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

// itemHandler is a handler of signals or terms.
type itemHandler struct {
	takes reflect.Type // without a pointer

	// read makes a pointer to the handler's argument; errOther for an item that is not its own.
	read   func(item any) (argument any, fit etf.Fit, err error)
	handle func(ctx context.Context, argument any) (reply etf.Term, err error)
}

func handlerOf[T any](handle func(ctx context.Context, v T) (etf.Term, error)) itemHandler {
	takes := reflect.TypeFor[T]()
	if takes.Kind() == reflect.Pointer {
		takes = takes.Elem()
	}

	return itemHandler{
		takes:  takes,
		read:   typed[T],
		handle: func(ctx context.Context, argument any) (etf.Term, error) { return handle(ctx, *argument.(*T)) },
	}
}

// leaves keeps a catch-all from overtaking an earlier handler that fits: it is exact only because it asks for nothing.
func (h *itemHandler) leaves(earlier *itemHandler, fit etf.Fit) bool {
	t, term := h.takes, reflect.TypeFor[etf.Term]()
	switch {
	case t == term, t == reflect.TypeFor[etf.Map]():
		return true
	case t.Kind() == reflect.Map: // it knows no key, so a struct that knows all goes first
		return t.Elem() == term || (earlier.takes.Kind() == reflect.Struct && fit < etf.FitDropped)
	case t.Kind() == reflect.Slice && t.Elem() == term: // it still goes before a string or slice that converts
		return earlier.takes.Kind() == reflect.Struct || earlier.takes.Kind() == reflect.Map
	}
	return false
}

// misfit is errOther with its cause. It makes its text on demand, because usually a later
// handler takes the request.
type misfit struct{ cause error }

func (m misfit) Error() string        { return errOther.Error() + ": " + m.cause.Error() }
func (m misfit) Is(target error) bool { return target == errOther }
func (m misfit) Unwrap() error        { return m.cause }

// typed makes a *T of a signal or term; errOther when it is of another kind.
func typed[T any](item any) (argument any, fit etf.Fit, err error) {
	v := new(T)
	switch item.(type) {
	case node.DownSignal, node.ExitSignal:
		signal, ok := item.(T)
		if _, takesAny := any(v).(*any); !ok || takesAny {
			return nil, 0, errOther
		}
		*v = signal
		return v, 0, nil
	}

	if fit, err = etf.ToGoFit(item, v); err != nil {
		return nil, 0, misfit{err}
	}
	return v, fit, nil
}

// dispatch gives an item to the handler whose type fits best, and to the first of those that fit equally.
// If none fits, the error is that of the nearest type: where only something inside did not fit.
func dispatch(ctx context.Context, list []itemHandler, item any) (etf.Term, error) {
	var (
		best     *itemHandler
		bestFit  etf.Fit
		argument any
		nearest  error
	)
	for i := range list {
		h := &list[i]
		if best != nil && h.leaves(best, bestFit) {
			continue
		}

		v, fit, err := h.read(item)
		switch {
		case err != nil:
			nearest = nearer(nearest, err)
		case fit == 0:
			return h.handle(ctx, v)
		case best == nil || fit < bestFit:
			best, bestFit, argument = h, fit, v
		}
	}

	if best == nil {
		return nil, cmp.Or(nearest, errOther)
	}
	if bestFit&etf.FitDropped != 0 {
		if rest := knowingMostKeys(list, item); len(rest) < len(list) {
			return dispatch(ctx, rest, item)
		}
	}
	return best.handle(ctx, argument)
}

// knowingMostKeys leaves out each struct that knows fewer keys of an item than another. Otherwise a new key or a
// wrong value would turn a request into one that has only some of its fields.
func knowingMostKeys(list []itemHandler, item any) (rest []itemHandler) {
	counts := make([]int, len(list))
	for i, h := range list {
		counts[i] = etf.KnownKeys(item, h.takes)
	}

	most := slices.Max(counts)
	for i, h := range list {
		if counts[i] == 0 || counts[i] == most {
			rest = append(rest, h)
		}
	}
	return rest
}

func nearer(earlier, err error) error {
	inner, ok := errors.AsType[*etf.ValueError](err)
	isInside := ok && inner.Path != ""
	if earlier == nil || isInside {
		return err
	}
	return earlier
}
