package sockets

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"

	"github.com/coder/websocket"

	"github.com/fjord-media/fjord/internal/rules/budget"
)

// ErrText is the result of Binary.Read for a text message.
var ErrText = errors.New("expected a binary message")

// Binary is a websocket for a protocol that authenticates its HTTP request, and therefore accepts
// every origin. Send, Close and Answers may be called from any goroutine, also before Accept.
type Binary struct {
	// OmitsCloseFrame, if set before Accept, ends only the TCP connection.
	OmitsCloseFrame bool
	// Budget, if set before Accept, slows Read.
	Budget *budget.Client

	sockets *Sockets
	out     *outbox
	socket  atomic.Pointer[socket]
}

// NewBinary returns an error if a request is no websocket handshake. It does not respond.
func (s *Sockets) NewBinary(r *http.Request) (*Binary, error) {
	if r.Method != http.MethodGet {
		return nil, errors.New("a websocket needs the method GET")
	}
	if fault := upgradeFault(asHTTP11(r)); fault != "" {
		return nil, errors.New(fault)
	}
	return &Binary{sockets: s, out: newOutbox()}, nil
}

// Accept responds to the request. If it reports true, the caller must Read and then call End.
// Messages may have limit bytes.
func (b *Binary) Accept(w http.ResponseWriter, r *http.Request, limit int64) bool {
	ws, conn, ok := upgrade(w, r, func(*http.Request) bool { return true }, websocket.CompressionDisabled)
	if !ok {
		return false
	}
	socket := newSocket(ws, conn, b.sockets.clock, limit)
	socket.outbox, socket.omitsClose = b.out, b.OmitsCloseFrame
	if b.Budget != nil {
		socket.setBudget(*b.Budget, false)
	}
	socket.authenticated()
	b.socket.Store(socket)
	return b.sockets.startWriter(socket, "peer", r.RemoteAddr)
}

// Read returns the next message.
func (b *Binary) Read(ctx context.Context) ([]byte, error) {
	kind, message, err := b.socket.Load().read(ctx)
	if err == nil && kind != websocket.MessageBinary {
		err = ErrText
	}
	return message, err
}

// Spend charges Budget for the last message, and waits like Read.
func (b *Binary) Spend(k budget.Kind, n int) { b.socket.Load().conn.budget.Load().spend(k, n) }

// Send queues a message, which must not change afterwards. A client that does not read loses its websocket.
func (b *Binary) Send(message []byte) { b.out.add(queued{data: message, isPayload: true}) }

// Close ends the websocket after the queued messages. Only the first call counts.
func (b *Binary) Close(code websocket.StatusCode, reason string) { b.out.close(int(code), reason) }

// Answers is as in room.Prober.
func (b *Binary) Answers(ctx context.Context) bool {
	socket := b.socket.Load()
	return socket == nil || socket.answers(ctx)
}

// End closes the websocket, and waits for that.
func (b *Binary) End() {
	b.out.close(closeNormal, "")
	<-b.socket.Load().done
}
