package httpapi_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/http/assets"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/operations"
)

// obedientComponents accepts every request, so that only the HTTP layer refuses one.
type obedientComponents struct{ echoedComponents }

func (obedientComponents) Dial(_ context.Context, _ room.ID, _, number string) error {
	if number == "" || strings.Trim(number, "0123456789") != "" {
		return room.ErrPhoneNumber
	}
	return nil
}
func (obedientComponents) Subscribe(context.Context, room.ID, string, []string) error { return nil }

// fieldLab sends each request to a new room r with one peer.
type fieldLab struct {
	t *testing.T
	*surface
	options httpapi.Options
	api     http.Handler
}

func newFieldLab(t *testing.T) fieldLab {
	s := startSurface(t, nil)
	o := everyRoute(t, s)
	o.Rooms, o.ComponentsUsed = obedientComponents{echoedComponents{s.rooms}}, []string{"hls", "rtsp", "file", "sip", "recording", "rtmp"}
	return fieldLab{t, s, o, httpapi.New(o)}
}

// generated matches the ids, tokens and times that differ between equal results, and the nulls that S3 credentials keep.
var generated = regexp.MustCompile(`(ST|SDR|fjk)_\w+|_p[a-z2-7]{10}|"webhookSecret":"[^"]*"|\d{4}-\d\d-\d\dT[\d:.]+Z|[\w.=-]{30,}|,"(endpoint|sessionToken)":null`)

// send returns the status with the body, and all that the response says about a fault.
func (l fieldLab) send(method, path string, body any) (result, message string) {
	ctx := l.t.Context()
	for _, id := range []room.ID{"r", "123"} {
		if err := l.rooms.Delete(ctx, id); err != nil && !errors.Is(err, room.ErrNotFound) {
			l.t.Fatal(err)
		}
	}
	peer, err := l.rooms.AddPeer(ctx, newRoom(l.t, l.surface, room.Config{RoomID: "r", VideoCodec: new("h264")}), room.PeerConfig{})
	if err != nil {
		l.t.Fatal(err)
	}
	api, text := l.api, []byte{}
	if path == "/telephony/trunk" || strings.HasPrefix(path, "/telephony/rule") { // an earlier record would conflict
		l.options.Telephony = testTelephony(l.t)
		api = httpapi.New(l.options)
	}
	if strings.HasPrefix(path, "/project") || path == "/key" {
		l.options.Projects = testProjects(l.t)
		api = httpapi.New(l.options)
		sendAs(api, "token", http.MethodPost, "/project", `{"name":"r"}`)
	}
	if body != nil {
		if text, err = json.Marshal(body); err != nil {
			l.t.Fatal(err)
		}
	}
	if strings.HasPrefix(path, "/call/") {
		text = []byte(strings.ReplaceAll(string(text), "HOST", invitationTo(l.t, api, "r", `{"host":true}`)))
	}
	path = regexp.MustCompile(`\{\w+\}`).ReplaceAllString(strings.NewReplacer("{id}", peer.ID, "{node}", "other").Replace(path), "r")
	w, message := warned(api, method+" "+path, jsonContent, string(text))
	if w.Code >= http.StatusBadRequest {
		message += w.Body.String()
	}
	return generated.ReplaceAllString(fmt.Sprint(w.Code, " ", w.Body), ""), message
}

// validValues are for the fields whose schemas allow more than the server does.
var validValues = map[string]any{
	"invitation": "HOST", "webhookUrl": "http://127.0.0.1:1/", "livekitWebhookUrl": "http://127.0.0.1:1/", "receiver": "http://127.0.0.1:1", "hidden": false, "level": "debug",
	"allowedAddresses": []any{"127.0.0.1"}, "certificateFingerprint": strings.Repeat("ab", 32), "to": "tel:123",
}

// companions are the further fields that a request needs, by the name of a field that its object may have.
var companions = map[string]map[string]any{
	"meetingFile": {"meetingFile": true, "format": "mp4"}, "direction": {"numbers": []any{"123"}}, "roomPrefix": {"roomId": "r"},
	"copyTo": {"remove": true},
}

func sampleOf(name string, s *operations.Schema) any {
	if v, ok := validValues[name]; ok {
		return v
	}
	switch {
	case len(s.Enum) > 0:
		return s.Enum[0]
	case s.Type == "boolean":
		return true
	case s.Type == "array":
		return []any{sampleOf("", s.Items)}
	case s.Type == "integer" || s.Type == "number":
		if s.Minimum != nil {
			return max(1, float64(int(*s.Minimum)))
		}
		return 1.0
	case s.Type != "object":
		return "123"
	}
	object := map[string]any{}
	for name, property := range s.Properties {
		maps.Copy(object, companions[name])
		if slices.Contains(s.Required, name) {
			object[name] = sampleOf(name, property)
		}
	}
	return object
}

// otherTypes are the ways in which a backend may write a value.
func otherTypes(v any) []any {
	switch v := v.(type) {
	case bool:
		return []any{fmt.Sprint(v), map[bool]int{true: 1}[v], []any{v}}
	case float64:
		return []any{fmt.Sprint(v), json.Number(fmt.Sprintf("%.1f", v)), []any{v}}
	case string:
		if v == "123" {
			return []any{123, json.Number("123.0"), json.Number("1.23e2"), []any{v}}
		}
		return []any{[]any{v}}
	case []any:
		others := []any{v[0]}
		for _, item := range otherTypes(v[0]) {
			others = append(others, []any{item})
		}
		return others
	case map[string]any:
		if len(v) == 0 {
			return []any{[]any{}, ""}
		}
		return []any{[]any{v}}
	}
	return nil
}

// vary checks each field of an object. within makes the whole body of that object.
func (l fieldLab) vary(in operations.Input, s *operations.Schema, within func(object any) any) (count int) {
	for name, property := range s.Properties {
		with := func(key string, v any) any {
			object, _ := sampleOf("", s).(map[string]any)
			delete(object, name)
			if key != "" {
				object[key] = v
			}
			return within(object)
		}
		expect := func(body any, want, field string) {
			// Fishjam's texts say "Invalid phone number" for phoneNumber.
			if got, message := l.send(in.Method, in.Path, body); got != want && !strings.Contains(strings.ToLower(strings.ReplaceAll(message, " ", "")), strings.ToLower(field)) {
				text, _ := json.Marshal(body) // it was sent
				l.t.Errorf("%s %s %s: %s %q; want %s, or a message about %s", in.Method, in.Path, text, got, message, want, field)
			}
		}
		value := sampleOf(name, property)
		clean, message := l.send(in.Method, in.Path, with(name, value))
		if strings.Contains(message, "unknown field") || strings.Contains(message, "cannot be of the type") {
			l.t.Errorf("%s %s does not read its documented field %s: %s", in.Method, in.Path, name, message)
		}
		if property.Type != "" { // otherwise each type is a value of its own
			absent, _ := l.send(in.Method, in.Path, with("", nil))
			expect(with(name, nil), absent, name)
			for _, other := range otherTypes(value) {
				expect(with(name, other), clean, name)
			}
		}

		misspelled := with(name+"z", value)
		expect(misspelled, "a refusal", name)
		result, _ := l.send(in.Method, in.Path, misspelled)
		tooManyWrongLinks := name == "invitation" && strings.HasPrefix(result, "429")
		if !strings.HasPrefix(result, "400") && !tooManyWrongLinks {
			l.t.Errorf("%s %s with %sz: %s", in.Method, in.Path, name, result)
		}

		count += 1 + l.vary(in, property, func(object any) any { return with(name, object) })
	}
	return count
}

// Each documented field is sent as null, misspelled, and with other JSON types. The request gets the result
// of the clean one, or a message that names the field. A misspelled one is always refused.
func TestEveryFieldIsReadOrNamed(t *testing.T) {
	document, _ := assets.Read("openapi.json")
	inputs, err := operations.ReadInputs(document)
	if err != nil {
		t.Fatal(err)
	}
	l, count := newFieldLab(t), 0
	for _, in := range inputs {
		if in.Body != nil {
			for _, s := range append([]*operations.Schema{in.Body}, in.Body.OneOf...) {
				count += l.vary(in, s, func(object any) any { return object })
			}
		}
		// Players and load balancers send parameters of their own.
		if route := in.Method + " " + in.Path; in.Query == nil || publicRoutes.MatchString(route) || signedRoutes.MatchString(route) || strings.HasPrefix(in.Path, "/whep") {
			continue
		}
		var body any
		if in.Body != nil {
			body = sampleOf("", in.Body)
		}
		for name := range in.Query.Properties {
			result, message := l.send(in.Method, in.Path+"?"+name+"z=1", body)
			if !strings.HasPrefix(result, "400") || !strings.Contains(message, "unknown field '"+name+"z'") {
				t.Errorf("%s %s?%sz=1: %q", in.Method, in.Path, name, message)
			}
		}
	}
	if count < 300 {
		t.Errorf("only %d fields were tested", count)
	}
}

func TestValuesAsBackendsWriteThem(t *testing.T) {
	l := newFieldLab(t)
	for _, c := range []struct{ path, body, result, message string }{
		{"/sip/r/c/call", `{"phoneNumber":12025550100.0}`, `^201 .*: 12025550100$`, ""},
		{"/sip/r/c/call", `{"phoneNumber":1.5}`, `^400`, "phoneNumber"},
		{"/sip/r/c/call", `{"phoneNumber":1.2025550100123456789e19}`, `^400`, "phoneNumber"},
		{"/telephony/rule", `{"roomId":7,"pin":4711,"attributes":[],"createRoom":"true"}`, `^201 .*"pin":"4711"`, ""},
		{"/telephony/trunk", `{"direction":"inbound","numbers":[15550100],"allowedAddresses":["0.0.0.0/0"],"maxCallSeconds":60.0}`, `^201 .*\["15550100"\].*"maxCallSeconds":60`, ""},
		{"/telephony/trunk", `{"direction":"inbound","numbers":["+1555*"]}`, `^400`, "'numbers' takes no patterns"},
		{"/telephony/rule", `{"roomId":"r","callers":["+1555*"]}`, `^400`, "'callers' takes no patterns"},
		{"/telephony/trunk", `{"direction":"outbound","address":"127.0.0.1","numbers":["1"],"maxCallSeconds":60}`, `^400`, "'maxCallSeconds' has no effect"},
		{"/room/r/component/c/subscribe", `{"origins":"p"}`, `^400`, "'origins' must be a list"},
		{"/room/r/component/c/subscribe", `{"origins":["p",{"id":"q"}]}`, `^400`, "'origins' must be a list"},
		{"/telephony/rule?pin=1", `{"roomId":"r"}`, `^400`, "the query is ignored"},
		{"/telephony/call", `{"trunkId":"a","phoneNumber":1,"roomId":"r","identity":42,"attributes":{"a":1},"ringingSeconds":"1.5"}`, `^404`, ""},
		{"/room/r/component", `{"type":"recording","options":{"meetingFile":true,"format":null,"layout":null,"compose":null}}`, `^201`, ""},
		{"/room/r/component", `{"type":"hls","options":{"lowLatency":null}}`, `^400 .*"Invalid request body structure"`, "lowLatency"},
		{"/room", `{"maxPeers":"2"}`, `^400`, "maxPeers"},
	} {
		if result, message := l.send(http.MethodPost, c.path, json.RawMessage(c.body)); !regexp.MustCompile(c.result).MatchString(result) || !strings.Contains(message, c.message) {
			t.Errorf("%s %s: %s %q", c.path, c.body, result, message)
		}
	}
}

func TestRoomFilterIsNeverDropped(t *testing.T) {
	api := surfaceAPI(startSurface(t, nil), func(o *httpapi.Options) { o.Archive, o.Events = testArchive(t, t.TempDir()), testEvents(t) })
	for _, path := range []string{"GET /local-recording", "GET /events"} {
		for query, want := range map[string]string{
			"?roomId=":           "is empty",
			"?room":              "is empty",
			"?roomId=a%":         "a part of the query is ignored",
			"?roomId=a;limit=5":  "a part of the query is ignored",
			"?room=a&roomId=b":   "several rooms",
			"?roomId=a&roomId=b": "several values",
			"?room=a&roomId=":    "is empty",
			"?room_id=a":         "unknown field",
			"?room=a&roomId=a":   "",
		} {
			status := http.StatusBadRequest
			if want == "" {
				status = http.StatusOK
			}

			w, _ := warned(api, path+query, "", "")
			if w.Code != status || !strings.Contains(w.Body.String(), want) {
				t.Errorf("%s%s: %d %s, want %d %q", path, query, w.Code, w.Body, status, want)
			}
		}
	}
}

func TestRoomFilterHasTwoNames(t *testing.T) {
	api := surfaceAPI(startSurface(t, nil), func(o *httpapi.Options) { o.Archive, o.Events = testArchive(t, t.TempDir()), testEvents(t) })
	for _, path := range []string{"GET /local-recording", "GET /events"} {
		all, _ := warned(api, path, "", "")
		for _, name := range []string{"room", "roomId"} {
			if w, warning := warned(api, path+"?"+name+"=other", "", ""); w.Code != http.StatusOK || warning != "" || w.Body.Len() >= all.Body.Len() {
				t.Errorf("%s?%s=other: %d %s %q", path, name, w.Code, w.Body, warning)
			}
		}
	}
}

func TestDialWithAnUnknownFieldCallsNobody(t *testing.T) {
	result, message := newFieldLab(t).send(http.MethodPost, "/sip/r/c/call", json.RawMessage(`{"phoneNumber":"123","extension":"4"}`))
	if !strings.HasPrefix(result, "400") || !strings.Contains(message, "unknown field 'extension'") {
		t.Errorf("%s %q", result, message)
	}
}
