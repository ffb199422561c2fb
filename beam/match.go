package beam

import (
	"cmp"
	"context"
	"errors"

	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

// offer is a signal or term that a handler may take.
type offer struct {
	item any
	toGo func(t etf.Term, to any) error
}

// itemHandler returns errOther for an item that is not its own.
type itemHandler = func(ctx context.Context, o offer) (reply etf.Term, err error)

// misfit is errOther with its cause. It makes its text on demand, because usually a later
// handler takes the request.
type misfit struct{ cause error }

func (m misfit) Error() string        { return errOther.Error() + ": " + m.cause.Error() }
func (m misfit) Is(target error) bool { return target == errOther }
func (m misfit) Unwrap() error        { return m.cause }

// typed makes the handler's type of a signal or term; errOther when it is of another kind.
func typed[T any](o offer) (v T, err error) {
	switch o.item.(type) {
	case node.DownSignal, node.ExitSignal:
		v, ok := o.item.(T)
		if _, any := any(&v).(*any); !ok || any {
			return v, errOther
		}
		return v, nil
	}
	if err := o.toGo(o.item, &v); err != nil {
		return v, misfit{err}
	}
	return v, nil
}

// first gives an item to the first handler that takes it. Lists count as iodata only if none takes
// them otherwise, so that ["a", "b"] reaches a handler of []string behind one of string.
func first(ctx context.Context, list []itemHandler, item any) (etf.Term, error) {
	reply, err := firstOffered(ctx, list, offer{item, etf.ToGoWithoutIodata})
	if errors.Is(err, errOther) {
		return firstOffered(ctx, list, offer{item, etf.ToGo})
	}
	return reply, err
}

// firstOffered fails with the error of the handler whose type was the nearest: where only something
// inside did not fit.
func firstOffered(ctx context.Context, list []itemHandler, o offer) (etf.Term, error) {
	var nearest error
	for _, handle := range list {
		reply, err := handle(ctx, o)
		if !errors.Is(err, errOther) {
			return reply, err
		}
		if inner, ok := errors.AsType[*etf.ValueError](err); nearest == nil || (ok && inner.Path != "") {
			nearest = err
		}
	}
	return nil, cmp.Or(nearest, errOther)
}
