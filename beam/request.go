package beam

import (
	"cmp"
	"context"

	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

// Request is a call or message that a handler works on.
type Request struct {
	From    etf.Pid // who calls or sends; zero when that is not known, as with casts
	service *Service
	gen     node.GenRequest
	whole   bool // the handler's result is the whole reply

	deferred, replied bool // under the lock of deferredCalls
}

type requestKey struct{}

// FromContext is the request that a handler of a Service got its context for; nil elsewhere.
func FromContext(ctx context.Context) *Request {
	r, _ := ctx.Value(requestKey{}).(*Request)
	return r
}

// Reply answers a call whose handler has returned ErrLater, as if the handler had returned the value
// or the error: see OnCall. It may be called from any goroutine. If the value stands for no term, the
// caller gets {:error, text}, and Reply returns that error too.
func (r *Request) Reply(value any) error {
	defer r.service.deferred.remove(r)

	if failure, ok := value.(error); ok {
		return r.service.reply(r, errorReply(failure))
	}

	reply, invalid := r.valueReply(value)
	return cmp.Or(invalid, r.service.reply(r, reply))
}

// valueReply is the reply for a handler's result. With an error, it is the reply that reports it.
func (r *Request) valueReply(value any) (etf.Term, error) {
	term, err := etf.Marshal(value)
	switch {
	case err != nil:
		return errorReply(err), err
	case r.whole:
		return term, nil
	}
	return etf.Tuple{etf.OK, term}, nil
}
