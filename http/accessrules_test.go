package httpapi_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/services/projects"
	"github.com/fjord-media/fjord/internal/services/usage"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

// everyRoute has the options with which the API serves all its routes.
func everyRoute(t *testing.T, s *surface) httpapi.Options {
	t.Helper()
	return httpapi.Options{
		Rooms: s.rooms, Tokens: s.tokens, Token: "token", Host: "test:1234", Cluster: lonely{}, Nodes: nodes{s}, LogLevel: level{},
		Overview: pictured{}, RoomPages: pictured{}, Measurements: pictured{}, RetryWebhooks: pictured{}.retryWebhooks, GiveUpWebhooks: pictured{}.giveUpWebhooks,
		CallReports: testCallReports(), Events: testEvents(t), Telephony: testTelephony(t), Resources: t.TempDir(), Projects: testProjects(t), Usage: testUsage(t),
	}
}

func testUsage(t *testing.T) *usage.Meter {
	t.Helper()
	m, err := usage.Open(sharedrecord.Options{Nodes: noOtherNodes{}}, func() []room.Presence { return nil })
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func testProjects(t *testing.T) *projects.Registry {
	t.Helper()
	r, err := projects.Open(sharedrecord.Options{Nodes: noOtherNodes{}}, func() bool { return true })
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func sendAs(api http.Handler, bearer, method, path, body string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	r.Header.Set("Content-Type", jsonContent)
	if bearer != "" {
		r.Header.Set("Authorization", "Bearer "+bearer)
	}
	w := httptest.NewRecorder()
	api.ServeHTTP(w, r)
	return w
}

// A route needs the API token, unless one of these patterns gives it another rule.
var (
	publicRoutes = regexp.MustCompile(`^GET /(livez|readyz|openapi\.json|client\.js|call/logo/\{name\}|(docs|dashboard|call)(/[\w-]+\.(js|css))?|)$`)
	signedRoutes = regexp.MustCompile(`^GET /((hls|recording)/\{\w+\}|.*/signed/\{signature\})/\{filename\}$`)
	guestRoutes  = regexp.MustCompile(`^POST /call/(join|info|stop_waiting|leave)$`)
	hostRoutes   = regexp.MustCompile(`^POST /call/`)
)

func TestEveryRouteHasAnAccessRule(t *testing.T) {
	s := startSurface(t, nil)
	options := everyRoute(t, s)
	options.RequireSignedURLs = true
	api, id := httpapi.New(options), newRoom(t, s, room.Config{RoomID: "r"})
	guest, host := invitationTo(t, api, id, ""), invitationTo(t, api, id, `{"host":true}`)
	peerToken := s.tokens.Sign(token.Claims{Room: "r", Peer: "r"}, time.Now())
	for _, route := range httpapi.RoutesForTest(options) {
		method, path, _ := strings.Cut(regexp.MustCompile(`\{\w+\}`).ReplaceAllString(route, "r"), " ")
		refuses := func(who, bearer, invitation string, status int) {
			if w := sendAs(api, bearer, method, path, invitationBody(invitation)); w.Code != status {
				t.Errorf("%s responds to %s with %d, want %d", route, who, w.Code, status)
			}
		}
		switch {
		case publicRoutes.MatchString(route):
		case signedRoutes.MatchString(route):
			status := http.StatusUnauthorized
			if strings.Contains(route, "{signature}") {
				status = http.StatusForbidden
			}
			refuses("a request without a valid signature", "", host, status)
		case guestRoutes.MatchString(route):
			refuses("a damaged invitation", "", host[1:], http.StatusBadRequest)
		case hostRoutes.MatchString(route):
			refuses("a guest", "", guest, http.StatusForbidden)
		default:
			if !httpapi.HasRuleForKeys(route) {
				t.Errorf("%s has no rule for projects and read-only keys; add it to routeRules", route)
			}
			for _, bearer := range []string{"", peerToken, host} {
				refuses("a request without the API token", bearer, host, http.StatusUnauthorized)
			}
		}
	}
}

func TestEveryTwirpMethodNeedsAGrant(t *testing.T) {
	const secret = "a secret of more than thirty-two bytes"
	s := startSurface(t, nil)
	newRoom(t, s, room.Config{RoomID: "r"})
	options := everyRoute(t, s)
	options.Admission = &httpapi.Admission{Rooms: func() room.Service { return s.rooms }}
	// The services are not started, because no request may reach them.
	options.LiveKit = &httpapi.LiveKit{
		Keys:   httpapi.LiveKitKeys{Configured: []httpapi.LiveKitKey{{Name: "key", Secret: secret}}},
		Egress: &httpapi.LiveKitEgress{}, Ingress: &httpapi.LiveKitIngress{}, Agents: &httpapi.LiveKitAgents{},
	}
	api, encode := httpapi.New(options), base64.RawURLEncoding.EncodeToString
	signed := encode([]byte(`{"alg":"HS256"}`)) + "." + encode(fmt.Appendf(nil,
		`{"iss":"key","sub":"ana","exp":%d,"video":{"room":"r","roomJoin":true,"canPublish":true,"canPublishData":true,"canUpdateOwnMetadata":true}}`, time.Now().Add(time.Hour).Unix()))
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(signed))
	services := map[string]bool{}
	for _, method := range httpapi.LiveKitMethods() {
		service, _, _ := strings.Cut(method, "/")
		services[service] = true

		bearer := signed + "." + encode(mac.Sum(nil))
		w := sendAs(api, bearer, http.MethodPost, "/twirp/"+method, `{"room":"r"}`)
		for _, body := range []string{`{"room_name":"r"}`, `{}`} {
			if w.Code == http.StatusNotImplemented { // the request has no such field
				w = sendAs(api, bearer, http.MethodPost, "/twirp/"+method, body)
			}
		}
		if w.Code != http.StatusUnauthorized || !strings.Contains(w.Body.String(), "the grant") {
			t.Errorf("%s responds to a participant with %d %s", method, w.Code, w.Body)
		}
	}
	if len(services) < 5 {
		t.Errorf("only these services were tested: %v", services)
	}
}
