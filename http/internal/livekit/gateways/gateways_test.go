package gateways

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
)

const (
	record  = `{"video":{"roomRecord":true}}`
	ingress = `{"video":{"ingressAdmin":true}}`
	sip     = `{"sip":{"admin":true}}`
)

// post returns the status and the body, without the spaces that protojson varies.
func post(t *testing.T, claims, method, format, body string) string {
	mux := twirp.New(func(*http.Request) (c auth.Claims, err error) {
		err = json.Unmarshal([]byte(claims), &c)
		return c, err
	}, slog.New(slog.DiscardHandler))
	Register(mux)
	request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/twirp/livekit."+method, strings.NewReader(body))
	request.Header.Set("Content-Type", "application/"+format)
	response := httptest.NewRecorder()
	mux.ServeHTTP(response, request)
	return fmt.Sprint(response.Code, " ", strings.ReplaceAll(response.Body.String(), " ", ""))
}

func TestListsAreEmptyAndNeedTheirGrants(t *testing.T) {
	for method, needed := range map[string]string{
		"SIP/ListSIPTrunk": sip, "SIP/ListSIPInboundTrunk": sip, "SIP/ListSIPOutboundTrunk": sip, "SIP/ListSIPDispatchRule": sip,
	} {
		if got := post(t, needed, method, "json", `{"room_name":"r","page":{"limit":5}}`); got != `200 {"items":[]}` {
			t.Errorf("%s in JSON: %s", method, got)
		}
		if got := post(t, needed, method, "protobuf", "\x0a\x01r"); got != "200 " {
			t.Errorf("%s in protobuf: %s", method, got)
		}
		for _, claims := range []string{record, ingress, sip, `{"video":{"roomAdmin":true,"roomList":true},"sip":{"call":true}}`} {
			if got := post(t, claims, method, "json", "{}"); claims != needed && !strings.HasPrefix(got, "401") {
				t.Errorf("%s with %s: %s", method, claims, got)
			}
		}
	}
}
