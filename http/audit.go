package httpapi

import (
	"cmp"
	"log/slog"
	"net/http"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/http/internal/audit"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// AuditLog records who has changed or downloaded what.
type AuditLog = audit.Log

// NewAuditLog makes one.
func NewAuditLog(logger *slog.Logger) *AuditLog { return audit.New(logger) }

// auditNotes are what a handler adds to the line of its request.
type auditNotes struct {
	host, room, created string
	isRefusal           bool // of a link, whose status does not say so
}

func notesOf(c *gin.Context) *auditNotes {
	if x := exchangeOf(c.Request); x != nil {
		return &x.audit
	}
	return &auditNotes{}
}

// auditRoute is middleware that writes the line of a change, a download or a refusal.
func (a *api) auditRoute(c *gin.Context) {
	x := exchangeOf(c.Request)
	if x == nil || a.Audit == nil {
		return
	}

	status := http.StatusInternalServerError // after a panic
	defer func() {
		if isAudited(c, x, status) {
			a.Audit.Write(auditEntry(c, x, status))
		}
	}()
	c.Next()
	status = c.Writer.Status()
}

func isAudited(c *gin.Context, x *exchange, status int) bool {
	switch route := c.FullPath(); {
	case audit.IsRefusal(status) || x.audit.isRefusal:
		return true
	case c.Request.Method == http.MethodGet:
		return status < http.StatusMultipleChoices && isDownload(route, c.Param("filename"))
	case strings.HasPrefix(route, callPrefix):
		onlyReads := route == callPrefix+"meeting" || route == callPrefix+"away" || route == callPrefix+"recordings"
		return x.audit.host != "" && !onlyReads
	}
	return x.fault == "" && c.FullPath() != ""
}

// isDownload is true for the playlist with which a player begins, but not for the rest of a stream.
func isDownload(route, file string) bool {
	isStream := strings.HasPrefix(route, "/hls/") || strings.HasPrefix(route, "/recording/")
	return route == "/backup" || (file != "" && (!isStream || file == indexPlaylist))
}

func auditEntry(c *gin.Context, x *exchange, status int) audit.Entry {
	segments := strings.Split(c.FullPath(), "/")
	for i, segment := range segments {
		if name, isParameter := strings.CutPrefix(segment, ":"); isParameter && name != "signature" {
			segments[i] = withoutSecret(c.Param(name))
		}
	}

	e := audit.Entry{
		Key: x.caller.Key, Host: x.audit.host, Project: cmp.Or(x.caller.Project, project.Of(pathRoom(c)), project.Of(x.audit.room)),
		Remote: c.Request.RemoteAddr, Method: c.Request.Method, Target: strings.Join(segments, "/"),
		Room: x.audit.room, Created: x.audit.created, Status: status,
	}
	if e.Host != "" && c.Request.URL.RawQuery != "" && status < http.StatusMultipleChoices { // a host's tool has accepted it as its arguments
		e.Target += "?" + c.Request.URL.RawQuery
	}
	return e
}

// withoutSecret shortens a key's secret that is in the place of its id.
func withoutSecret(text string) string { return cmp.Or(project.KeyOfSecret(text), text) }
