package mixed

// The lab for the tests of Ingress, Egress, trunks and rules.

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// hiddenSecret is for requests. No response, webhook or state file may have it.
const hiddenSecret = "hunter2hunter2"

// serviceLab is a recordLab that receives the webhooks of ingresses and egresses.
type serviceLab struct {
	recordLab
	hookURL string

	mu        sync.Mutex
	ids, seen []string // of the webhooks, without repetitions
}

// withServices starts the nodes with further variables. An empty value unsets one.
func withServices(t *testing.T, nodes int, mode string, env map[string]string, test func(*testing.T, *serviceLab)) {
	t.Helper()
	simlab.Simulate(t, func(t *testing.T) {
		l := newServiceLab(t, nodes, mode, env)
		l.launch(l.Nodes...)
		test(t, l)
	})
}

func newServiceLab(t *testing.T, nodes int, mode string, env map[string]string) *serviceLab {
	t.Helper()
	l := &serviceLab{recordLab: newRecordLab(t, nodes, mode)}
	listener, err := l.Clients.Listen("tcp", l.Clients.Addr()+":0")
	if err != nil {
		t.Fatal(err)
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: l}}
	server.Start()
	t.Cleanup(server.Close)
	l.hookURL = server.URL
	for _, n := range l.Nodes {
		n.Env["FJ_LIVEKIT_WEBHOOK_URL"], n.Env["FJ_WEBHOOK_ALLOW"] = l.hookURL, l.Clients.Addr()
		maps.Copy(n.Env, env)
		maps.DeleteFunc(n.Env, func(_, value string) bool { return value == "" })
	}
	return l
}

func (l *serviceLab) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	var e struct {
		ID, Event   string
		EgressInfo  *struct{ Status string }
		IngressInfo *struct{ State struct{ Status string } }
	}
	body, _ := io.ReadAll(r.Body)
	_, err := jwt.Parse(r.Header.Get("Authorization"), func(*jwt.Token) (any, error) { return []byte(sampleSecret), nil }, jwt.WithIssuer("key"))
	err = cmp.Or(err, json.Unmarshal(body, &e))
	if err != nil || strings.Contains(string(body), hiddenSecret) || strings.Contains(string(body), "streamKey") {
		l.t.Errorf("a webhook is invalid or has a secret: %v: %s", err, body)
	}
	var status string
	switch {
	case e.EgressInfo != nil:
		status = cmp.Or(e.EgressInfo.Status, "EGRESS_STARTING")
	case e.IngressInfo != nil:
		status = cmp.Or(e.IngressInfo.State.Status, "ENDPOINT_INACTIVE")
	default:
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Contains(l.ids, e.ID) {
		_, status, _ = strings.Cut(status, "_")
		l.ids, l.seen = append(l.ids, e.ID), append(l.seen, e.Event+" "+status)
	}
}

// expectWebhooks compares those since its last call, as "event status".
func (l *serviceLab) expectWebhooks(want ...string) {
	l.t.Helper()
	time.Sleep(2 * time.Second)
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Equal(l.seen, want) {
		l.t.Errorf("the webhooks are %q, want %q", l.seen, want)
	}
	l.seen = nil
}

// expect checks the status of a response, and that its body has the parts and lacks those that begin with "!".
func (l *serviceLab) expect(api *testkit.Fjord, r apiRequest, want int, parts ...string) string {
	l.t.Helper()
	status, text, err := api.Do(r.method, r.path, r.body)
	wrong := slices.ContainsFunc(append(parts, "!"+hiddenSecret), func(part string) bool {
		part, negated := strings.CutPrefix(part, "!")
		return strings.Contains(text, part) == negated
	})
	if err != nil || status != want || wrong {
		l.t.Errorf("%s %s %.200s: %d %.600s %v, want %d with %q", r.method, r.path, r.body, status, text, err, want, parts)
	}
	return text
}

// twirp is expect for one of LiveKit's methods. To get 401, it leaves out the grants of Egress and Ingress.
func (l *serviceLab) twirp(n *spanlab.Node, method, body string, want int, parts ...string) string {
	l.t.Helper()
	grants := fmt.Sprintf(`{"iss":"key","exp":%d,"video":{"roomRecord":%t,"ingressAdmin":%[2]t,"roomCreate":true,"roomList":true,"roomAdmin":true,"room":"talk"}}`,
		time.Now().Unix()+600, want != http.StatusUnauthorized)
	return l.expect(n.As(testkit.SignJWT(sampleSecret, `{"alg":"HS256"}`, grants)), liveKitRequest(method, body), want, parts...)
}

func decodeResponse[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatal(text, err)
	}
	return value
}

// expectSealed checks that a node's state file has records of a kind, but not their secret.
func (l *serviceLab) expectSealed(n *spanlab.Node, kind, secret string) {
	l.t.Helper()
	names, err := filepath.Glob(filepath.Join(n.Env["FJ_RESOURCES_BASE_PATH"], "state", "*.db"))
	if len(names) != 1 {
		l.t.Fatal(names, err)
	}
	data, err := os.ReadFile(names[0])
	if err != nil || strings.Contains(string(data), secret) || !strings.Contains(string(data), kind) {
		l.t.Errorf("the state file has the secret, or lacks the kind %s: %v", kind, err)
	}
}
