package cli

import (
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/testkit"
)

// userOf runs commands beside a new server with WebRTC. The commands know only its port.
func userOf(t *testing.T, env map[string]string) (*toolLab, *running) {
	t.Helper()
	vars := map[string]string{"FJ_WEBRTC_USED": "true"}
	maps.Copy(vars, env)
	s := startServer(t, vars)
	return &toolLab{env: map[string]string{"FJ_PORT": strconv.Itoa(s.cfg.Port)}}, s
}

func TestAPITakesInputAsUsersTypeIt(t *testing.T) {
	l, _ := userOf(t, nil)
	folder := t.TempDir()
	for name, content := range map[string]string{
		"bom.json": "\ufeff{\"roomId\":\"bom\"}\r\n", "wrong.json": "{\n  \"é\": 1 2\n}", "empty.json": "", "latin.json": "{\"roomId\":\"caf\xe9\"}",
		"utf16.json": "\xff\xfe" + strings.Join(strings.Split(`{"roomId":"wide"}`, ""), "\x00") + "\x00",
	} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	values := strings.NewReplacer("$PORT", l.env["FJ_PORT"], "$DIR", folder)
	for _, c := range []struct {
		args           string // separated by |
		status         int
		stdout, stderr string
	}{
		{`POST|/room|{"roomId":"a"}`, 0, `"id":"a"`, ""},
		{`get|room/a`, 0, `"peers":[]}}` + "\n", ""},
		{`GET|http://localhost:$PORT/room/a`, 0, `"id":"a"`, ""},
		{`GET|127.0.0.1:$PORT/room/a`, 0, `"id":"a"`, ""},
		{`GET|openapi.json`, 0, `"openapi"`, ""},
		{`POST|/room|@$DIR/bom.json`, 0, `"id":"bom"`, ""},
		{`POST|/room|@$DIR/utf16.json`, 0, `"id":"wide"`, ""},
		{`POST|/room/a/peer|{"type":"webrtc","identity":"“Zoë”"}`, 0, `"identity":"“Zoë”"`, ""},
		{`POST|/room/a/invitation|{"validSecond":60}`, 1, "", "unknown field 'validSecond'"},
		{`POST|/room|{"roomId":"cloud","public":true}`, 0, `"cloud"`, "warning: unknown field 'public'"},
		{`POST|/room/a/component|{"type":"sip"}`, 1, "", "warning: add sip to FJ_COMPONENTS_USED"},
		{`GET|/recording/a/index.m3u8`, 1, "", `"options":{"persistent":true}`},
		{`GET|/room/café 100% #1`, 1, "", "404 Not Found: Room café 100% #1 does not exist"},
		{`GET|/room/a%20b`, 1, "", "Room a b does not exist"},
		{`GET|/room/b`, 1, "", "warning: create the room with POST /room"},
		{`GET|/nothing`, 1, "", "404 Not Found\n"},
		{`GET|“/room”`, 1, "", "typographic quotes"},
		{`POST|/room|@$DIR/wrong.json`, 1, "", "wrong.json, at line 2, column 10"},
		{`POST|/room|@$DIR/latin.json`, 1, "", "column 15: the text is not UTF-8"},
		{`POST|/room|@$DIR/empty.json`, 1, "", "empty.json is empty"},
		{`POST|/room|@$DIR/missing.json`, 1, "", "no such file"},
		{`POST|/room|$DIR/bom.json`, 1, "", "write @$DIR/bom.json"},
		{`POST|/room|{“roomId”:“b”}`, 1, "", "column 2: “ is a typographic quote"},
		{`POST|/room|{"roomId”:"b"}`, 1, "", "typographic quote"},
		{`POST|/room|{"roomId":"b”}`, 1, "", "column 13: a string is not closed"},
		{`POST|/room|{roomId:b}`, 1, "", "inside single quotes"},
		{`POST|/room|{'roomId':'b'}`, 1, "", "need double quotes"},
		{`POST|/room|{"roomId":"b",}`, 1, "", "column 15: remove the comma"},
		{`POST|/room|{"roomId":"b"`, 1, "", "column 14: it ends before"},
		{"POST|/room|{\u00a0}", 1, "", "U+00A0"},
		{`POST|/room|‘{roomId:|b}’`, 2, "", "typographic quotes"},
		{`POST|/room|{roomId:|b}`, 2, "", "one argument"},
		{`/room`, 2, "", "one of the methods"},
		{`POST|{}`, 2, "", "the path is missing"},
		{`GET|/room|{}`, 2, "", "GET takes no JSON"},
		{`--server-api-token=wrong|GET|/room`, 1, "", "refuses the token"},
		{`DELETE|/room/a`, 0, "", ""},
	} {
		status, stdout, stderr := l.fjord(strings.Split("api|"+values.Replace(c.args), "|")...)
		has := func(got, want string) bool {
			return strings.Contains(got, values.Replace(want)) && (want == "") == (got == "")
		}
		if status != c.status || !has(stdout, c.stdout) || !has(stderr, c.stderr) {
			t.Errorf("fjord api %s: status %d\n%s%s", c.args, status, stdout, stderr)
		}
	}
}

func TestAPIReadsStandardInputOnlyForADash(t *testing.T) {
	l, _ := userOf(t, nil)
	for i, last := range [][]string{{"-"}, {"@-"}, nil} {
		id, path := "room"+strconv.Itoa(i), filepath.Join(t.TempDir(), "room.json")
		if err := os.WriteFile(path, []byte(`{"roomId":"`+id+`"}`), 0o600); err != nil {
			t.Fatal(err)
		}
		file, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		status := dispatch(append([]string{"fjord", "api", "POST", "/room"}, last...), call{stdin: file, stdout: &out, stderr: &out, sys: config.Env(l.env)})
		unread, _ := io.ReadAll(file) // what a loop around the command would get
		_ = file.Close()
		sent, want := strings.Contains(out.String(), `"id":"`+id+`"`), last != nil
		if status != 0 || sent != want || (len(unread) == 0) != want {
			t.Errorf("with %q: status %d, unread %q: %s", last, status, unread, &out)
		}
	}
}

func TestAPISendsTheTokenToNoOtherHost(t *testing.T) {
	var reached atomic.Bool
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reached.Store(true) }))
	defer other.Close()
	own := httptest.NewServer(http.RedirectHandler(other.URL+"/room", http.StatusTemporaryRedirect))
	defer own.Close()
	l := toolLab{env: map[string]string{"FJ_PORT": own.URL[strings.LastIndex(own.URL, ":")+1:]}}
	address := strings.TrimPrefix(other.URL, "http://")
	for path, want := range map[string]string{
		other.URL + "/room": "is not the address of the server", address + "/room": "is not the address of the server",
		own.URL + "@" + address + "/room": "is not the address of the server", "/room": "redirects to " + other.URL,
	} {
		status, _, stderr := l.fjord("api", "GET", path)
		if status != 1 || !strings.Contains(stderr, want) || reached.Load() {
			t.Errorf("%s: status %d, reached %t: %s", path, status, reached.Load(), stderr)
		}
	}
}

func printed[T any](t *testing.T, l *toolLab, args ...string) (result T) {
	t.Helper()
	status, stdout, stderr := l.fjord(args...)
	err := json.Unmarshal([]byte(stdout), &result)
	if status != 0 || err != nil {
		t.Fatalf("%q: status %d, %v: %s%s", args, status, err, stdout, stderr)
	}
	return result
}

func TestInviteMakesLinksThatJoin(t *testing.T) {
	l, _ := userOf(t, nil)
	links := printed[invitationLinks](t, l, "invite", "standup", "--json")
	for link, host := range map[string]bool{links.URL: false, links.HostURL: true} {
		_, invitation, _ := strings.Cut(link, "/call#")
		info := printed[struct{ Data struct{ Host, Chat bool } }](t, l, "api", "POST", "/call/info", `{"invitation":"`+invitation+`"}`)
		if info.Data.Host != host || !info.Data.Chat {
			t.Errorf("%s grants %+v", link, info.Data)
		}
	}
	if again := printed[invitationLinks](t, l, "invite", "--valid=forever", "--json", "standup"); again.ExpiresAt != nil || links.ExpiresAt == nil {
		t.Errorf("they expire at %v and %v", links.ExpiresAt, again.ExpiresAt)
	}
	if hour := printed[invitationLinks](t, l, "invite", "--valid=3600", "--json", "standup"); time.Until(*hour.ExpiresAt).Round(time.Hour) != time.Hour {
		t.Errorf("3600 seconds end at %v", hour.ExpiresAt)
	}
	renewed := printed[invitationLinks](t, l, "invite", "--revoke", "--json", "standup")
	for link, valid := range map[string]bool{links.URL: false, links.HostURL: false, renewed.URL: true, renewed.HostURL: true} {
		_, invitation, _ := strings.Cut(link, "#")
		if status, _, stderr := l.fjord("api", "POST", "/call/info", `{"invitation":"`+invitation+`"}`); (status == 0) != valid {
			t.Errorf("after --revoke, %s: status %d: %s", link, status, stderr)
		}
	}
	for args, want := range map[string]string{
		"invite|Café Q3/Q4": "write Cafe-Q3-Q4", "stream-key|team|meeting": "write team-meeting", "invite|会议": "only letters (a to z, A to Z)",
		"invite|--valid=31d|a": "to 30d", "invite|--valid=7|a": "such as 7d", "invite": "Usage: fjord invite",
		"invite|--revoke|standpu": `no room "standpu"`,
	} {
		status, _, stderr := l.fjord(strings.Split(args, "|")...)
		if status == 0 || !strings.Contains(stderr, want) {
			t.Errorf("%s: status %d: %s", args, status, stderr)
		}
	}
}

func TestStreamKeyNamesThePublicAddresses(t *testing.T) {
	port := testkit.FreePortText(t)
	l, _ := userOf(t, map[string]string{"FJ_RTMP_PORT": port, "FJ_HOST": "call.example.com/media", "FJ_WEBRTC_TURN_IP": "127.0.0.1"})
	l.env["FJ_HOST"] = "call.example.com/media"
	first := printed[encoderSettings](t, l, "stream-key", "--json", "--identity=Studio", "stage")
	if first.WHIPURL != "https://call.example.com/media/whip/stage" || first.RTMPURL != "rtmp://call.example.com:"+port+"/live" || first.StreamKey == "" {
		t.Errorf("%+v", first)
	}
	same, other := printed[encoderSettings](t, l, "stream-key", "--json", "--identity=Studio", "stage"), printed[encoderSettings](t, l, "stream-key", "--json", "stage")
	if same.PeerID != first.PeerID || other.PeerID == first.PeerID {
		t.Errorf("peers: %s, %s, %s", first.PeerID, same.PeerID, other.PeerID)
	}
	if link := printed[invitationLinks](t, l, "invite", "--json", "stage").URL; !strings.HasPrefix(link, "https://call.example.com/media/call#") {
		t.Error(link)
	}
	printed[any](t, l, "api", "POST", "https://call.example.com/media/room", `{"roomId":"old","videoCodec":"vp8"}`)
	if _, _, stderr := l.fjord("stream-key", "old"); !strings.Contains(stderr, "videoCodec vp8") {
		t.Errorf("no warning: %s", stderr)
	}
}

func TestStreamKeyKeepsItsPurpose(t *testing.T) {
	l, _ := userOf(t, nil)
	encoder := printed[encoderSettings](t, l, "stream-key", "--json", "--identity=Studio", "stage")
	player := printed[encoderSettings](t, l, "stream-key", "--json", "--identity=Lobby", "--play", "stage")
	again := printed[encoderSettings](t, l, "stream-key", "--json", "--identity=Lobby", "--play", "stage")
	if encoder.WHEPURL != "" || !strings.HasSuffix(player.WHEPURL, "/whep/stage") || player.WHIPURL != "" || again != player {
		t.Errorf("%+v, %+v, and then %+v", encoder, player, again)
	}

	// The peer of a stored key may have all permissions.
	printed[any](t, l, "api", "POST", "/room/stage/peer", `{"type":"webrtc","identity":"Stored"}`)
	printed[any](t, l, "api", "POST", "/room/stage/peer", `{"type":"webrtc","identity":"Speaker","permissions":{"publishVideo":false,"publishScreen":false}}`)
	_, before, _ := l.fjord("api", "GET", "/room/stage")
	for _, flags := range []string{"--identity=Studio --play", "--identity=Lobby", "--identity=Stored", "--identity=Stored --play", "--identity=Speaker --play"} {
		status, stdout, stderr := l.fjord(strings.Fields("stream-key " + flags + " stage")...)
		if status != exitFailure || stdout != "" || !strings.Contains(stderr, "fjord api PATCH /room/stage/peer/") {
			t.Errorf("%s: status %d\n%s%s", flags, status, stdout, stderr)
		}
	}

	_, after, _ := l.fjord("api", "GET", "/room/stage")
	if after != before {
		t.Errorf("the peers have changed from %s to %s", before, after)
	}
}

func TestLifetimeOfLinksNeedsAUnit(t *testing.T) {
	const refused = 0
	for text, want := range map[string]time.Duration{
		"7s": 7 * time.Second, "7d": 168 * time.Hour, "1d12h": 36 * time.Hour, "1h30m": 90 * time.Minute,
		"7": refused, "1d12": refused, "1d-2h": refused, "30d1s": refused, "1.5d": refused, "d": refused, "7days": refused,
	} {
		var a inviteArgs
		err := a.setLifetime(text)
		seconds, _ := a.lifetime["validSeconds"].(int64)
		if (err != nil) != (want == refused) || seconds != int64(want/time.Second) {
			t.Errorf("%s: %d s, %v", text, seconds, err)
		}
	}
}

func TestLinksAndKeysReplaceAWildcardAddress(t *testing.T) {
	for _, host := range []string{"0.0.0.0:8080", "[::]:8080"} {
		l, _ := userOf(t, map[string]string{"FJ_HOST": host})
		for command, links := range map[string]int{"invite": 2, "stream-key": 1} {
			status, stdout, stderr := l.fjord(command, "a")
			if status != 0 || strings.Count(stdout, "http://localhost:8080/") != links || !strings.Contains(stderr, "FJ_HOST") || !strings.Contains(stderr, "HTTPS") {
				t.Errorf("%s with %s: status %d\n%s%s", command, host, status, stdout, stderr)
			}
		}
	}
}

func TestLinksAndKeysSayWhatLimitsThem(t *testing.T) {
	l, _ := userOf(t, nil)
	printed[any](t, l, "api", "POST", "/room", `{"roomId":"brief","peerlessPurgeTimeout":600}`)
	printed[any](t, l, "api", "POST", "/room", `{"roomId":"a"}`)
	printed[any](t, l, "api", "POST", "/room/a/peer", `{"type":"webrtc","identity":"Ana","permissions":{"publishVideo":false}}`)
	for _, c := range []struct{ args, want, unwanted string }{
		{"invite brief", "empty for 600 s", "FJ_HOST"},
		{"invite a", "Valid until", "warning"},
		{"stream-key a", "set FJ_RTMP_PORT", "warning"},
		{"api GET /room/a", `"attributes":{"name":"Encoder"}`, "warning"},
		{"stream-key --identity=Ana a", "other permissions", "FJ_HOST"},
		{"invite --server-api-token=wrong a", "refuses the token", "Authorization"},
	} {
		_, stdout, stderr := l.fjord(strings.Fields(c.args)...)
		if !strings.Contains(stdout+stderr, c.want) || strings.Contains(stderr, c.unwanted) {
			t.Errorf("fjord %s:\n%s%s", c.args, stdout, stderr)
		}
	}
	args := []string{"stream-key", "--json", "--identity=Studio", "a"}
	first, again := printed[encoderSettings](t, l, args...), printed[encoderSettings](t, l, args...)
	if first != again {
		t.Errorf("%+v, and then %+v", first, again)
	}
}

// spaces never ends.
type spaces struct{ read int }

func (s *spaces) Read(b []byte) (int, error) {
	s.read += len(b)
	return copy(b, strings.Repeat(" ", len(b))), nil
}

func TestAPIStopsReadingAtTheServersLimit(t *testing.T) {
	l, _ := userOf(t, nil)
	const limit, body = 8_000_000, `{"roomId":"padded"}`
	fileOf := func(size int) string {
		path := filepath.Join(t.TempDir(), "room.json")
		if err := os.WriteFile(path, []byte("\ufeff"+body+strings.Repeat(" ", size-len(body))), 0o600); err != nil {
			t.Fatal(err)
		}
		return "@" + path
	}

	const refusal = "has more than 8 MB, which is the server's limit"
	for last, want := range map[string]string{"-": refusal, "@-": refusal, fileOf(limit + 1): refusal, fileOf(limit): `"id":"padded"`} {
		var out strings.Builder
		stdin := &spaces{}
		status := dispatch([]string{"fjord", "api", "POST", "/room", last}, call{stdin: stdin, stdout: &out, stderr: &out, sys: config.Env(l.env)})
		if (status != 0) != (want == refusal) || !strings.Contains(out.String(), want) || stdin.read > limit+64<<10 {
			t.Errorf("with %s: status %d after %d bytes: %s", last, status, stdin.read, &out)
		}
	}
}
