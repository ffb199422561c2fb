package httpapi

import (
	"errors"
	"net/http"

	"github.com/fjord-media/fjord/internal/rules/roomerr"
)

// errorTexts are the texts with which a route responds to the errors of rooms. The first match
// counts, and the error's declaration has the status.
type errorTexts []struct {
	err  error
	text string
}

// find returns an empty text if no entry matches.
func (t errorTexts) find(err error) (status int, text string) {
	for _, known := range t {
		if errors.Is(err, known.err) {
			return roomerr.Status(known.err), known.text
		}
	}
	return 0, ""
}

// refuse responds if an entry matches, and reports whether one does.
func (t errorTexts) refuse(w http.ResponseWriter, err error) bool {
	status, text := t.find(err)
	if text != "" {
		adviseOn(w, err)
		writeError(w, status, text)
	}
	return text != ""
}

// refuseDeclared responds with the declared status and text of an error for which the route has no
// text, and reports whether err has a status.
func refuseDeclared(w http.ResponseWriter, err error) bool {
	for _, declared := range roomerr.In(err) {
		if declared.Status != 0 {
			adviseOn(w, err)
			writeError(w, declared.Status, declared.Text)
			return true
		}
	}
	return false
}
