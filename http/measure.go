package httpapi

import (
	"net/http"
	"time"

	"github.com/gin-gonic/gin"
)

// timeRoute is middleware that notes when a route was taken and how long it took.
func (a *api) timeRoute(c *gin.Context) {
	began, panicked := time.Now(), true
	defer func() { a.Traffic.Route(c.FullPath(), began, panicked) }()
	c.Next()
	panicked = false
}

// countingWriter counts the body.
type countingWriter struct {
	http.ResponseWriter
	status int
	body   int
	isCall bool // the request is below /call, so its errors have codes
}

// WriteHeader notes the status.
func (w *countingWriter) WriteHeader(status int) {
	w.status = status
	w.ResponseWriter.WriteHeader(status)
}

// Write counts.
func (w *countingWriter) Write(b []byte) (int, error) {
	n, err := w.ResponseWriter.Write(b)
	w.body += n
	return n, err
}

// Unwrap is for http.ResponseController.
func (w *countingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
