package listener

import (
	"io"
	"net/http"
	"time"
)

// Limits for the rest of a request's body after its handler has returned.
const (
	maxUnread  = 64 << 10
	unreadWait = time.Second
)

// discardUnread lets an HTTP/2 request end before its response does. Otherwise net/http resets the
// stream, as RFC 9113 §8.1 allows, and clients such as curl 7.88 drop the complete response.
func discardUnread(control *http.ResponseController, r *http.Request) {
	if r.ContentLength > 0 && r.ContentLength <= maxUnread {
		_ = control.SetReadDeadline(time.Now().Add(unreadWait)) // HTTP/2 has it
		_, _ = io.Copy(io.Discard, r.Body)                      // after an error, the stream is reset
	}
}
