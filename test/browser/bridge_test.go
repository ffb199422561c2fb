//go:build e2e

package browser

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// callLimit bounds every request to the browser. Starting it is the slowest.
const callLimit = 2 * time.Minute

// bridge is a running browser that pages are opened in.
type bridge struct {
	cmd *exec.Cmd
	in  io.WriteCloser

	mu      sync.Mutex
	last    int
	waiting map[int]chan reply
	err     error // why no more answers come
}

// reply is a line of bridge.mjs.
type reply struct {
	ID     int             `json:"id"`
	Result json.RawMessage `json:"result"`
	Error  string          `json:"error"`
}

// programs are the browsers, as Debian calls them. Node runs native SDKs in place of pages.
var programs = map[string]string{"chromium": "chromium", "firefox": "firefox-esr", "node": "node"}

// shared are the browsers of this test process, by name and script; TestMain ends them.
var shared = struct {
	sync.Mutex
	bridges map[string]*bridge
}{bridges: map[string]*bridge{}}

func TestMain(m *testing.M) {
	code := m.Run()
	for _, b := range shared.bridges {
		b.close()
	}
	os.Exit(code)
}

// theBridge returns a browser, started with the first test that needs it.
func theBridge(t *testing.T, browser, script string) *bridge {
	t.Helper()
	shared.Lock()
	defer shared.Unlock()
	key := browser + " " + script
	if shared.bridges[key] == nil {
		shared.bridges[key] = startBridge(t, browser, script, nil)
	}
	return shared.bridges[key]
}

// modules is where scripts/deps.sh puts the npm packages.
func modules(t *testing.T) string {
	t.Helper()
	return filepath.Dir(testkit.NeedInstalled(t, "browser/installed"))
}

// startBridge starts a browser on a machine (nil: this one), driven by a script of
// this folder.
func startBridge(t *testing.T, browser, script string, host *testkit.Host) *bridge {
	t.Helper()
	return startBridgeUnder(t, browser, script, host, nil)
}

// startBridgeUnder runs the driver under a command that provides its name resolution; nil: none,
// and Firefox resolves every name to loopback.
func startBridgeUnder(t *testing.T, browser, script string, host *testkit.Host, under []string) *bridge {
	t.Helper()
	name := programs[browser[strings.LastIndex(browser, " ")+1:]] // without "stock", "strict" or "verifying"
	testkit.NeedTools(t, "node", name)
	folder := modules(t)
	program, err := exec.LookPath(name)
	if err != nil {
		t.Fatal(err)
	}
	started := make(chan reply, 1)
	b := &bridge{waiting: map[int]chan reply{0: started}}
	line := slices.Concat(under, []string{"node", filepath.Join(testkit.Root(t), "test", "browser", script)})
	b.cmd = exec.Command(line[0], line[1:]...)
	b.cmd.Env = append(os.Environ(), "FJORD_BROWSER_MODULES="+folder, "FJORD_BROWSER="+browser, "FJORD_BROWSER_PROGRAM="+program)
	// Node parses these certificates at every start, and the drivers connect only to the tests' own servers.
	b.cmd.Env = slices.DeleteFunc(b.cmd.Env, func(v string) bool { return strings.HasPrefix(v, "NODE_EXTRA_CA_CERTS=") })
	if under != nil {
		b.cmd.Env = append(b.cmd.Env, "FJORD_BROWSER_RESOLVES=1")
	}
	b.cmd.Stderr = os.Stderr
	b.cmd.SysProcAttr = testkit.SignalOnExit(syscall.SIGTERM)
	if b.in, err = b.cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	out, err := b.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	start := b.cmd.Start
	if host != nil {
		host.WaitSteady()
		start = func() error { return host.Inside(b.cmd.Start) }
	}
	if err := start(); err != nil {
		t.Fatal(err)
	}
	go b.read(out)
	if _, err := b.wait(started, "start"); err != nil {
		b.close()
		t.Fatalf("start %s: %v", browser, err)
	}
	return b
}

// read hands each answer to the one who waits for it.
func (b *bridge) read(out io.Reader) {
	lines := bufio.NewReader(out)
	for {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			b.end(fmt.Errorf("the browser's driver has ended: %w", err))
			return
		}
		var r reply
		if err := json.Unmarshal(line, &r); err != nil {
			b.end(fmt.Errorf("the browser's driver wrote %q: %w", line, err))
			return
		}
		b.mu.Lock()
		c := b.waiting[r.ID]
		delete(b.waiting, r.ID)
		b.mu.Unlock()
		if c != nil {
			c <- r
		}
	}
}

func (b *bridge) end(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.err = err
	for _, c := range b.waiting {
		c <- reply{Error: err.Error()}
	}
	b.waiting = nil
}

// ask sends a request and returns its result.
func (b *bridge) ask(op string, fields map[string]any) (json.RawMessage, error) {
	answer := make(chan reply, 1)
	b.mu.Lock()
	if b.err != nil {
		b.mu.Unlock()
		return nil, b.err
	}
	b.last++
	request := map[string]any{"id": b.last, "op": op}
	maps.Copy(request, fields)
	line, err := json.Marshal(request)
	if err == nil {
		b.waiting[b.last] = answer
		_, err = b.in.Write(append(line, '\n'))
	}
	b.mu.Unlock()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", op, err)
	}
	return b.wait(answer, op)
}

func (b *bridge) wait(answer chan reply, what string) (json.RawMessage, error) {
	select {
	case r := <-answer:
		if r.Error != "" {
			return nil, fmt.Errorf("%s: %w", what, errors.New(r.Error))
		}
		return r.Result, nil
	case <-time.After(callLimit):
		return nil, fmt.Errorf("%s: no answer within %s", what, callLimit)
	}
}

// console returns what a page has written to its console.
func (b *bridge) console(t *testing.T, page int) (lines []string) {
	said, err := b.ask("console", map[string]any{"page": page})
	if err == nil {
		err = json.Unmarshal(said, &lines)
	}
	if err != nil {
		t.Errorf("read the console: %v", err)
	}
	return lines
}

// logConsole logs what a page has written to its console.
func (b *bridge) logConsole(t *testing.T, page int, name string) {
	t.Logf("---- console of %s ----\n%s", name, strings.Join(b.console(t, page), "\n"))
}

// close ends the browser; its driver does so when its input ends.
func (b *bridge) close() {
	_ = b.in.Close()
	ended := make(chan struct{})
	go func() {
		_ = b.cmd.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-time.After(10 * time.Second):
		_ = b.cmd.Process.Kill()
	}
}
