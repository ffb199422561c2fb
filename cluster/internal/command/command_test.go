package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/roomerr"
)

// owner records the latest request, and responds with its fields.
type owner struct {
	got  []any
	room room.Room
	err  error
}

func (o *owner) note(call ...any) error { o.got = call; return o.err }

func (o *owner) Get(_ context.Context, id room.ID) (room.Room, error) {
	return o.room, o.note("Get", id)
}

func (o *owner) List(context.Context) ([]room.Room, error) {
	return []room.Room{o.room, {}}, o.note("List")
}

func (o *owner) Life(_ context.Context, id room.ID) (int64, error) {
	return math.MaxInt64, o.note("Life", id)
}

func (o *owner) Delete(_ context.Context, id room.ID) error { return o.note("Delete", id) }

func (o *owner) AddPeer(_ context.Context, id room.ID, cfg room.PeerConfig) (room.Peer, error) {
	return filled[room.Peer](), o.note("AddPeer", id, cfg)
}

func (o *owner) RemovePeer(_ context.Context, id room.ID, peer, reason string) error {
	return o.note("RemovePeer", id, peer, reason)
}

func (o *owner) Moderate(_ context.Context, id room.ID, a room.Action) error {
	return o.note("Moderate", id, a)
}

func (o *owner) AddComponent(_ context.Context, id room.ID, cfg room.ComponentConfig) (room.Component, error) {
	return filled[room.Component](), o.note("AddComponent", id, cfg)
}

func (o *owner) DeleteComponent(_ context.Context, id room.ID, name string) error {
	return o.note("DeleteComponent", id, name)
}

func (o *owner) Subscribe(_ context.Context, id room.ID, name string, origins []string) error {
	return o.note("Subscribe", id, name, origins)
}

func (o *owner) Dial(_ context.Context, id room.ID, name, number string) error {
	return o.note("Dial", id, name, number)
}

func (o *owner) EndCall(_ context.Context, id room.ID, name string) error {
	return o.note("EndCall", id, name)
}

func (o *owner) Call(_ context.Context, id room.ID, name string) (room.CallStatus, error) {
	return filled[room.CallStatus](), o.note("Call", id, name)
}

func (o *owner) SendDTMF(_ context.Context, id room.ID, name, digits string) error {
	return o.note("SendDTMF", id, name, digits)
}

func (o *owner) client() Client {
	return func(ctx context.Context, request []byte) ([]byte, error) { return Serve(ctx, o, request) }
}

func filled[T any]() (value T) {
	fill(reflect.ValueOf(&value).Elem())
	return value
}

// fill sets every exported field, so that a later one is tested without an edit.
func fill(v reflect.Value) {
	switch kind := v.Kind(); {
	case v.Type() == timeType:
		v.Set(reflect.ValueOf(time.Unix(1e9, 1).UTC()))
	case kind == reflect.Struct:
		for _, field := range v.Fields() {
			if field.CanSet() {
				fill(field)
			}
		}
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case kind == reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key)
		fill(value)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case kind == reflect.Interface:
		v.Set(reflect.ValueOf(json.Number("1.0")))
	case kind == reflect.String:
		v.SetString("x")
	case kind == reflect.Bool:
		v.SetBool(true)
	default:
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	}
}

// wireTypes are all that cross between nodes, by command.
func wireTypes() map[string]reflect.Type {
	all := map[string]reflect.Type{
		"header": reflect.TypeFor[header](), "room": reflect.TypeFor[response[room.Room]](), "call": reflect.TypeFor[room.CallStatus](),
	}
	for name, h := range handlers {
		all[name] = h.args
	}
	for _, kind := range room.ActionKinds() {
		all[actionPrefix+kind.Name] = kind.Type
	}
	return all
}

func roundTrip(t *testing.T, sent any) {
	t.Helper()
	got := reflect.New(reflect.TypeOf(sent))
	text, err := encode(sent)
	if err == nil {
		err = new(decoder).decode(text, got.Interface())
	}
	if err != nil || !reflect.DeepEqual(got.Elem().Interface(), sent) {
		t.Errorf("sent %#v\n as %s\n got %#v, %v", sent, text, got.Elem(), err)
	}
}

func TestEveryFieldCrosses(t *testing.T) {
	for _, typ := range wireTypes() {
		v := reflect.New(typ).Elem()
		roundTrip(t, v.Interface())
		fill(v)
		roundTrip(t, v.Interface())
	}
}

func TestValuesStayExact(t *testing.T) {
	roundTrip(t, room.Room{
		ID:         "\xff\x00",
		Config:     room.Config{MaxPeers: new(0), WebhookURL: new(""), Region: "\x00eu"},
		Attributes: map[string]string{"\xfe": "<\u2028>", "": ""},
		Components: []room.Component{{}, {Properties: map[string]any{}, Tracks: []room.Track{}}},
		Peers: []room.Peer{
			{Metadata: json.RawMessage(`{"b": 1.10, "a": "<"}`), Identity: room.Identity{Attributes: `{"b": "<", "a": 1}`}},
			{Metadata: false, Permissions: room.Permissions{Subscribe: new(false)}, Subscriptions: &room.Subscriptions{}},
			{Metadata: []any{
				nil, "", "\xff", 0, int64(math.MinInt64), 1e20, 0.1, json.Number("123456789012345678901234567890.10"),
				[]any{}, []any(nil), []any{"int", 1}, map[string]any{}, map[string]any(nil), map[string]any{"a": nil},
			}},
		},
	})
}

// Released nodes send the lines of testdata/names.txt. Add lines, but change none.
func TestNamesAreKept(t *testing.T) {
	text, err := os.ReadFile("testdata/names.txt")
	if err != nil {
		t.Fatal(err)
	}
	types := wireTypes()
	for name := range types {
		if !strings.Contains("\n"+string(text), "\n"+name+" ") {
			t.Errorf("testdata/names.txt lacks %s", name)
		}
	}
	for _, e := range roomerr.All() {
		if !strings.Contains(string(text), "error "+e.Code+"\n") {
			t.Errorf("testdata/names.txt lacks the error %s", e.Code)
		}
	}
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch typ := types[name]; {
		case name == "error" && roomerr.ByCode(value) != nil:
		case typ == nil:
			t.Errorf("unknown: %s", line)
		default:
			if err := (&decoder{strict: true}).decode([]byte(value), reflect.New(typ).Interface()); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

var validActions = []room.Action{
	filled[room.SetPermissions](), filled[room.MuteTrack](), filled[room.SendPacket](), filled[room.SetIdentity](), filled[room.Subscribe](),
	filled[room.SetAttributes](), filled[room.Retain](), room.SendMessage{Message: []byte(`{"b": 1.0, "a": "<"}`)},
	room.HostAction{Command: admit.Command{Tool: admit.Configure, Settings: map[string]int{admit.Locked: 0}}},
	room.Recreate{Config: room.Config{RoomID: "r", Region: "eu", Attributes: `{"a":"b"}`}},
}

// validCalls are the arguments of each method of Rooms, after the context.
func validCalls() [][]any {
	id, peer := room.ID("r"), filled[room.PeerConfig]()
	peer.Step, peer.SampleRate, peer.Identity.Attributes, peer.Permissions = admit.Find, 16000, `{"a":1}`, room.Publishing(false)
	calls := [][]any{
		{"Get", id}, {"List"}, {"Life", id}, {"Delete", id}, {"AddPeer", id, peer}, {"RemovePeer", id, "p", "why"},
		{"AddComponent", id, filled[room.ComponentConfig]()}, {"DeleteComponent", id, "c"}, {"Subscribe", id, "c", []string{"p"}},
		{"Dial", id, "c", "1"}, {"EndCall", id, "c"}, {"Call", id, "c"}, {"SendDTMF", id, "c", "1"},
	}
	for _, a := range validActions {
		calls = append(calls, []any{"Moderate", id, a})
	}
	return calls
}

func invoke(ctx context.Context, rooms room.Operations, call []any) (results []any) {
	args := []reflect.Value{reflect.ValueOf(ctx)}
	for _, arg := range call[1:] {
		args = append(args, reflect.ValueOf(arg))
	}
	for _, result := range reflect.ValueOf(rooms).MethodByName(call[0].(string)).Call(args) {
		results = append(results, result.Interface())
	}
	return results
}

func TestEveryRequestReachesTheOwner(t *testing.T) {
	methods := map[any]bool{}
	for _, call := range validCalls() {
		methods[call[0]] = true
		o := &owner{room: filled[room.Room]()}
		got := invoke(t.Context(), o.client(), call)
		if !reflect.DeepEqual(o.got, call) {
			t.Errorf("sent %+v, and the owner got %+v", call, o.got)
		}
		if want := invoke(t.Context(), o, call); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, want %+v", call[0], got, want)
		}
	}
	if want := reflect.TypeFor[room.Operations]().NumMethod(); len(methods) != want {
		t.Errorf("%d of %d methods are tested", len(methods), want)
	}
}

func TestEveryErrorCrosses(t *testing.T) {
	input := &room.InputError{Fault: room.FieldUnknown, Field: "f", Expected: "e", Got: json.Number("1.0")}
	sent := []error{io.EOF, input, errors.Join(room.ErrNoModeration, room.ErrPeerNotFound)}
	for _, declared := range roomerr.All() {
		sent = append(sent, declared)
	}
	for _, cause := range sent {
		o := &owner{err: fmt.Errorf("room \xff: %w: the cause", cause)}
		second := Client(func(ctx context.Context, request []byte) ([]byte, error) { return Serve(ctx, o.client(), request) })
		err := second.Delete(t.Context(), "r")
		if !IsRefusal(err) || err.Error() != o.err.Error() || roomerr.Status(err) != roomerr.Status(cause) || roomerr.Atom(err) != roomerr.Atom(cause) {
			t.Errorf("%v arrives as %v", o.err, err)
		}
		for _, declared := range roomerr.All() {
			if errors.Is(err, declared) != errors.Is(cause, declared) {
				t.Errorf("%v differs in being %s", cause, declared.Code)
			}
		}
		got, _ := errors.AsType[*room.InputError](err)
		if want, _ := errors.AsType[*room.InputError](cause); !reflect.DeepEqual(got, want) {
			t.Errorf("%v arrives with %+v", cause, got)
		}
	}
}

func TestReasonCrosses(t *testing.T) {
	for _, declared := range roomerr.All() {
		for want, sent := range map[string]error{"": declared, "the disk: is full": reason.Errorf(declared, "the disk: is full")} {
			o := &owner{err: fmt.Errorf("room r: %w", sent)}
			err := o.client().Delete(t.Context(), "r")
			if got := reason.For(err, declared); got != want {
				t.Errorf("%v arrives with the reason %q", o.err, got)
			}
		}
	}
}

// A response may lack fields, or have some that a node does not know.
func TestResponseWithoutReasonKeepsItsText(t *testing.T) {
	declared := roomerr.ByCode("unsupported_file_type")
	text := "room r: " + declared.Text + ": it is Vorbis"
	response := fmt.Sprintf(`{"Error":{"Text":%q,"Causes":[{"Code":%q,"Status":400,"Text":%q,"Later":"x"}]}}`, text, declared.Code, declared.Text)

	err := responding(response, nil).Delete(t.Context(), "r")
	if got := reason.For(err, declared); !errors.Is(err, declared) || err.Error() != text || got != "" {
		t.Errorf("%q arrives as %v, with the reason %q", text, err, got)
	}
}

func responding(text string, err error) Client {
	return func(context.Context, []byte) ([]byte, error) { return []byte(text), err }
}

func TestFailuresCanBeRetried(t *testing.T) {
	for i, c := range []Client{
		responding("", io.EOF), responding("", nil), responding("{}", nil), responding(`{"Done":true,"Result":1}`, nil),
		responding(`{"Done":true,"Result":{"Peers":[{"Metadata":["later",1]}]}}`, nil), (&owner{err: context.DeadlineExceeded}).client(),
	} {
		if _, err := c.Get(t.Context(), "r"); roomerr.Status(err) != 503 || !errors.Is(err, room.ErrUnreachable) || errors.Is(err, room.ErrUnsupported) {
			t.Errorf("%d: %v", i, err)
		}
	}
}

func TestResponseOfALaterRelease(t *testing.T) {
	r, err := responding(`{"Done":true,"Later":1,"Result":{"ID":"r","Later":{}}}`, nil).Get(t.Context(), "r")
	if err != nil || r.ID != "r" {
		t.Errorf("%+v, %v", r, err)
	}
	err = responding(`{"Error":{"Text":"a: b","Causes":[{"Code":"later","Status":409,"Text":"b"}]}}`, nil).Delete(t.Context(), "r")
	if roomerr.Status(err) != 409 || err.Error() != "a: b" {
		t.Errorf("status %d: %v", roomerr.Status(err), err)
	}
}

func TestUnknownRequestGets501(t *testing.T) {
	for _, request := range []string{
		`{"Command":"later"}`,
		`{"Command":"action:later"}`,
		`{"Command":"delete","Later":1}`,
		`{"Command":"delete","Args":{"Later":1}}`,
		`{"Command":"action:mute_track","Args":{"source":"x"}}`,
		`{"Command":"action:set_permissions","Args":{"Permissions":{"Later":false}}}`,
		`{"Command":"action:host_action","Args":{"Command":{"Tool":"later"}}}`,
		`{"Command":"add_peer","Args":{"Step":"later"}}`,
	} {
		o := &owner{}
		text, err := Serve(t.Context(), o, []byte(request))
		if err = responding(string(text), err).Delete(t.Context(), "r"); roomerr.Status(err) != 501 || o.got != nil {
			t.Errorf("%s: %v; the owner got %v", request, err, o.got)
		}
	}
}

func TestRequestsAreBounded(t *testing.T) {
	long, deep := strings.Repeat("x", 600<<10), any(nil)
	for range room.MaxRequestDepth + 1 {
		deep = []any{deep}
	}
	deepText, _ := json.Marshal(deep)
	for i, args := range []any{
		room.PeerConfig{Metadata: long},
		room.PeerConfig{Metadata: json.RawMessage(`"` + long + `"`)},
		room.PeerConfig{Metadata: deep},
		room.PeerConfig{Metadata: json.RawMessage(deepText)},
		room.PeerConfig{Metadata: make([]any, room.MaxRequestValues)},
		room.PeerConfig{Metadata: json.Number("1}")},
		room.PeerConfig{Metadata: json.RawMessage("{")},
		room.PeerConfig{Region: long},
		room.PeerConfig{GuestID: "../x"},
		room.PeerConfig{Identity: room.Identity{Subject: "\n"}},
		room.PeerConfig{Identity: room.Identity{Attributes: "{}}"}},
		room.PeerConfig{Identity: room.Identity{Attributes: room.Attributes(`{"a":"` + long[:room.MaxAttributes] + `"}`)}},
		room.PeerConfig{Identity: room.Identity{Agent: true}, SampleRate: 1},
		room.PeerConfig{Identity: room.Identity{Hidden: true}, Permissions: room.Publishing(true)},
		room.SetIdentity{Subject: long},
		room.Subscribe{To: room.Subscriptions{Tracks: make([]string, room.MaxSubscriptions+1)}},
		room.SendMessage{Message: []byte(`"` + long + `"`)},
		room.SendMessage{Message: []byte("\"\xff\"")},
		room.SendMessage{Message: deepText},
		room.SendPacket{Payload: make([]byte, maxRequest)},
		room.Retain{Until: time.Now().AddDate(1, 0, 0)},
		room.Recreate{Config: room.Config{MaxPeers: new(-1)}},
		room.Recreate{Config: room.Config{WebhookURL: &long}},
		long,
	} {
		o, call := &owner{}, []any{"Moderate", room.ID("r"), args}
		switch args.(type) {
		case room.PeerConfig:
			call[0] = "AddPeer"
		case string:
			call = []any{"RemovePeer", room.ID("r"), "p", args}
		}
		results := invoke(t.Context(), o.client(), call)
		if err, _ := results[len(results)-1].(error); !IsRefusal(err) || o.got != nil {
			t.Errorf("%d, a %T: %v", i, args, err)
		}
	}
}

// Any text gets a response, and a request that the owner accepts can be forwarded unchanged.
func FuzzServe(f *testing.F) {
	for _, call := range validCalls() {
		invoke(f.Context(), Client(func(_ context.Context, request []byte) ([]byte, error) {
			f.Add(request)
			return nil, io.EOF
		}), call)
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		_, _ = responding(string(text), nil).Get(t.Context(), "r") // must not panic
		first, second := &owner{}, &owner{}
		if reply, err := Serve(t.Context(), first, text); err != nil || !json.Valid(reply) {
			t.Fatalf("%s, %v", reply, err)
		}
		if first.got == nil {
			return
		}
		invoke(t.Context(), second.client(), first.got)
		sent, err := encode(first.got)
		if got, _ := encode(second.got); err != nil || string(got) != string(sent) {
			t.Errorf("%s is forwarded as %s, %v", sent, got, err)
		}
	})
}
