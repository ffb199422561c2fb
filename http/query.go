package httpapi

import (
	"cmp"
	"net/url"
	"slices"

	"github.com/gin-gonic/gin"
)

// malformedQueryAdvice returns a warning if parts of a query are dropped, and otherwise "". Such a request
// is still served, as by Fishjam and by earlier releases.
func malformedQueryAdvice(query string) string {
	if query == "" {
		return ""
	}

	_, err := url.ParseQuery(query)
	if err == nil {
		return ""
	}
	return "a part of the query is ignored; separate parameters with &, and write % as %25 and ; as %3B"
}

// roomFilter returns the room to which a request limits a list, or "" for all rooms. The filter has two
// names, of which the route prefers the first.
func (e errorWriter) roomFilter(c *gin.Context, name, alias string) string {
	chosen := cmp.Or(c.Query(name), c.Query(alias))
	given := slices.Concat(c.QueryArray(name), c.QueryArray(alias))

	switch {
	case len(given) > 0 && chosen == "":
		e.warn(c, "the room in the query is empty, so the response covers all rooms")
	case slices.ContainsFunc(given, func(id string) bool { return id != chosen }):
		e.warn(c, "the query names several rooms, and the response covers only one; send '"+name+"' once")
	}
	return chosen
}
