//go:build e2e

package e2e

// Restarts of a single server, seen through its REST API.

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

const restartLimit = 10 * time.Second

func startIn(t *testing.T, folder string) *testkit.Fjord {
	t.Helper()
	return testkit.StartFjord(t, testkit.FjordOptions{Env: map[string]string{"FJ_RESOURCES_BASE_PATH": folder}})
}

// expect makes a request, and returns the body of a response with the status.
func expect(t *testing.T, f *testkit.Fjord, status int, method, path, body string) string {
	t.Helper()
	got, text, err := f.Do(method, path, body)
	if err != nil || got != status {
		t.Fatalf("%s %s: %d %s %v, want %d", method, path, got, text, err, status)
	}
	return text
}

// invite returns the body of a request to /call/join.
func invite(t *testing.T, f *testkit.Fjord, room string) string {
	t.Helper()
	var made struct{ Data struct{ URL string } }
	if err := json.Unmarshal([]byte(expect(t, f, http.StatusCreated, "POST", "/room/"+room+"/invitation", "")), &made); err != nil {
		t.Fatal(err)
	}
	_, invitation, _ := strings.Cut(made.Data.URL, "#")
	return fmt.Sprintf(`{"invitation":%q}`, invitation)
}

// command runs fjord with the settings of a server.
func command(t *testing.T, f *testkit.Fjord, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), testkit.Binary(t), args...)
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"FJ_SERVER_API_TOKEN=" + testkit.Token, "FJ_PORT=" + f.API[strings.LastIndex(f.API, ":")+1:]}
	out, _ := cmd.CombinedOutput()
	return string(out)
}

// storedFacts lists the rooms as "room", their peers as "room/identity", and a revoked permission as "room/identity/muted".
func storedFacts(t *testing.T, f *testkit.Fjord) map[string]bool {
	t.Helper()
	var list struct {
		Data []struct {
			ID    string
			Peers []struct {
				Identity    string
				Permissions *struct{ PublishAudio bool }
			}
		}
	}
	if err := json.Unmarshal([]byte(expect(t, f, http.StatusOK, "GET", "/room", "")), &list); err != nil {
		t.Fatal(err)
	}
	facts := map[string]bool{}
	for _, r := range list.Data {
		facts[r.ID] = true
		for _, p := range r.Peers {
			facts[r.ID+"/"+p.Identity] = true
			facts[r.ID+"/"+p.Identity+"/muted"] = p.Permissions != nil && !p.Permissions.PublishAudio
		}
	}
	return facts
}

// writer changes rooms of its own until the server is gone. A fact is unknown during its request.
type writer struct {
	f       *testkit.Fjord
	random  *rand.Rand
	known   map[string]bool
	written chan<- struct{}
}

func (w *writer) change(fact string, exists bool, method, path, body string) (response string, ok bool) {
	maps.DeleteFunc(w.known, func(other string, was bool) bool { return was && strings.HasPrefix(other+"/", fact+"/") })
	status, response, err := w.f.Do(method, path, body)
	if err != nil || status >= http.StatusBadRequest {
		return "", false
	}
	w.known[fact] = exists
	select {
	case w.written <- struct{}{}:
	default:
	}
	return response, true
}

func (w *writer) run(prefix string) {
	for n, ok := 0, true; ok; n++ {
		room := fmt.Sprint(prefix, "-", n)
		_, ok = w.change(room, true, "POST", "/room", fmt.Sprintf(`{"roomId":%q,"persistent":true}`, room))
		for i := 0; ok && i < 3; i++ {
			ok = w.addAndChangePeer(room, fmt.Sprint("user", i))
		}
		if ok && w.random.IntN(2) == 0 {
			_, ok = w.change(room, false, "DELETE", "/room/"+room, "")
		}
	}
}

func (w *writer) addAndChangePeer(room, identity string) bool {
	fact := room + "/" + identity
	response, ok := w.change(fact, true, "POST", "/room/"+room+"/peer", fmt.Sprintf(`{"type":"webrtc","identity":%q}`, identity))
	var added struct {
		Data struct{ Peer struct{ ID string } }
	}
	if !ok || json.Unmarshal([]byte(response), &added) != nil {
		return false
	}
	path := "/room/" + room + "/peer/" + added.Data.Peer.ID
	if w.random.IntN(2) == 0 {
		_, ok = w.change(fact, false, "DELETE", path, "")
	} else {
		_, ok = w.change(fact+"/muted", true, "PATCH", path, `{"permissions":{"publishAudio":false}}`)
	}
	return ok
}

func TestKillsDuringWrites(t *testing.T) {
	t.Parallel()
	kills := 5
	if testkit.Soak() {
		kills = 200
	}
	folder, known := t.TempDir(), map[string]bool{}
	for seed := range uint64(kills + 1) {
		f := startIn(t, folder).WaitUp(t)
		found := storedFacts(t, f)
		for fact, want := range known {
			if found[fact] != want {
				t.Fatalf("after kill %d, %s exists: %t, but the opposite was acknowledged", seed, fact, found[fact])
			}
		}
		var all sync.WaitGroup
		written, writers := make(chan struct{}), make([]*writer, 8)
		for i := range writers {
			writers[i] = &writer{f, rand.New(rand.NewPCG(seed, uint64(i))), map[string]bool{}, written}
			all.Go(func() { writers[i].run(fmt.Sprint(seed, "-", i)) })
		}
		for range 1 + rand.New(rand.NewPCG(seed, 9)).IntN(100) {
			select {
			case <-written:
			case <-time.After(testkit.Slack * restartLimit):
				t.Fatal("no write is acknowledged")
			}
		}
		f.Kill(t)
		all.Wait()
		for _, w := range writers {
			maps.Copy(known, w.known)
		}
	}
	t.Logf("%d facts after %d kills", len(known), kills)
}

func TestRecreatingBackendAndBackup(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	f := startIn(t, folder).WaitUp(t)
	f.MustPostRoom(t, `{"roomId":"plain"}`)
	f.MustPostRoom(t, `{"roomId":"weekly"}`)
	link := invite(t, f, "weekly")
	restored := t.TempDir()
	if err := os.Mkdir(filepath.Join(restored, "state"), 0o700); err != nil {
		t.Fatal(err)
	}
	mustMatch(t, "fjord backup", command(t, f, "backup", filepath.Join(restored, "state", "backup.db")), `^Wrote `)
	inUse, err := filepath.Glob(filepath.Join(folder, "state", "*.db"))
	if err != nil || len(inUse) != 1 {
		t.Fatalf("state files: %v, %v", inUse, err)
	}
	mustMatch(t, "a backup over the state file", command(t, f, "backup", inUse[0]), `is in use`)
	mustMatch(t, "a backup over an earlier one", command(t, f, "backup", filepath.Join(restored, "state", "backup.db")), `^Wrote `)
	f.Stop(t)
	for folder, plain := range map[string]int{folder: http.StatusOK, restored: http.StatusNotFound} { // only a stop stores every room
		f = startIn(t, folder).WaitUp(t)
		expect(t, f, plain, "GET", "/room/plain", "")
		mustMatch(t, "the recreated room", expect(t, f, http.StatusCreated, "POST", "/room", `{"roomId":"weekly","maxPeers":9}`), `"maxPeers":9`)
		expect(t, f, http.StatusBadRequest, "POST", "/room", `{"roomId":"weekly"}`)
		expect(t, f, http.StatusCreated, "POST", "/call/join", link)
		expect(t, f, http.StatusNoContent, "DELETE", "/room/weekly", "")
		f.Kill(t)
		f = startIn(t, folder).WaitUp(t)
		f.MustPostRoom(t, `{"roomId":"weekly"}`)
		expect(t, f, http.StatusNotFound, "POST", "/call/join", link)
		f.Stop(t)
	}
}

func TestBadDisks(t *testing.T) {
	t.Parallel()
	testkit.NeedRoot(t)
	folder := t.TempDir()
	mount := func(options string) {
		if out, err := exec.CommandContext(t.Context(), "mount", "-t", "tmpfs", "-o", options, "tmpfs", folder).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	mount("size=1m,ro")
	t.Cleanup(func() { _ = exec.Command("umount", "-l", folder).Run() })
	f := startIn(t, folder)
	if status := f.WaitExit(t, restartLimit); status != 1 {
		t.Errorf("with a folder that the operator has named, the status is %d", status)
	}
	mustMatch(t, "the refusal", f.Log(), `read-only file system\. Set FJ_RESOURCES_BASE_PATH`)

	// A read-only container still serves Fishjam's API.
	f = testkit.StartFjord(t, testkit.FjordOptions{Env: map[string]string{
		"FJORD_DEFAULT_RESOURCES_BASE_PATH": folder, "FJ_COMPONENTS_USED": "sip", "FJ_SIP_IP": "127.0.0.1",
	}}).WaitUp(t)
	mustMatch(t, "fjord check", command(t, f, "check"), `error: This node runs in memory`)
	mustMatch(t, "fjord backup", command(t, f, "backup", "copy.db"), `runs in memory`)
	mustMatch(t, "fjord invite", command(t, f, "invite", "--valid=forever", "plain"), `503.*read-only file system; set FJ_RESOURCES_BASE_PATH`)
	mustMatch(t, "fjord stream-key", command(t, f, "stream-key", "plain"), `503.*read-only file system`)
	mustMatch(t, "the rooms of the failed commands", command(t, f, "api", "GET", "/room"), `"data": ?\[\]`)
	mustMatch(t, "a room", command(t, f, "api", "POST", "/room", `{"roomId":"open"}`), `"open"`)
	mustMatch(t, "a lock", command(t, f, "api", "PATCH", "/room/open/meeting", `{"locked":true}`), `503`)
	mustMatch(t, "the refused lock", command(t, f, "api", "GET", "/room/open/meeting"), `"locked": ?false`)
	for path, body := range map[string]string{
		"/room":            `{"persistent":true}`,
		"/telephony/trunk": `{"direction":"inbound","numbers":["+15550100"],"allowedAddresses":["192.0.2.0/24"]}`,
	} {
		mustMatch(t, path, expect(t, f, http.StatusServiceUnavailable, "POST", path, body), `read-only file system`)
	}
	f.MustPostRoom(t, `{"roomId":"fishjam"}`)
	expect(t, f, http.StatusServiceUnavailable, "POST", "/room/fishjam/invitation", "")
	expect(t, f, http.StatusCreated, "POST", "/room/fishjam/peer", `{"type":"webrtc"}`)
	expect(t, f, http.StatusNoContent, "DELETE", "/room/fishjam", "")
	f.Stop(t)

	mount("remount,rw")
	f = startIn(t, folder).WaitUp(t)
	f.MustPostRoom(t, `{"roomId":"kept"}`)
	link, filler := invite(t, f, "kept"), filepath.Join(folder, "filler")
	if os.WriteFile(filler, make([]byte, 2<<20), 0o600) == nil {
		t.Fatal("the disk is not full")
	}
	large := fmt.Sprintf(`{"type":"webrtc","identity":"large","options":{"metadata":%q}}`, strings.Repeat("x", 200<<10))
	mustMatch(t, "the refusal", expect(t, f, http.StatusServiceUnavailable, "POST", "/room/kept/peer", large), `no space left on device`)
	expect(t, f, http.StatusServiceUnavailable, "POST", "/room", `{"roomId":"refused","persistent":true}`)
	expect(t, f, http.StatusCreated, "POST", "/call/join", link)
	f.MustPostRoom(t, "")
	mustMatch(t, "fjord check", command(t, f, "check"), `the state file cannot be written`)
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	f.MustPostRoom(t, `{"roomId":"refused","persistent":true}`)
	f.Stop(t)

	mount("remount,ro")
	f = startIn(t, folder)
	if f.WaitExit(t, restartLimit) == 0 {
		t.Error("the start without the stored rooms has not failed")
	}
	mustMatch(t, "the refusal", f.Log(), `cannot use the stored state in .*\.db: .*Mount its disk writable`)
	mount("remount,rw")

	files, _ := filepath.Glob(filepath.Join(folder, "state", "*.db"))
	if len(files) != 1 || os.Truncate(files[0], 9000) != nil {
		t.Fatal(files)
	}
	f = startIn(t, folder)
	if f.WaitExit(t, restartLimit) == 0 || !strings.Contains(f.Log(), files[0]+": it is damaged") {
		t.Error(f.Log())
	}
}

func startFromSample(t *testing.T, format, sample, liveKitKeys string) *testkit.Fjord {
	folder := t.TempDir()
	if err := os.CopyFS(filepath.Join(folder, "state"), os.DirFS("../../testdata/formats/"+format+"/"+sample)); err != nil {
		t.Fatal(err)
	}
	if sample == "single" {
		return testkit.StartFjord(t, testkit.FjordOptions{Env: map[string]string{"FJ_RESOURCES_BASE_PATH": folder, "FJ_LIVEKIT_KEYS": liveKitKeys}}).WaitUp(t)
	}
	return testkit.NewCluster(t).Node(t, "a@localhost", "FJ_RESOURCES_BASE_PATH", folder, "FJ_ROOM_ROUTING", "spanning", "FJ_LIVEKIT_KEYS", liveKitKeys).WaitUp(t)
}

func TestFormatAttributes1(t *testing.T) {
	t.Parallel()
	const secret = "a-secret-of-livekit-tokens-for-tests-only"
	token := testkit.SignJWT(secret, `{"alg":"HS256"}`, fmt.Sprintf(`{"iss":"key","exp":%d,"video":{"roomList":true}}`, time.Now().Unix()+600))
	for _, sample := range []string{"single", "spanning"} {
		f, body := startFromSample(t, "attributes-1", sample, "key: "+secret).As(token), ""
		testkit.Within(t, restartLimit, "the room is listed", func() bool {
			_, body, _ = f.Do("POST", "/twirp/livekit.RoomService/ListRooms", "{}")
			return strings.Contains(body, "RM_")
		})
		mustMatch(t, sample, body, `"name": ?"Café / 1".*"max_participants": ?7.*"metadata": ?"new"`)
	}
}

func TestFormatState1(t *testing.T) {
	t.Parallel()
	for _, sample := range []string{"single", "spanning"} {
		f := startFromSample(t, "state-1", sample, "")
		testkit.Within(t, restartLimit, "the room is served", func() bool {
			status, _, _ := f.Do("GET", "/room/kept", "")
			return status == http.StatusOK
		})
		want := map[string]bool{"kept": true, "kept/ann": true, "kept/ann/muted": true, "keyed": true, "keyed/encoder": true, "keyed/encoder/muted": false}
		if got := storedFacts(t, f); !maps.Equal(got, want) {
			t.Errorf("%s: %v", sample, got)
		}
		mustMatch(t, sample, expect(t, f, http.StatusOK, "GET", "/room/kept", ""), `"maxPeers":7.*"persistent":true.*"seat":9007199254740993`)
	}
}

// A restarted node has the revocation from its disk, and a new node gets it from that one.
func TestRevocationsOutlastNodes(t *testing.T) {
	t.Parallel()
	const key = "a key for join tokens, long enough for HS256"
	c, folder := testkit.NewCluster(t), t.TempDir()
	c.Env["FJ_JOIN_KEY"] = key
	f := c.Node(t, "a@localhost", "FJ_RESOURCES_BASE_PATH", folder).WaitUp(t)
	link := fmt.Sprintf(`{"invitation":%q}`, testkit.JoinToken(key, "r", "ann", map[string]any{"create": true, "iat": time.Now().Unix() - 5}))
	f.MustPostRoom(t, `{"roomId":"r"}`)
	expect(t, f, http.StatusOK, "POST", "/call/info", link)
	expect(t, f, http.StatusNoContent, "DELETE", "/room/r", "")
	f.Stop(t)
	f = c.Node(t, "a@localhost", "FJ_RESOURCES_BASE_PATH", folder).WaitUp(t)
	expect(t, f, http.StatusNotFound, "POST", "/call/info", link)
	later := c.Node(t, "b@localhost", "FJ_DIST_NODES", "a@localhost").WaitUp(t)
	testkit.Within(t, restartLimit, "the new node refuses the token", func() bool {
		status, _, _ := later.Do("POST", "/call/info", link)
		return status == http.StatusNotFound
	})
}

func TestDocsRestarts(t *testing.T) {
	terminal := newTerminal(t)
	terminal.Serve(t, "fjord", "127.0.0.1:5002")
	mustMatch(t, "POST", terminal.Run(t, testkit.Doc(t, "docs/operate/state.md", "Make a room persistent", 1)[0]), `"persistent":true`)
	mustMatch(t, "backup", terminal.Run(t, testkit.Doc(t, "docs/operate/state.md", "Back up and restore", 1)[0]), `Wrote fjord-backup.db`)
}

func TestUpgradeOnAFullDisk(t *testing.T) {
	t.Parallel()
	testkit.NeedRoot(t)
	folder := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", folder).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Cleanup(func() { _ = exec.Command("umount", "-l", folder).Run() })
	if err := os.CopyFS(filepath.Join(folder, "state"), os.DirFS("../../testdata/formats/state-1/single")); err != nil {
		t.Fatal(err)
	}
	filler := filepath.Join(folder, "filler")
	if os.WriteFile(filler, make([]byte, 2<<20), 0o600) == nil {
		t.Fatal("the disk is not full")
	}
	f := startIn(t, folder)
	if f.WaitExit(t, restartLimit) == 0 {
		t.Error("the start has not failed")
	}
	mustMatch(t, "the log", f.Log(), `cannot convert the state file .*no space left on device.* needs 1 MB of free space`)
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	expect(t, startIn(t, folder).WaitUp(t), http.StatusOK, "GET", "/room/kept", "")
}
