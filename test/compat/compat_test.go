package compat_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fjord-media/fjord/internal/testkit/compat"
)

// broken are the complaints of results.
func broken(results []compat.Result) (all []string) {
	for _, r := range results {
		if r.Broken != "" {
			all = append(all, r.Name+": "+r.Broken)
		}
	}
	return all
}

func expect(t *testing.T, results []compat.Result, count int, want ...string) {
	t.Helper()
	if len(results) != count {
		t.Errorf("%d results, want %d: %v", len(results), count, results)
	}
	if diff := cmp.Diff(want, broken(results)); diff != "" {
		t.Errorf("broken (-want +got):\n%s", diff)
	}
}

// shop is a program with settings: by name what it says against them, nothing for
// those it takes.
type shop map[string]string

func (s shop) run(env []string, args ...string) (output string, status int) {
	if args[0] == "help" {
		if _, ok := s[args[1]]; !ok {
			return "there is no command " + args[1], 2
		}
		return "", 0
	}
	if args[0] == "epmd" {
		if _, ok := s[args[3]]; !ok {
			return "unknown argument " + args[3] + "\nUsage: epmd", 1
		}
		return "", 0
	}
	for _, setting := range slices.Concat(env, args[1:]) {
		name, value, _ := strings.Cut(setting, "=")
		refusal, known := s[name]
		switch {
		case refusal != "":
			output += name + ": " + refusal + "\n"
			status = 1
		case known:
			output += fmt.Sprintf("X=%s # %s\n", value, name)
		case strings.HasPrefix(name, "-"):
			return "flags: flag provided but not defined: -" + strings.TrimLeft(name, "-") + ". Fix: none", 1
		}
	}
	return output, status
}

func TestVariables(t *testing.T) {
	list := []string{
		"FJ_NAME JF_NAME --name shop", "FJ_DOOR JF_DOOR --door open shut", "FJ_TILL - --till 3",
		"FJ_KEY - --key secret", "FJ_KEY_FILE - --key-file $TMP/secret",
	}
	all := shop{
		"FJ_NAME": "", "JF_NAME": "", "--name": "", "FJ_DOOR": "", "JF_DOOR": "", "--door": "",
		"FJ_TILL": "", "--till": "", "FJ_KEY": "", "--key": "", "FJ_KEY_FILE": "", "--key-file": "",
	}
	expect(t, compat.CheckVariables(all.run, list), 5)

	delete(all, "FJ_NAME")
	delete(all, "JF_DOOR")
	delete(all, "--till")
	all["FJ_KEY_FILE"] = "the file is too short"
	expect(t, compat.CheckVariables(all.run, list), 5,
		"FJ_NAME: variable FJ_NAME is not read any more",
		"FJ_DOOR: variable JF_DOOR, the old name of FJ_DOOR, is not read any more",
		"FJ_TILL: --till=3 is refused: there is no such flag any more",
		"FJ_KEY_FILE: FJ_KEY_FILE=$TMP/secret is refused: the file is too short")
}

func TestCommands(t *testing.T) {
	list := []string{"sell", "buy --much", "buy --price=3", "epmd -names", "epmd -port 1", "epmd -packet_timeout 60"}
	all := shop{"sell": "", "buy": "", "epmd": "", "--much": "", "--price": "", "--help": "", "-names": "", "-packet_timeout": ""}
	expect(t, compat.CheckCommands(all.run, "1", list), 8)

	delete(all, "sell")
	delete(all, "--much")
	delete(all, "-packet_timeout")
	expect(t, compat.CheckCommands(all.run, "1", list), 8,
		"sell: there is no command sell any more: there is no command sell",
		"buy --much: command buy does not take --much any more: flags: flag provided but not defined: -much. Fix: none",
		"epmd -packet_timeout: epmd does not take -packet_timeout 60 any more: unknown argument -packet_timeout")
}

func TestCalls(t *testing.T) {
	all := shop{"help": "", "sell": ""}
	expect(t, compat.CheckCalls(all.run, []string{"help sell", "help buy"}), 2,
		"fjord help buy: fjord help buy ends with status 2: there is no command buy")
}

func TestRoutes(t *testing.T) {
	mux := http.NewServeMux()
	gone := func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusNotFound)
		_, _ = w.Write([]byte(`{"errors":{"detail":"Not Found"}}`))
	}
	mux.HandleFunc("/", gone)
	mux.HandleFunc("POST /room", func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusCreated)
		_, _ = w.Write([]byte(`{"data":{"room":{"id":"r1","peers":[{"name":null}]}}}`))
	})
	mux.HandleFunc("GET /room/r1", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("DELETE /room/r1", func(http.ResponseWriter, *http.Request) { mux.HandleFunc("GET /room/r1/late", gone) })
	mux.HandleFunc("GET /hls/r1/x", func(w http.ResponseWriter, _ *http.Request) { http.Error(w, `{"errors":"File not found"}`, 404) })
	mux.HandleFunc("GET /drain", func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "no", 400) })
	s := httptest.NewServer(mux)
	defer s.Close()
	results, answers := compat.CheckRoutes(t.Context(), s.URL, "token", []string{
		`201 POST /room {"maxPeers":1}`, "200 DELETE /room/{room_id}", "200 GET /room/{room_id}", "- GET /hls/{room_id}/{filename}",
		"- GET /y", "200 GET /drain", "101 GET /socket",
	})
	expect(t, results, 7,
		"GET /y: route GET /y answers 404: there is no such route any more",
		"GET /drain: route GET /drain answers 400, it answered 200: no\n",
		"GET /socket: route GET /socket answers 404: there is no such route any more")
	expect(t, compat.CheckAnswers([]string{
		"POST /room: data.room", "POST /room: data.room.id", "POST /room: data.room.peers[].name", "POST /room: data.room.key",
	}, answers), 4, "POST /room: data.room.key: in the answer to POST /room, data.room.key is gone")
}

func TestMetrics(t *testing.T) {
	first := `# HELP rooms Rooms
# TYPE rooms gauge
rooms 3
peers{room="a{b}=\"c\"",kind="x"} 1e+06
lost_total 1
`
	list := compat.Metrics(first)
	if diff := cmp.Diff([]string{"lost_total", "peers", "peers{kind}", "peers{room}", "rooms"}, list); diff != "" {
		t.Errorf("list (-want +got):\n%s", diff)
	}
	expect(t, compat.CheckMetrics(list, compat.Metrics(first, "more 1\n")), 5)
	expect(t, compat.CheckMetrics(list, compat.Metrics("rooms 3\npeers{room=\"a\"} 1\n")), 5,
		"lost_total: the metric lost_total is gone", "peers{kind}: the label kind of the metric peers is gone")
}

func TestMessages(t *testing.T) {
	today, err := compat.Messages()
	if err != nil {
		t.Fatal(err)
	}
	expect(t, compat.CheckMessages(today, today), len(today))
	expect(t, compat.CheckMessages([]string{
		"PeerMessage.MediaEvent.data = 2, string", "PeerMessage.gone = 9, string", "connected.id = string", "connected.ID = string",
		`{"type":"dance"} = accepted`, `{"type":"connect","data":{"meta":1}} Metadata = 1`, `{"type":"disconnect"} = accepted`,
	}, today), 7,
		"PeerMessage.MediaEvent.data: message PeerMessage.MediaEvent.data was 2, string and is 1, string",
		"PeerMessage.gone: message PeerMessage.gone is gone", "connected.ID: message connected.ID is gone",
		`{"type":"dance"}: message {"type":"dance"} was accepted and is refused: unknown media event: "dance"`,
		`{"type":"connect","data":{"meta":1}} Metadata: message {"type":"connect","data":{"meta":1}} Metadata was 1 and is <nil>`)
}

// TestServerEvents: the list has each media event that the server's own tests know.
func TestServerEvents(t *testing.T) {
	golden, err := os.ReadFile("../../sfu/signal/testdata/server.golden")
	if err != nil {
		t.Fatal(err)
	}
	today, err := compat.Messages()
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(golden)) {
		parts := strings.Split(line, `"`)
		name := parts[3] // {"type":"connected",…
		if name == "custom" {
			name += "." + parts[9] // {"type":"custom","data":{"type":"offerData",…
		}
		if !slices.Contains(today, name+" = event") {
			t.Errorf("media event %s is not in the list", name)
		}
	}
}

func TestExtendKeepsWhatIsListed(t *testing.T) {
	folder := t.TempDir()
	if err := os.WriteFile(filepath.Join(folder, "metrics.txt"), []byte("rooms\npeers\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	if err := compat.Extend(folder, map[string][]string{"metrics.txt": {"tracks"}}); err != nil {
		t.Fatal(err)
	}

	lines, err := compat.Read(folder, "metrics.txt")
	if diff := cmp.Diff([]string{"rooms", "peers", "tracks"}, lines); err != nil || diff != "" {
		t.Errorf("list (-want +got): %v\n%s", err, diff)
	}
}
