package httpapi

import (
	"bytes"
	"maps"
	"net/http"
	"reflect"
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

// readFields converts the values of a request to their documented types, and refuses a request with parts
// that its route does not read. Without a misspelled restriction, it would grant, list or delete more.
func (a *api) readFields(c *gin.Context) {
	p := paramsOf(c.Request)
	if c.Request.URL.RawQuery == "" && len(p.body) == 0 && !p.ignored {
		return
	}

	_, err := describedRequests()
	if err != nil {
		a.errors.internalError(c, err)
		c.Abort()
		return
	}

	request := described(c)
	request.Known.DropUnknownNulls(p.body)
	request.Convert(p.body)
	request.Convert(p.query)

	faults := queryFaults(c.Request.URL, request.Known)
	if readsOneItem(c) {
		for _, text := range faults {
			a.errors.warn(c, text)
		}
		faults = contradictions(c)
	}

	faults = append(faults, a.bodyFaults(c, request.Known)...)
	if len(faults) == 0 {
		return
	}

	for _, text := range faults {
		a.errors.warn(c, text)
	}
	c.Set(unreadKey, faults)

	if !hasFishjamChecks(c) {
		refuseUnread(c)
	}
}

// unreadKey has the faults that readFields has found in a request.
const unreadKey = "unread"

// hasFishjamChecks reports whether Fishjam refuses some bodies of a route. Its handler makes those checks first, so
// that they keep their texts, and must call refuseUnread before any effect.
func hasFishjamChecks(c *gin.Context) bool {
	switch c.Request.Method + " " + c.FullPath() {
	case "POST /room", "POST /room/:room_id/peer", "POST /room/:room_id/component",
		"POST /room/:room_id/component/:id/subscribe", "POST /sip/:room_id/:component_id/call":
		return true
	}
	return false
}

// refuseUnread responds if readFields has found a fault, and reports whether it has.
func refuseUnread(c *gin.Context) bool {
	faults := c.GetStringSlice(unreadKey)
	if len(faults) == 0 {
		return false
	}

	c.Abort()
	c.Writer.Header().Del("Warning") // the body has the same texts
	writeError(c.Writer, http.StatusBadRequest, strings.Join(faults, "; "))
	return true
}

// bodyFaults also warns of the fields that a request may have although they are not read.
func (a *api) bodyFaults(c *gin.Context, known fields.Schema) []string {
	p := paramsOf(c.Request)
	if p.ignored { // JSON that is sent as a form would become a name, with all its values
		return ignoredBody(c.Request, known)
	}

	unread, checked := map[string]any{}, map[string]any{}
	for name, value := range p.body {
		tolerated := len(known) == 0 || c.FullPath() == "/room" && isCloudRoomField(name)
		if tolerated {
			unread[name] = value
		} else {
			checked[name] = value
		}
	}

	for _, text := range known.Faults(unread, "_format", "_method") {
		a.errors.warn(c, text)
	}
	return append(known.Faults(checked, "_format", "_method", cacheBuster), shadowedOptions(checked, known)...)
}

// shadowedOptions names the fields that may be beside or within 'options', and have a different value in each place.
func shadowedOptions(body map[string]any, known fields.Schema) (faults []string) {
	options, _ := body["options"].(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(known["options"])) {
		_, alsoBeside := known[name]
		inBoth := alsoBeside && body[name] != nil && options[name] != nil
		if inBoth && !reflect.DeepEqual(body[name], options[name]) {
			faults = append(faults, "'options."+name+"' is ignored; send '"+name+"' once")
		}
	}
	return faults
}

// ignoredBody finds no fault if the route takes no fields.
func ignoredBody(r *http.Request, known fields.Schema) []string {
	if len(known) == 0 {
		return nil
	}

	place := "a JSON object, with Content-Type: application/json"
	if r.Method == http.MethodGet {
		place = "the query"
	}
	return []string{"the body is ignored; send " + strings.Join(slices.Sorted(maps.Keys(known)), ", ") + " in " + place}
}

// unreadError has the faults of a request with an invitation.
type unreadError []string

func (e unreadError) Error() string { return strings.Join(e, "; ") }

// checkCallFields is readFields for a request with a valid invitation. It converts and logs nothing, because
// any visitor can send one. The call page sends its token to every route.
func checkCallFields(c *gin.Context) error {
	request, unread := described(c), paramsOf(c.Request).unread
	faults := append(queryFaults(c.Request.URL, request.Query), request.Known.Faults(unread, "token")...)

	for _, name := range slices.Sorted(maps.Keys(unread)) {
		_, isParameter := request.Query[name]
		switch {
		case isParameter:
			faults = append(faults, "'"+name+"' is ignored in the body; send it in the query")
		case slices.Contains(unauthenticatedNames(), name):
			faults = append(faults, "'"+name+"' is ignored, because it is not a string")
		}
	}

	if len(faults) == 0 {
		return nil
	}
	return unreadError(faults)
}

// isEmpty reports whether a body is one of the ways in which libraries and users write that there are no fields.
// Its type does not matter: curl calls any body a form.
func isEmpty(body []byte) bool {
	switch body = trimBody(body); string(body) {
	case "", "null", `""`:
		return true
	}

	brackets := string([]byte{body[0], body[len(body)-1]})
	return (brackets == "{}" || brackets == "[]") && len(bytes.TrimSpace(body[1:len(body)-1])) == 0
}

func trimBody(body []byte) []byte {
	return bytes.TrimSpace(bytes.TrimPrefix(body, []byte(byteOrderMark)))
}

// isIgnored reports whether no fields are read from a body that is not empty. That includes JSON sent as a form.
func isIgnored(kind bodyKind, body []byte) bool {
	switch first := trimBody(body)[:1]; kind {
	case jsonBody:
		return first[0] != '{'
	case formBody:
		return bytes.ContainsAny(first, `{["'`)
	}
	return kind == otherBody
}
