package httpapi

import (
	"net/http"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/base/lazy"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// routeRule says which keys may use a route. The API token may use all, and a route without a rule takes nothing else.
type routeRule struct {
	// projects says that the route names one room by a parameter of its path, or obeys project.Only.
	projects bool
	// readers says that it changes nothing, and returns no media, file or secret.
	readers bool
}

var routeRules = lazy.Value(func() map[string]routeRule {
	rules := map[string]routeRule{}
	add := func(rule routeRule, method, prefix string, paths ...string) {
		for _, path := range paths {
			rules[method+" "+prefix+path] = rule
		}
	}
	const (
		inRoom, ofPeer = "/room/:room_id", "/room/:room_id/peer/:id"
		atNode         = "/cluster/nodes/:node"
	)

	both := routeRule{projects: true, readers: true}
	add(both, "GET", "", "/validate", "/room", "/recording", "/stored-stream", "/local-recording", localRecordingPath)
	add(both, "GET", "", "/report", "/report/live", "/events", "/usage", "/usage.csv", "/cluster/rooms")
	add(both, "GET", inRoom, "", "/meeting", "/report")

	projects := routeRule{projects: true}
	add(projects, "POST", "", "/room", "/hls/:room_id/url", "/recording/:recording_id/url", localRecordingPath+"/:filename/url")
	add(projects, "POST", inRoom, "/peer", "/message", "/invitation", "/revoke_invitations", "/component", "/component/:id/subscribe",
		"/mute_all", "/unmute_all", "/admit_all", "/waiting/:id/admit", "/waiting/:id/deny", "/end")
	add(projects, "POST", ofPeer, "/stream_key", "/refresh_token", "/message", "/lower_hand", "/promote",
		"/subscribe_peer", "/subscribe_tracks", "/unsubscribe_peer", "/unsubscribe_tracks")
	add(projects, "PATCH", "", inRoom+"/meeting", ofPeer, ofPeer+"/track/:track_id")
	add(projects, "DELETE", "", inRoom, ofPeer, inRoom+"/component/:id", "/recording/:recording_id", localRecordingPath)
	add(projects, "POST", atNode+inRoom, "/peer", "/peer/:id/message", "/message", "/component", "/invitation", "/revoke_invitations")
	add(projects, "PATCH", atNode, ofPeer, ofPeer+"/track/:track_id")
	add(projects, "DELETE", atNode, inRoom, ofPeer, inRoom+"/component/:id")
	add(projects, "POST", storedStreamPath, "/url")
	add(projects, "DELETE", storedStreamPath, "")
	for _, folder := range []string{"/hls/:room_id", "/recording/:recording_id", localRecordingPath} {
		add(projects, "GET", folder, "/:filename", signedFile)
	}

	readers := routeRule{readers: true}
	add(readers, "GET", "", "/health", "/log/level", "/drain", atNode+"/cordon", "/project", "/project/:project", "/key",
		"/sip/:room_id/:component_id/call", "/telephony/call", "/telephony/call/:id")
	add(readers, "GET", "/cluster", "", "/ports", "/view", "/room", "/history", "/peers")

	// Trunks and dial-in rules have user names and PINs.
	operator := routeRule{}
	add(operator, "GET", "", "/backup", "/drain/end", "/telephony/trunk", "/telephony/rule")
	add(operator, "POST", "", "/drain", "/webhooks/retry", "/webhooks/give_up", atNode+"/cordon", "/project", "/project/:project/key", "/key",
		"/sip/:room_id/:component_id/call", "/sip/:room_id/:component_id/dtmf")
	add(operator, "POST", "/telephony", "/trunk", "/rule", "/call", "/call/:id/dtmf", "/call/:id/transfer")
	add(operator, "PUT", "", "/log/level", "/telephony/trunk/:id")
	add(operator, "PATCH", "", "/project/:project")
	add(operator, "DELETE", "", "/drain", "/project/:project", "/project/:project/key/:key", "/key/:key", "/sip/:room_id/:component_id/call",
		"/telephony/trunk/:id", "/telephony/rule/:id", "/telephony/call/:id")
	add(operator, "DELETE", atNode, "", "/cordon")
	return rules
})

// routeRefusal is why an authenticated caller may not use the route of a request, or "".
func routeRefusal(c *gin.Context) string {
	caller, _ := callerOf(c.Request)
	if caller.IsOperator() {
		return ""
	}

	switch rule := routeRules()[c.Request.Method+" "+c.FullPath()]; {
	case !caller.SeesAll && !rule.projects:
		return "A project's key cannot use this route; it is for the server's operator"
	case caller.ReadOnly && !rule.readers:
		return "This key is read-only: it changes nothing, and gets no media, file or secret"
	}
	return ""
}

// confine makes a request with a project's key name only that project's rooms. It precedes every handler.
// A signed path stays as it is, because its signature covers the room, and opens it to anyone.
func confine(c *gin.Context) {
	x := exchangeOf(c.Request)
	if x == nil || x.caller.Project == "" || !routeRules()[c.Request.Method+" "+c.FullPath()].projects {
		return
	}

	c.Request = c.Request.WithContext(project.Only(c.Request.Context(), x.caller.Project))
	if c.Request.Method == http.MethodGet && strings.HasSuffix(c.FullPath(), signedFile) {
		return
	}
	for i, p := range c.Params {
		if p.Key == "room_id" || p.Key == "recording_id" {
			c.Params[i].Value = x.caller.Project.Room(p.Value)
		}
	}
}

// pathRoom is the room that the path of a request names, or "".
func pathRoom(c *gin.Context) string { return c.Param("room_id") + c.Param("recording_id") }
