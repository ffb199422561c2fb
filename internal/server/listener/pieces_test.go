package listener

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

// pieceRecorder is an HTTP/2 stream that runs a function in each write.
type pieceRecorder struct {
	http.ResponseWriter
	sizes  []int
	during func()
}

func (r *pieceRecorder) Write(b []byte) (int, error) {
	r.sizes = append(r.sizes, len(b))
	r.during()
	return len(b), nil
}

func TestOneStreamAtATimeContinuesWithLargePieces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 30 * time.Second
		ctx := context.WithValue(t.Context(), connKey{}, &takingConn{limit: limit})
		firstPiece := func(size int, during func()) int {
			request, stream := httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil), &pieceRecorder{during: during}
			request.ProtoMajor = 2
			respond := func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, size)) }
			takingStreams(http.HandlerFunc(respond), limit).ServeHTTP(stream, request)
			return stream.sizes[0]
		}
		expect := func(when string, want, size int, during func()) {
			if got := firstPiece(size, during); got != want {
				t.Errorf("%s: a piece of %d bytes, want %d", when, got, want)
			}
		}
		nothing := func() {}

		expect("on a new connection", smallPiece, 16*largePiece, nothing)
		expect("after a quick response", largePiece, largePiece, func() { expect("beside another response", smallPiece, 2*smallPiece, nothing) })
		expect("before a delay", largePiece, largePiece, func() { time.Sleep(limit / 10) })
		expect("after a delay", smallPiece, largePiece, nothing)
	})
}
