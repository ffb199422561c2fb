package erlangapi

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/http/assets"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/operations"
	"github.com/fjord-media/fjord/node/etf"
)

var update = flag.Bool("update", false, "write the operations of the Mix package")

func catalog(t testing.TB) (*operations.Catalog, map[string]operations.Operation) {
	document, _ := assets.Read("openapi.json")
	c, err := operations.Read(document)
	if err != nil {
		t.Fatal(err)
	}
	byName := map[string]operations.Operation{}
	for _, o := range c.Operations {
		byName[functionName(o)] = o
	}
	return c, byName
}

// TestParity covers the functions that are not derived from the OpenAPI document.
func TestParity(t *testing.T) {
	_, byName := catalog(t)
	readers := map[string]func(etf.Term) error{
		"create_room": func(x etf.Term) error { _, err := roomConfig(x); return err },
		"add_peer":    func(x etf.Term) error { _, err := peerConfig(x); return err },
		"delete_peer": func(x etf.Term) error { _, err := removalReason(x); return err },
	}
	for _, f := range new(Server).functions() {
		o, inREST := byName[f.name]
		switch {
		case strings.HasSuffix(f.name, "subscribe"): // REST has the server websocket instead
		case !inREST || (o.Options == nil) != (readers[f.name] == nil):
			t.Errorf("%s or its options exist in one interface only", f.name)
		case o.Options != nil:
			checkOptions(t, f.name, o.Options, readers[f.name])
		}
	}
	tracks := []room.Track{{}}
	peer := room.Peer{Tracks: tracks, Subscriptions: &room.Subscriptions{}}
	checkKeys(t, "room", byName["get_room"].Result, wire(t, roomTerm(room.Room{Peers: []room.Peer{peer}}, room.WebhookDefaults{})))
}

func checkOptions(t *testing.T, path string, s *operations.Schema, read func(etf.Term) error) {
	for name, property := range s.Properties {
		nested := func(x etf.Term) error { return read(etf.Map{entry(atomOf(name), x)}) }
		values := []etf.Term{atomNil}
		for _, v := range property.Enum {
			values = append(values, wire(t, valueTerm(property, v)))
		}
		for _, v := range values {
			if err := nested(v); err != nil {
				t.Errorf("%s refuses REST's %s = %v: %v", path, name, v, err)
			}
		}
		checkOptions(t, path+"."+name, property, nested)
	}
}

func checkKeys(t *testing.T, path string, s *operations.Schema, x etf.Term) {
	if list, ok := x.(etf.List); ok && len(list) > 0 {
		checkKeys(t, path, s.Items, list[0])
	}
	m, _ := x.(etf.Map)
	for name, property := range s.Properties {
		value, ok := m.Get(atomOf(name))
		if !ok && !property.WriteOnly {
			t.Errorf("%s lacks REST's %s", path, name)
		}
		checkKeys(t, path+"."+name, property, value)
	}
	for _, e := range m {
		if s.Properties != nil && !slices.Contains(optionNames(s), "'"+string(e.Key.(etf.Atom))+"'") {
			t.Errorf("REST lacks %s.%v", path, e.Key)
		}
	}
}

func TestSubscribersGetTheFieldsOfWebhooks(t *testing.T) {
	c, _ := catalog(t)
	for want, e := range map[string]room.Event{
		"reason => connection_lost": room.PeerDisconnected{ID: "r", Reason: room.ConnectionLost},
		"peer_type => agent":        room.PeerConnected{ID: "r", Identity: room.Identity{Agent: true}},
		"{fjord,peer_report,":       room.PeerReport{ID: "r"},
	} {
		message, optIn := notificationTerm(e, "f@h", c)
		if got := etf.String(wire(t, message)); optIn != strings.Contains(want, "peer_report") || !strings.Contains(got, want) {
			t.Errorf("%s lacks %s", got, want)
		}
	}
}

func TestDerivedOptions(t *testing.T) {
	_, byName := catalog(t)
	const date = `#{'__struct__' => 'Elixir.Date', calendar => 'Elixir.Calendar.ISO', year => 2026, month => 1, day => 2}`
	for _, c := range [][3]string{
		{"add_component", `[{type, hls}, {low_latency, true}, {s3, nil}]`, `{"options":{"lowLatency":true},"type":"hls"}`},
		{"add_component", `#{<<"type">> => <<"file">>, options => #{<<"filePath">> => <<"a">>, framerate => 29.97}}`, `{"options":{"filePath":"a","framerate":29.97},"type":"file"}`},
		{"add_component", `[{type, rtsp}]`, `{invalid,source_uri,`},
		{"add_component", `[]`, `{invalid,type,`},
		{"add_component", `[{type, hls}, {compose, true}]`, `{unknown_key,compose}`},
		{"add_component", `[{type, recording}, {format, avi}]`, `{invalid,format,`},
		{"update_peer", `[{identity, 7}, {attributes, [{first_day, ` + date + `}, {old, nil}]}]`, `{"attributes":{"first_day":"2026-01-02","old":null},"identity":"7"}`},
		{"update_peer", `[{identity, 7.5}]`, `{invalid,identity,`},
		{"update_peer", `[{permissions, [{publish_audio, no}]}]`, `{invalid,publish_audio,`},
		{"mute_track", `[{muted, false}]`, `{"muted":false}`},
		{"subscribe_tracks", `[{track_ids, <<"a">>}]`, `{invalid,track_ids,`},
		{"get_events", `[{limit, 0}]`, `{invalid,limit,`},
	} {
		object, err := readObject(byName[c[0]].Options, keyOptions, term(t, c[1]))
		got, _ := json.Marshal(object)
		if err != nil {
			got = []byte(etf.String(wire(t, reasonOf(err))))
		}
		if !strings.HasPrefix(string(got), c[2]) {
			t.Errorf("%s(%s): %s, want %s", c[0], c[1], got, c[2])
		}
	}
}

func FuzzDerivedOptions(f *testing.F) {
	c, _ := catalog(f)
	f.Add(`[{type, hls}, {s3, [{bucket, 1}]}]`)
	f.Add(`#{message => #{'__struct__' => 'Elixir.Time', microsecond => {1, 99}}}`)
	f.Fuzz(func(t *testing.T, text string) {
		x, err := etf.Parse(text)
		for _, o := range c.Operations {
			if err == nil && o.Options != nil {
				if _, err := readObject(o.Options, keyOptions, x); err != nil && !errors.As(err, new(*reasonError)) {
					t.Errorf("%s: %v has no reason", o.ID, err)
				}
			}
		}
	})
}

// TestPackageAndManualAreComplete fails when REST gains an operation, an option or an event that they lack.
func TestPackageAndManualAreComplete(t *testing.T) {
	c, byName := catalog(t)
	page, _ := os.ReadFile("../../../docs/reference/elixir-api.md")
	want := "% Generated from the OpenAPI document by `make generate`. Do not edit.\n% {Function, Arguments, Options, Method, Path, Summary}\n"
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		o := byName[name]
		want += fmt.Sprintf("{%s, [%s], [%s], %s, %q, %q}.\n", name, strings.Join(o.Arguments, ", "), strings.Join(optionNames(o.Options), ", "), strings.ToLower(o.Method), o.Path, o.Summary)
		if !strings.Contains(string(page), name+"(") {
			t.Errorf("the manual lacks %s", name)
		}
	}
	for kind := range c.Events {
		if !strings.Contains(string(page), "`:"+kind+"`") {
			t.Errorf("the manual lacks the event %s", kind)
		}
	}
	checkGenerated(t, "operations.term", want)
	checkGenerated(t, "schemas.term", schemasFile(t, c, byName))
}

func checkGenerated(t *testing.T, name, want string) {
	path := "../../../client/elixir/priv/" + name
	if *update {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, _ := os.ReadFile(path); string(got) != want {
		t.Errorf("%s of the Mix package is outdated; run make generate", name)
	}
}

func optionNames(s *operations.Schema) (names []string) {
	if s == nil {
		return nil
	}
	for name := range s.Properties {
		names = append(names, "'"+string(atomOf(name))+"'")
	}
	for _, variant := range s.OneOf {
		names = slices.Concat(names, optionNames(variant), optionNames(variant.Property("options")))
	}
	slices.Sort(names)
	return slices.Compact(names)
}
