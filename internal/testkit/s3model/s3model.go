// Package s3model is one bucket of a store that speaks S3, in memory, for tests on simulated time.
// It checks no signature, and has no multipart uploads.
package s3model

import (
	"bytes"
	"crypto/md5"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Bucket is the name of the bucket.
const Bucket = "media"

// Kind is how a store and its key behave all the time. The zero value is Amazon with a key that may do everything.
type Kind struct {
	Conditions Conditions
	PutOnly    bool // the key has only s3:PutObject
	WriteOnce  bool // no object is ever replaced
}

// Conditions is what a store does with those of a write.
type Conditions string

// Each names how it differs from Amazon.
const (
	Refuses   Conditions = "501"
	Ignores   Conditions = "ignored"
	BareETags Conditions = "If-Match fails with quotes, and needs no s3:GetObject" // Ceph
)

// Fault is how a store behaves for a time.
type Fault string

// The faults.
const (
	Hangs               Fault = "hangs before a request takes effect"
	HangsAfterwards     Fault = "hangs after a request has taken effect"
	Unavailable         Fault = "responds with 503"
	Denies              Fault = "responds with 403"
	RefusesReplacements Fault = "refuses replacements"
)

// Store is an http.Handler.
type Store struct {
	kind Kind

	mu      sync.Mutex
	objects map[string]object
	fault   Fault
	mended  chan struct{} // is closed when the fault ends
	writes  []Write
}

// object keeps the headers of its write that are user-defined metadata.
type object struct {
	data     []byte
	metadata http.Header
}

func newObject(data []byte, request http.Header) object {
	metadata := request.Clone()
	maps.DeleteFunc(metadata, func(name string, _ []string) bool { return !strings.HasPrefix(name, "X-Amz-Meta-") })
	return object{data, metadata}
}

// Write is a request to change an object, with its result.
type Write struct {
	At                   time.Time
	From, Key, Condition string
	Size, Status         int
}

// New makes an empty store.
func New(kind Kind) *Store { return &Store{kind: kind, objects: map[string]object{}} }

// Fail begins a fault. The previous one must have ended.
func (s *Store) Fail(f Fault) (mend func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fault, s.mended = f, make(chan struct{})

	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.fault = ""
		close(s.mended)
	}
}

// Object reads one, whatever the key of the clients may do.
func (s *Store) Object(key string) (data []byte, found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	o, found := s.objects[key]
	return o.data, found
}

// Writes are in their order.
func (s *Store) Writes() []Write {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.writes)
}

// ServeHTTP implements http.Handler.
func (s *Store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := readBody(r)
	if err != nil {
		refuse(w, http.StatusBadRequest, "IncompleteBody")
		return
	}
	if !s.outlasts(r, Hangs) {
		return
	}

	status, code, o := s.perform(r, body)
	if !s.outlasts(r, HangsAfterwards) {
		return
	}
	if code != "" {
		refuse(w, status, code)
		return
	}

	w.Header().Set("ETag", etag(o.data))
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		maps.Copy(w.Header(), o.metadata)
		http.ServeContent(w, r, "", time.Now(), bytes.NewReader(o.data))
		return
	}
	w.WriteHeader(status)
}

// outlasts waits while the store has a fault, and reports whether the client has waited too.
func (s *Store) outlasts(r *http.Request, f Fault) bool {
	s.mu.Lock()
	fault, mended := s.fault, s.mended
	s.mu.Unlock()
	if fault != f {
		return true
	}

	select {
	case <-mended:
		return true
	case <-r.Context().Done():
		return false
	}
}

// perform returns the code of an error, or else the object.
func (s *Store) perform(r *http.Request, body []byte) (status int, code string, o object) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key, inBucket := strings.CutPrefix(r.URL.Path, "/"+Bucket+"/")
	o, exists := s.objects[key]

	switch {
	case s.fault == Unavailable:
		status, code = http.StatusServiceUnavailable, "ServiceUnavailable"
	case !inBucket:
		status, code = http.StatusNotFound, "NoSuchBucket"
	case s.fault == Denies, s.kind.PutOnly && r.Method != http.MethodPut:
		status, code = http.StatusForbidden, "AccessDenied"
	case r.URL.RawQuery != "":
		status, code = http.StatusNotImplemented, "NotImplemented"
	case r.Method == http.MethodPut:
		if status, code = s.admit(r.Header, o.data, exists); code == "" {
			o = newObject(body, r.Header)
			s.objects[key] = o
		}
	case r.Method == http.MethodDelete && s.kind.WriteOnce:
		status, code = http.StatusForbidden, "AccessDenied"
	case r.Method == http.MethodDelete:
		delete(s.objects, key)
		status = http.StatusNoContent
	case !exists:
		status, code = http.StatusNotFound, "NoSuchKey"
	}

	if r.Method == http.MethodPut || r.Method == http.MethodDelete {
		condition := r.Header.Get("If-Match") + r.Header.Get("If-None-Match")
		s.writes = append(s.writes, Write{time.Now(), r.RemoteAddr, key, condition, len(body), status})
	}
	return status, code, o
}

// admit decides on a write. Amazon checks the permission before the condition, and If-Match needs s3:GetObject.
func (s *Store) admit(h http.Header, data []byte, exists bool) (status int, code string) {
	match, noneMatch := h.Get("If-Match"), h.Get("If-None-Match")
	if s.kind.Conditions == Ignores {
		match, noneMatch = "", ""
	}
	if s.kind.Conditions != BareETags {
		match = strings.Trim(match, `"`)
	}
	mayReplace := !s.kind.WriteOnce && s.fault != RefusesReplacements

	switch {
	case s.kind.Conditions == Refuses && match+noneMatch != "", noneMatch != "" && noneMatch != "*":
		return http.StatusNotImplemented, "NotImplemented"
	case s.kind.PutOnly && match != "" && s.kind.Conditions != BareETags:
		return http.StatusForbidden, "AccessDenied"
	case match != "" && !exists:
		return http.StatusNotFound, "NoSuchKey"
	case noneMatch != "" && exists, match != "" && match != strings.Trim(etag(data), `"`):
		return http.StatusPreconditionFailed, "PreconditionFailed"
	case exists && !mayReplace:
		return http.StatusForbidden, "AccessDenied"
	}
	return http.StatusOK, ""
}

func etag(data []byte) string { return fmt.Sprintf(`"%x"`, md5.Sum(data)) }

func refuse(w http.ResponseWriter, status int, code string) {
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(status)
	_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, http.StatusText(status))
}

// readBody removes the framing of a body whose chunks are signed.
func readBody(r *http.Request) (body []byte, _ error) {
	rest, err := io.ReadAll(r.Body)
	if err != nil || !strings.HasPrefix(r.Header.Get("X-Amz-Content-Sha256"), "STREAMING-") {
		return rest, err
	}

	for {
		head, chunk, _ := bytes.Cut(rest, []byte("\r\n"))
		length, _, _ := strings.Cut(string(head), ";")
		size, err := strconv.ParseUint(length, 16, 31)
		if err != nil || size == 0 {
			return body, err
		}
		if len(chunk) < int(size)+2 {
			return nil, io.ErrUnexpectedEOF
		}
		body, rest = append(body, chunk[:size]...), chunk[size+2:]
	}
}
