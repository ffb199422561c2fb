package mixed

// The lab in which several backends use LiveKit's API of one cluster.

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/golang-jwt/jwt/v5"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

type tenantKey struct{ ID, Secret string }

// sign takes the content of the claim video, and further claims that begin with a comma.
func (k tenantKey) sign(video, claims string) string {
	return testkit.SignJWT(k.Secret, `{"alg":"HS256"}`, fmt.Sprintf(`{"iss":%q,"exp":4e9,"video":{%s}%s}`, k.ID, video, claims))
}

func (k tenantKey) joinToken(room, identity string) string {
	return k.sign(fmt.Sprintf(`"roomJoin":true,"room":%q`, room), fmt.Sprintf(`,"sub":%q`, identity))
}

// tenant is a project, or FJ_LIVEKIT_KEYS. All that it creates has its mark.
type tenant struct {
	mark, project string
	key           tenantKey

	egress, dispatch string
	ingress          ingressInfo
	client           rtcSocket
	worker           agentWorker
}

// talk is the id of its room.
func (o *tenant) talk() string {
	if o.project == "" {
		return "talk"
	}
	return o.project + "--talk"
}

// shownIn reports whether a text has anything of the tenant.
func (o *tenant) shownIn(text string) bool {
	for _, part := range []string{o.mark, o.egress, o.dispatch, o.ingress.ID} {
		if part != "" && strings.Contains(text, part) {
			return true
		}
	}
	return false
}

type signedHook struct{ token, body string }

type tenantLab struct {
	*serviceLab
	receiver string

	hooksMu sync.Mutex
	hooks   map[string][]signedHook // by the mark in their URL
}

// withTenants starts two nodes, with the key of the tenant "legacy" or without FJ_LIVEKIT_KEYS.
func withTenants(t *testing.T, mode string, hasKeys bool, test func(*testing.T, *tenantLab)) {
	t.Helper()
	simlab.Simulate(t, func(t *testing.T) {
		l := &tenantLab{serviceLab: newServiceLab(t, 2, mode, nil), hooks: map[string][]signedHook{}}
		listener, err := l.Clients.Listen("tcp", l.Clients.Addr()+":0")
		if err != nil {
			t.Fatal(err)
		}
		server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(l.receive)}}
		server.Start()
		t.Cleanup(server.Close)

		l.receiver = server.URL + "/"
		for _, n := range l.Nodes {
			n.Env["FJ_LIVEKIT_WEBHOOK_URL"], n.Env["FJ_LOG_LEVEL"] = l.receiver+"legacy", "info"
			if !hasKeys {
				delete(n.Env, "FJ_LIVEKIT_KEYS")
				delete(n.Env, "FJ_LIVEKIT_WEBHOOK_URL")
			}
		}
		l.launch(l.Nodes...)
		test(t, l)
	})
}

func (l *tenantLab) receive(_ http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	l.hooksMu.Lock()
	defer l.hooksMu.Unlock()
	l.hooks[r.URL.Path[1:]] = append(l.hooks[r.URL.Path[1:]], signedHook{r.Header.Get("Authorization"), string(body)})
}

// webhooksOf returns the bodies that a tenant's URL has got, and checks that its key has signed each.
func (l *tenantLab) webhooksOf(o *tenant) (bodies string) {
	l.t.Helper()
	l.hooksMu.Lock()
	defer l.hooksMu.Unlock()
	for _, h := range l.hooks[o.mark] {
		if _, err := jwt.Parse(h.token, func(*jwt.Token) (any, error) { return []byte(o.key.Secret), nil }, jwt.WithIssuer(o.key.ID)); err != nil {
			l.t.Errorf("a webhook of %s: %v", o.mark, err)
		}
		bodies += h.body + "\n"
	}
	return bodies
}

func (l *tenantLab) manage(method, path, body string, into any) {
	l.t.Helper()
	status, text, err := l.Nodes[0].Do(method, path, body)
	if err != nil || status >= http.StatusMultipleChoices {
		l.t.Fatalf("%s %s: %d %s %v", method, path, status, text, err)
	}
	if into == nil {
		return
	}
	if err := json.Unmarshal([]byte(text), &struct{ Data any }{into}); err != nil {
		l.t.Fatal(text, err)
	}
}

func (l *tenantLab) newProject(mark string) *tenant {
	l.t.Helper()
	var created struct {
		ID  string
		Key tenantKey
	}
	l.manage(http.MethodPost, "/project", fmt.Sprintf(`{"name":%q,"livekitWebhookUrl":%q}`, mark, l.receiver+mark), &created)
	return &tenant{mark: mark, project: created.ID, key: created.Key}
}

func (l *tenantLab) addKey(o *tenant, readOnly bool) (key tenantKey) {
	l.t.Helper()
	l.manage(http.MethodPost, "/project/"+o.project+"/key", fmt.Sprintf(`{"readOnly":%t}`, readOnly), &key)
	return key
}

// backend has every grant, for a room with the destination "side".
func (k tenantKey) backend(n *spanlab.Node, room string) *testkit.Fjord {
	grants := `"roomCreate":true,"roomList":true,"roomAdmin":true,"roomRecord":true,"ingressAdmin":true,"destinationRoom":"side","room":%q`
	return n.As(k.sign(fmt.Sprintf(grants, room), `,"sip":{"admin":true,"call":true}`))
}

// call is expect for a method about the room "talk".
func (l *tenantLab) call(n *spanlab.Node, k tenantKey, method, body string, want int, parts ...string) string {
	l.t.Helper()
	return l.expect(k.backend(n, "talk"), liveKitRequest(method, body), want, parts...)
}

// furnish gives a tenant the room "talk", with one of everything. Only the marks differ between tenants.
func (l *tenantLab) furnish(o *tenant) {
	l.t.Helper()
	a, b := l.Nodes[0], l.Nodes[1]
	create := func(n *spanlab.Node, method, body string) string {
		l.t.Helper()
		return l.call(n, o.key, method, strings.ReplaceAll(body, "$mark", o.mark), http.StatusOK)
	}

	o.worker = registerWorkerWith(l.t, b, o.key.sign(`"agent":true`, ""), "")
	create(a, "RoomService/CreateRoom", `{"name":"talk","metadata":"$mark"}`)
	o.client = dialRTC(l.t, b, o.key.joinToken("talk", o.mark))
	if got := o.client.await("join").GetJoin(); got.Room.Name != "talk" || got.Room.Metadata != o.mark || len(got.OtherParticipants) > 0 {
		l.t.Errorf("the client of %s gets %v", o.mark, got)
	}
	l.publish(b, o.key.joinToken("talk", o.mark+"-camera"), http.StatusCreated)

	o.ingress = decodeResponse[ingressInfo](l.t, create(b, "Ingress/CreateIngress", `{"roomName":"talk","participantIdentity":"$mark-studio"}`))
	l.publishRTMP(a, o.ingress.Key)
	o.egress = decodeResponse[struct {
		ID string `json:"egress_id"`
	}](l.t, create(a, "Egress/StartRoomCompositeEgress", `{"roomName":"talk","audioOnly":true,"file":{"filepath":"{room_name}.ogg"}}`)).ID
	time.Sleep(2 * time.Second) // nodes exchange their workers every second
	o.dispatch = decodeResponse[struct{ ID string }](l.t, create(a, "AgentDispatchService/CreateDispatch", `{"room":"talk","agentName":"tutor","metadata":"$mark"}`)).ID

	job := o.worker.takes("talk")
	if job.Job.Metadata != o.mark || job.Job.Room.Metadata != o.mark {
		l.t.Errorf("the worker of %s gets %v", o.mark, job.Job)
	}
	if got := dialRTC(l.t, a, job.Token).await("join").GetJoin().Room; got.Metadata != o.mark {
		l.t.Errorf("the agent of %s joins %v", o.mark, got)
	}
}

// publish has the token in the URL, because Go's client drops the header in a redirect to another host.
func (l *tenantLab) publish(n *spanlab.Node, token string, want int) {
	l.t.Helper()
	l.sendWHIP(n, token, apiRequest{http.MethodPost, "/whip/v1?access_token=" + token, whipOffer}, want, "")
}

func (l *tenantLab) refusesSocket(n *spanlab.Node, path, token string, want int) {
	l.t.Helper()
	_, response, err := websocket.Dial(l.t.Context(), "ws://"+n.Address+path+"?protocol=16&access_token="+token, &websocket.DialOptions{HTTPClient: n.Client()})
	if response == nil || response.StatusCode != want {
		l.t.Errorf("%s: %v, want %d", path, err, want)
	}
}

// refusesClients checks every route of participants and workers.
func (l *tenantLab) refusesClients(k tenantKey, want int) {
	l.t.Helper()
	for _, n := range l.Nodes {
		token := k.joinToken("talk", "visitor")
		l.refusesSocket(n, "/rtc", token, want)
		l.refusesSocket(n, "/agent", k.sign(`"agent":true`, ""), want)
		l.expect(n.As(token), apiRequest{http.MethodGet, "/rtc/validate", ""}, want)
		l.publish(n, token, want)
	}
}

// audited checks that one line of the audit log has all parts.
func (l *tenantLab) audited(parts ...string) {
	l.t.Helper()
	for line := range strings.Lines(l.Nodes[0].Log() + l.Nodes[1].Log()) {
		if strings.Contains(line, "audit") && !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) }) {
			return
		}
	}
	l.t.Errorf("no audit line has %q", parts)
}

func (w agentWorker) isClosedFor(reason string) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), spanlab.Limit)
	defer cancel()
	var err error
	for err == nil {
		_, _, err = w.ws.Read(ctx)
	}
	if websocket.CloseStatus(err) != websocket.StatusPolicyViolation || !strings.Contains(err.Error(), reason) {
		w.t.Errorf("the worker gets %v, want %s", err, reason)
	}
}
