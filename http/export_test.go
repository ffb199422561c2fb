package httpapi

import (
	"maps"
	"regexp"
	"slices"
)

// RoutesForTest lists the routes of an API as "METHOD /path/{param}".
func RoutesForTest(opts Options) []string {
	a := newAPI(opts)
	var list []string
	for _, r := range a.routes().Routes() {
		list = append(list, r.Method+" "+regexp.MustCompile(`:(\w+)`).ReplaceAllString(r.Path, "{$1}"))
	}
	return list
}

// FieldNames are the top-level fields that a route knows; nil if it checks none.
func FieldNames(method, route string) []string {
	return slices.Sorted(maps.Keys(fieldsOf(method, route, params{})))
}
