// Package audit writes a log line for each change, download and refusal, where requests are authenticated.
package audit

import (
	"cmp"
	"log/slog"
	"net"
	"net/http"

	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// Entry is one request. No field has a secret or a part of a body, other than the ids that Target names.
type Entry struct {
	Key     string // project.Caller.Key; "": it has none, or a wrong one
	Host    string // the peer of a host who has acted with its link
	Project project.ID
	Remote  string // the client's address
	Method  string // of HTTP or Twirp
	Target  string
	Room    string // its id, if Target does not name it
	Created string // the id of what the request has made
	Status  int    // of HTTP
}

// Log takes entries. nil drops them.
type Log struct {
	logger *slog.Logger
	// Unauthenticated clients have their own limit, so that they cannot hide the refusals of a key.
	anonymous, callers *refusals
}

// New makes one. No level may hide the lines of its logger, see logx.Logger.Audit.
func New(logger *slog.Logger) *Log {
	return &Log{logger: logger, anonymous: newRefusals(logger), callers: newRefusals(logger)}
}

// IsRefusal reports whether a status says that the caller may not do something, also of a request that only reads.
func IsRefusal(status int) bool {
	return status == http.StatusUnauthorized || status == http.StatusForbidden || status == http.StatusTooManyRequests
}

// Write writes the line of an entry. Requests that had no effect have a rate limit.
func (l *Log) Write(e Entry) {
	if l == nil {
		return
	}

	attrs := make([]slog.Attr, 0, 10)
	add := func(name, value string) {
		if value != "" {
			attrs = append(attrs, slog.String(name, value))
		}
	}
	address, _, _ := net.SplitHostPort(e.Remote)
	add("key", e.Key)
	add("host", e.Host)
	add("project", string(e.Project))
	add("remote", cmp.Or(address, e.Remote))
	add("method", e.Method)
	add("target", e.Target)
	add("room_id", e.Room)
	add("created", e.Created)
	attrs = append(attrs, slog.Int("status", e.Status))

	isAnonymous := (e.Key == "" && e.Host == "") || e.Status == http.StatusUnauthorized
	switch {
	case e.Status < http.StatusBadRequest || e.Status >= http.StatusInternalServerError:
		writeLine(l.logger, attrs)
	case isAnonymous:
		l.anonymous.write(attrs)
	default:
		l.callers.write(attrs)
	}
}

// Flush follows the last request. It counts the refusals that no line has counted yet.
func (l *Log) Flush() {
	if l != nil {
		l.anonymous.flush()
		l.callers.flush()
	}
}

func writeLine(logger *slog.Logger, attrs []slog.Attr) {
	logx.Line(logger, slog.LevelInfo, "audit", attrs...)
}
