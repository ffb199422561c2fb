package httpapi

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/http/assets"
	"github.com/fjord-media/fjord/http/internal/fields"
	"github.com/fjord-media/fjord/internal/base/lazy"
)

// describedRequests are read once, for the first request that has a field.
var describedRequests = lazy.Values(func() (map[fields.Route]fields.Request, error) {
	document, err := assets.Read("openapi.json")
	if err != nil {
		return nil, err
	}
	return fields.Read(document)
})

// describedRoute has no fields if the embedded document is unreadable, which readFields reports.
func describedRoute(method, path string) fields.Request {
	requests, _ := describedRequests()
	return requests[fields.Route{Method: method, Path: path}]
}

// described is what the OpenAPI document says about a request.
func described(c *gin.Context) fields.Request {
	kind, _ := paramsOf(c.Request).get("type")
	return describedRoute(c.Request.Method, c.FullPath()).For(kind)
}

// readFields converts the values of a request to their documented types, and warns of what its route does
// not read. It refuses nothing, because Fishjam accepts such requests.
func (a *api) readFields(c *gin.Context) {
	if text := malformedQueryAdvice(c.Request.URL.RawQuery); text != "" {
		a.errors.warn(c, text)
	}

	p := paramsOf(c.Request)
	if len(p.body)+len(p.query) == 0 && !p.ignored {
		return
	}
	if _, err := describedRequests(); err != nil {
		a.errors.internalError(c, err)
		c.Abort()
		return
	}
	request := described(c)
	request.Convert(p.body)
	request.Convert(p.query)
	warnings := request.Known.Warnings(p.query, "_format")
	if !p.ignored { // JSON that is sent as a form would become a name, with all its values
		warnings = append(warnings, request.Known.Warnings(p.body, "_format", "_method")...)
	} else if len(request.Known) > 0 {
		warnings = append(warnings, ignoredBody(request.Known))
	}
	for _, text := range warnings {
		a.errors.warn(c, text)
	}
}

// adviseOnFields is readFields for a request with a valid invitation. It converts and logs nothing, because
// any visitor can send one. The call page sends its token to every route.
func adviseOnFields(c *gin.Context) {
	advise(c.Writer, malformedQueryAdvice(c.Request.URL.RawQuery))

	p, known := paramsOf(c.Request), described(c).Known
	for _, text := range slices.Concat(known.Warnings(formParams(c.Request.URL.Query())), known.Warnings(p.unread, "token")) {
		advise(c.Writer, text)
	}
	for _, name := range unauthenticatedNames() {
		if _, unread := p.unread[name]; unread {
			advise(c.Writer, "'"+name+"' is ignored, because it is not a string")
		}
	}
}

func ignoredBody(known fields.Schema) string {
	return "the body is ignored; send " + strings.Join(slices.Sorted(maps.Keys(known)), ", ") +
		" in a JSON object, with Content-Type: application/json"
}

// isIgnored reports whether a body has content from which no fields are read. That includes JSON
// sent as a form, which is curl's default.
func isIgnored(kind bodyKind, body []byte) bool {
	body = bytes.TrimSpace(bytes.TrimPrefix(body, []byte(byteOrderMark)))
	switch {
	case len(body) == 0, string(body) == "null", string(body) == "{}":
		return false
	case kind == jsonBody:
		return body[0] != '{'
	case kind == formBody:
		return bytes.ContainsAny(body[:1], `{["'`)
	}
	return kind == otherBody
}
