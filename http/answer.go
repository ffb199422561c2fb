package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
)

const jsonType = "application/json; charset=utf-8"

// writeJSON answers with v as compact JSON without a trailing newline.
func writeJSON(w http.ResponseWriter, status int, v any) {
	body, err := jsonvalue.Encode(v)
	if err != nil {
		status, body = http.StatusInternalServerError, []byte(`{"errors":{"detail":"Internal Server Error"}}`)
	}
	writeBody(w, status, body)
}

func writeBody(w http.ResponseWriter, status int, body []byte) {
	values := [...]string{jsonType, strconv.Itoa(len(body))} // one allocation
	h := w.Header()
	h["Content-Type"], h["Content-Length"] = values[:1:1], values[1:]
	w.WriteHeader(status)
	_, _ = w.Write(body) // the client may be gone; nothing is left to tell it
}

// data is the envelope of every good answer.
type data struct {
	Data any `json:"data"`
}

// failure is the envelope of errors that handlers name.
type failure struct {
	Errors string `json:"errors"`
	Code   string `json:"code,omitempty"` // only below /call
}

type detail struct {
	Errors struct {
		Detail string `json:"detail"`
	} `json:"errors"`
	Code string `json:"code,omitempty"` // likewise
}

// maxErrorText bounds the text of an error, which may quote the request.
const maxErrorText = 2048

func writeError(w http.ResponseWriter, status int, text string) {
	if len(text) > maxErrorText { // the end often has the cause
		text = strings.ToValidUTF8(text[:maxErrorText/2]+"..."+text[len(text)-maxErrorText/2:], "")
	}
	if code := generalCode(w, status); code != "" || !plain(text) {
		writeJSON(w, status, failure{text, code})
		return
	}
	const before, after = `{"errors":"`, `"}`
	body := make([]byte, 0, len(before)+len(text)+len(after))
	writeBody(w, status, append(append(append(body, before...), text...), after...))
}

// plain says whether a text is the same in JSON.
func plain(text string) bool {
	for i := range len(text) {
		if c := text[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			return false
		}
	}
	return true
}

// writeDetail answers with the framework's form of an error: the status text.
func writeDetail(w http.ResponseWriter, status int) {
	d := detail{Code: generalCode(w, status)}
	d.Errors.Detail = http.StatusText(status)
	writeJSON(w, status, d)
}

func writeBodyError(w http.ResponseWriter, err error) {
	w.Header().Set("Server", "Fjord")
	_, isRepeated := errors.AsType[repeatedFieldError](err)
	switch {
	case isRepeated:
		writeError(w, http.StatusBadRequest, "Invalid request body: "+err.Error())
	case errors.Is(err, errBodyTooLarge):
		w.Header().Set("Connection", "close")
		advise(w, fmt.Sprintf("a body may have %d bytes, and %d below /call", maxBody, maxUnauthenticatedBody))
		writeDetail(w, http.StatusRequestEntityTooLarge)
	case errors.Is(err, errBodyTooMany):
		writeError(w, http.StatusRequestEntityTooLarge,
			fmt.Sprintf("Request body is too complex: at most %d values are allowed, nested at most %d deep", maxValues, maxDepth))
	case errors.Is(err, errBodiesWait):
		w.Header().Set("Connection", "close")
		w.Header().Set("Retry-After", "1")
		writeDetail(w, http.StatusServiceUnavailable)
	default:
		advise(w, "the body is not valid for its Content-Type; fjord api gives the position of a mistake in JSON")
		writeDetail(w, http.StatusBadRequest)
	}
}

// writeText answers with plain text without a content type, as the original.
func writeText(w http.ResponseWriter, status int, text string) {
	h := w.Header()
	h["Content-Type"] = nil
	h.Set("Content-Length", strconv.Itoa(len(text)))
	w.WriteHeader(status)
	_, _ = w.Write([]byte(text)) // the client may be gone
}

func noContent(c *gin.Context) {
	c.Status(http.StatusNoContent)
	c.Writer.WriteHeaderNow()
}

func notFound(c *gin.Context) { writeDetail(c.Writer, http.StatusNotFound) }
