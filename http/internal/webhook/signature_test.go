package webhook

import (
	"bytes"
	"encoding/base64"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// TestWebhookSignature is the example of the convention's own libraries.
func TestWebhookSignature(t *testing.T) {
	key, err := base64.StdEncoding.DecodeString("MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw")
	if err != nil {
		t.Fatal(err)
	}
	h := http.Header{}
	signingKeys{key, []byte("other")}.sign(h, "msg_p5jXN8AQM9LWM0D4loKWxJek", []byte(`{"test": 2432232314}`), time.Unix(1614265330, 0))
	signatures := strings.Fields(h.Get("webhook-signature"))
	if len(signatures) != 2 || signatures[0] != "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=" || signatures[0] == signatures[1] {
		t.Errorf("%q", signatures)
	}
}

// TestWebhooksAreSigned: retries keep the id; without a key nothing is added.
func TestWebhooksAreSigned(t *testing.T) {
	headers := make(chan http.Header, 3)
	rc := startReceiver(t, func(n int, w http.ResponseWriter, r *http.Request) {
		headers <- r.Header.Clone()
		if n == 1 {
			w.WriteHeader(http.StatusBadGateway)
		}
	})
	plain := startWebhooks(t, AddressRule{})
	signing := startWebhooks(t, AddressRule{})
	signing.Secrets = [][]byte{[]byte("key")}
	signing.Deliver(rc.URL, room.RoomCreated{ID: "a"})
	signing.Deliver(rc.URL, room.RoomDeleted{ID: "a"})
	first, second, third := <-headers, <-headers, <-headers
	id := first.Get("webhook-id")
	if id == "" || second.Get("webhook-id") != id || third.Get("webhook-id") == id || first.Get("webhook-signature") == third.Get("webhook-signature") {
		t.Errorf("%v\n%v\n%v", first, second, third)
	}
	plain.Deliver(rc.URL, room.RoomCreated{ID: "b"})
	names := []string{}
	for name := range <-headers {
		names = append(names, name)
	}
	slices.Sort(names)
	if want := []string{"Accept-Encoding", "Content-Length", "Content-Type", "User-Agent", "Webhook-Id"}; !slices.Equal(names, want) {
		t.Errorf("headers without a key: %q", names)
	}
}

// TestDocumentedReceiver runs the receiver of docs/guides/webhooks.md.
func TestDocumentedReceiver(t *testing.T) {
	page, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", "guides", "webhooks.md"))
	if err != nil {
		t.Fatal(err)
	}
	code := regexp.MustCompile("(?s)```go\n(.*?)```").FindSubmatch(page)
	if code == nil {
		t.Fatal("the page has no example")
	}
	source, program := filepath.Join(t.TempDir(), "main.go"), filepath.Join(t.TempDir(), "receiver")
	if err := os.WriteFile(source, code[1], 0o600); err != nil {
		t.Fatal(err)
	}
	// The flags of the build: with others, Go compiles the standard library again.
	build := exec.Command("go", "build", "-trimpath", "-o", program, source)
	build.Env = append(build.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	key := bytes.Repeat([]byte{7}, 32)
	address := "127.0.0.1:" + testkit.FreePortText(t)
	receiver := exec.Command(program)
	receiver.Env = append(os.Environ(), "LISTEN="+address, "WEBHOOK_SECRET=whsec_"+base64.StdEncoding.EncodeToString(key))
	if err := receiver.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = receiver.Process.Kill()
		_ = receiver.Wait()
	})
	url, transport := "http://"+address+"/hook", &http.Transport{DisableKeepAlives: true}
	send := func(keys signingKeys, at time.Time) int {
		t.Helper()
		body := []byte("body")
		for {
			request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, bytes.NewReader(body))
			if err != nil {
				t.Fatal(err)
			}
			keys.sign(request.Header, "msg_1", body, at)
			if answer, err := transport.RoundTrip(request); err == nil {
				_ = answer.Body.Close()
				return answer.StatusCode
			}
			time.Sleep(10 * time.Millisecond) // it is starting; the test's own time bounds this
		}
	}
	old, now := []byte("the former key"), time.Now()
	for name, c := range map[string]struct {
		keys signingKeys
		at   time.Time
		want int
	}{
		"signed":                 {signingKeys{key}, now, 200},
		"during a change of key": {signingKeys{old, key}, now, 200},
		"by another key":         {signingKeys{old}, now, 401},
		"not signed":             {nil, now, 401},
		"an hour old":            {signingKeys{key}, now.Add(-time.Hour), 401},
		"from the future":        {signingKeys{key}, now.Add(time.Hour), 401},
	} {
		if got := send(c.keys, c.at); got != c.want {
			t.Errorf("%s: %d", name, got)
		}
	}
	w := startWebhooks(t, AddressRule{})
	w.Secrets = [][]byte{key}
	w.Deliver(url, room.RoomCreated{ID: "a"})
	wait.For(t, "delivered", func() bool { return w.Counts().Delivered.Load() == 1 })
}
