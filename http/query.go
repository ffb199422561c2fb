package httpapi

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/http/internal/fields"
	"github.com/fjord-media/fjord/internal/room"
)

// queryFaults describes the parts of a query that a route would not read.
func queryFaults(u *url.URL, known fields.Schema) []string {
	values, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return []string{"a part of the query is ignored; separate parameters with &, and write % as %25 and ; as %3B"}
	}

	query := formParams(values)
	faults := known.Faults(query, "_format")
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
	default:
		return string(room.Resolve(id)), true
	}
	return "", false
}
