package httpapi

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/http/internal/fields"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// cacheBuster is the parameter with which HTTP libraries avoid caches.
const cacheBuster = "_"

// readsOneItem reports whether a request reads one object or a status, so that no parameter can be a misspelled restriction.
func readsOneItem(c *gin.Context) bool {
	return c.Request.Method == http.MethodGet && !isList(c.FullPath())
}

// contradictions describes the parameters that name another room or item than the path has. If they were ignored,
// a request could return the wrong one.
func contradictions(c *gin.Context) (faults []string) {
	query := c.Request.URL.Query()
	for _, name := range slices.Sorted(maps.Keys(query)) {
		contradicts := func(inPath gin.Param) bool {
			differs := slices.ContainsFunc(query[name], func(v string) bool { return v != inPath.Value })
			return differs && namesParameter(name, inPath.Key)
		}
		if slices.ContainsFunc(c.Params, contradicts) {
			faults = append(faults, "'"+name+"' in the query contradicts the path; leave it out")
		}
	}
	return faults
}

// namesParameter takes roomId, room and id for the parameter room_id of a path.
func namesParameter(name, parameter string) bool {
	stem := func(s string) string {
		return strings.TrimSuffix(strings.ReplaceAll(strings.ToLower(s), "_", ""), "id")
	}
	return stem(name) == stem(parameter) || strings.EqualFold(name, "id")
}

// isList reports whether a GET returns several items, of which a misspelled filter was meant to select some.
// A route that is not named here counts as a list.
func isList(route string) bool {
	switch route {
	case "/health", "/validate", "/project/:project", "/log/level", "/drain", "/drain/end", "/cluster", "/cluster/ports", "/cluster/view", "/cluster/nodes/:node/cordon",
		"/room/:room_id", "/room/:room_id/meeting", "/sip/:room_id/:component_id/call", "/telephony/call/:id", "/local-recording/:room_id/:part":
		return false
	}
	return true
}

// queryFaults describes the parts of a query that a route would not read.
func queryFaults(u *url.URL, known fields.Schema) []string {
	values, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return []string{"a part of the query is ignored; separate parameters with &, and write % as %25 and ; as %3B"}
	}

	query := formParams(values)
	faults := known.Faults(query, "_format", cacheBuster)
	for _, name := range slices.Sorted(maps.Keys(known)) {
		_, repeated := query[name].([]any)
		if repeated {
			faults = append(faults, "the query has several values of '"+name+"'; send it once")
		}
	}
	return faults
}

// roomFilter returns the room to which a request limits a list, or "" for all rooms. The filter has two
// names, of which the route prefers the first. If it is invalid, roomFilter responds and returns false for ok.
func roomFilter(c *gin.Context, name, alias string) (id string, ok bool) {
	id = cmp.Or(c.Query(name), c.Query(alias))
	given := slices.Concat(c.QueryArray(name), c.QueryArray(alias))

	switch {
	case slices.Contains(given, ""): // a script whose variable is unset would get all rooms
		writeError(c.Writer, http.StatusBadRequest, "the room in the query is empty; leave '"+name+"' out for all rooms")
	case slices.ContainsFunc(given, func(other string) bool { return other != id }):
		writeError(c.Writer, http.StatusBadRequest, "the query names several rooms; send '"+name+"' once")
	case id == "":
		return "", true
	default:
		owner, _ := project.OnlyIn(c.Request.Context())
		return string(room.Resolve(owner.Room(id))), true
	}
	return "", false
}
