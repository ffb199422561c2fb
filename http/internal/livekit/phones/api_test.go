package phones

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/services/telephony"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

type alone struct{ nodes.Cluster }

func (alone) Expected() []nodes.Member                             { return nil }
func (alone) Silent() []string                                     { return nil }
func (alone) AskAll(context.Context, string, []byte) []nodes.Reply { return nil }

func TestMethods(t *testing.T) {
	const admin, caller = `{"sip":{"admin":true}}`, `{"sip":{"call":true},"video":{"roomAdmin":true,"room":"r"}}`
	on, err := telephony.Open(telephony.Options{Rooms: Rooms(nil), Records: sharedrecord.Options{Nodes: alone{}}})
	if err != nil {
		t.Fatal(err)
	}
	id := "" // of the latest record
	for _, c := range []struct {
		service                    *telephony.Service
		claims, method, body, want string
	}{
		{nil, admin, "ListSIPDispatchRule", `{"page":{"limit":5}}`, `200{"items":\[\]}`},
		{nil, admin, "CreateSIPInboundTrunk", `{}`, `412.*FJ_COMPONENTS_USED`},
		{on, caller, "ListSIPInboundTrunk", `{}`, `401`},
		{on, caller, "DeleteSIPTrunk", `{}`, `401`},
		{on, admin, "CreateSIPParticipant", `{}`, `401`},
		{on, caller, "TransferSIPParticipant", `{"room_name":"other"}`, `401`},
		{on, caller, "TransferSIPParticipant", `{"room_name":"r","participant_identity":"a","transfer_to":"tel:1"}`, `404`},
		{on, caller, "CreateSIPParticipant", `{"sip_trunk_id":"ST_a","sip_call_to":"1","room_name":"r"}`, `404`},
		{on, admin, "CreateSIPInboundTrunk", `{}`, `400`},
		{on, admin, "CreateSIPInboundTrunk", `{"trunk":{"numbers":["9"],"media":{"encryption":2}}}`, `200.*_REQUIRE`},
		{on, admin, "UpdateSIPInboundTrunk", `{"sip_trunk_id":"$ID","update":{"name":"n"}}`, `200.*_REQUIRE`},
		{on, admin, "UpdateSIPInboundTrunk", `{"sip_trunk_id":"$ID","update":{"media_encryption":0}}`, `200.*_DISABLE`},
		{on, admin, "DeleteSIPTrunk", `{"sip_trunk_id":"$ID"}`, `200`},
		{on, admin, "CreateSIPOutboundTrunk", `{"trunk":{"address":"a.example","numbers":["1"],"transport":1,"media_encryption":2}}`, `400.*tls`},
		{on, admin, "CreateSIPDispatchRule", `{"dispatch_rule":{"rule":{"dispatch_rule_individual":{}},"media_encryption":2}}`, `501.*media_encryption`},
		{on, admin, "CreateSIPOutboundTrunk", `{"trunk":{"address":"a.example","numbers":["1"],"transport":9}}`, `501`},
		{on, admin, "CreateSIPOutboundTrunk", `{"trunk":{"address":"a.example","numbers":["1"],"transport":3}}`, `200.*SIP_TRANSPORT_TLS`},
		{on, admin, "UpdateSIPInboundTrunk", `{"sip_trunk_id":"$ID","replace":{"numbers":["2"]}}`, `404`},
		{on, admin, "CreateSIPInboundTrunk", `{"trunk":{"numbers":["1"]}}`, `200`},
		{on, admin, "UpdateSIPInboundTrunk", `{"sip_trunk_id":"$ID","replace":{"numbers":["2"]}}`, `200`},
		{on, admin, "ListSIPInboundTrunk", `{"numbers":["1"]}`, `200{"items":\[\]}`},
		{on, admin, "ListSIPInboundTrunk", `{"numbers":["2"]}`, `200.*$ID`},
		{on, admin, "DeleteSIPTrunk", `{"sip_trunk_id":"$ID"}`, `200`},
		{on, admin, "DeleteSIPTrunk", `{"sip_trunk_id":"$ID"}`, `404`},
		{on, admin, "CreateSIPDispatchRule", `{"rule":{"dispatch_rule_callee":{}}}`, `501`},
		{on, admin, "CreateSIPDispatchRule", `{"rule":{"dispatch_rule_direct":{"room_name":"a","pin":"1"}},"name":"n","room_config":{"empty_timeout":7}}`, `200`},
		{on, admin, "CreateSIPDispatchRule", `{"dispatch_rule":{"rule":{"dispatch_rule_individual":{"pin":"1"}}}}`, `400.*$ID`},
		{on, admin, "ListSIPDispatchRule", `{}`, `200.*"name":"n".*"empty_timeout":7`},
		{on, admin, "DeleteSIPDispatchRule", `{"sip_dispatch_rule_id":"$ID"}`, `200.*"pin":"1"`},
		{on, admin, "CreateSIPDispatchRule", `{"dispatch_rule":{"rule":{"dispatch_rule_individual":{"pin":"1"}}}}`, `200`},
		{on, admin, "CreateSIPDispatchRule", `{"rule":{"dispatch_rule_individual":{"pin":"2"}},"room_config":{"agents":[{"deployment":"eu"}]}}`, `200`},
		{on, admin, "ListSIPDispatchRule", `{}`, `200.*"deployment":"eu"`},
		{on, admin, "CreateSIPDispatchRule", `{"rule":{"dispatch_rule_direct":{"room_name":"a","pin":"3"}},"attributes":{"a":"1","b":"2"}}`, `200`},
		{on, admin, "CreateSIPDispatchRule", `{"dispatch_rule":{"rule":{"dispatch_rule_individual":{}},"agentSplit":{"targets":[{"weight":1}]}}}`, `501.*dispatch_rule.agent_split`},
		{on, admin, "CreateSIPDispatchRule", `{"dispatch_rule":{"rule":{"dispatch_rule_individual":{}},"media_encryption":1}}`, `501.*media_encryption`},
		{on, admin, "UpdateSIPDispatchRule", `{"sip_dispatch_rule_id":"$ID","update":{"name":"n","attributes":{"a":"","c":"3"}}}`, `200.*$ID.*"pin":"3".*"name":"n".*"attributes":{"b":"2","c":"3"}`},
		{on, admin, "UpdateSIPDispatchRule", `{"sip_dispatch_rule_id":"$ID","replace":{"rule":{"dispatch_rule_direct":{"room_name":"b","pin":"3"}}}}`, `200.*$ID.*"room_name":"b".*"name":""`},
		{on, admin, "UpdateSIPDispatchRule", `{"sip_dispatch_rule_id":"$ID","update":{"rule":{"dispatch_rule_direct":{"room_name":"b","pin":"1"}}}}`, `400.*thesametrunk`},
		{on, admin, "UpdateSIPDispatchRule", `{"sip_dispatch_rule_id":"SDR_a","update":{}}`, `404`},
		{on, admin, "UpdateSIPDispatchRule", `{"sip_dispatch_rule_id":"$ID"}`, `400`},
		{on, admin, "ListSIPDispatchRule", `{"page":{"limit":1}}`, `200{"items":\[{"sip_dispatch_rule_id":"SDR_\w+"[^R]*(R[^_][^R]*)*$`},
		{on, admin, "ListSIPDispatchRule", `{"page":{"after_id":"$ID"},"dispatch_rule_ids":["$ID"]}`, `200{"items":\[\]}`},
		{on, admin, "CreateSIPInboundTrunk", `{"trunk":{"numbers":["3","4"],"headers_to_attributes":{"X-A":"a"},"include_headers":1,"krisp_enabled":true}}`, `200`},
		{on, admin, "UpdateSIPInboundTrunk", `{"sip_trunk_id":"$ID","update":{"numbers":{"add":["5"],"remove":["3"]},"name":"n"}}`, `200`},
		{on, admin, "GetSIPInboundTrunk", `{"sip_trunk_id":"$ID"}`, `200.*"name":"n".*\["4","5"\].*"X-A":"a".*SIP_X_HEADERS`},
		{on, admin, "ListSIPInboundTrunk", `{"page":{"after_id":"$ID"}}`, `200{"items":\[\]}`},
		{on, admin, "GetSIPOutboundTrunk", `{"sip_trunk_id":"$ID"}`, `404`},
		{on, caller, "GetSIPInboundTrunk", `{"sip_trunk_id":"$ID"}`, `401`},
		{on, admin, "CreateSIPOutboundTrunk", `{"trunk":{"address":"a.example","numbers":["1"],"auth_password":"old"}}`, `200`},
		{on, admin, "UpdateSIPOutboundTrunk", `{"sip_trunk_id":"$ID","update":{"auth_password":"new","transport":2}}`, `200`},
		{on, admin, "GetSIPOutboundTrunk", `{"sip_trunk_id":"$ID"}`, `200.*"a.example".*_TCP.*"new"`},
		{on, admin, "UpdateSIPOutboundTrunk", `{"sip_trunk_id":"$ID","replace":{"address":"b.example","numbers":["2"]}}`, `200.*$ID.*"b.example".*_AUTO`},
	} {
		mux := twirp.New(func(*http.Request) (claims auth.Claims, err error) {
			err = json.Unmarshal([]byte(c.claims), &claims)
			return claims, err
		}, slog.Default())
		API{Service: c.service}.Register(mux)
		request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/twirp/livekit.SIP/"+c.method, strings.NewReader(strings.ReplaceAll(c.body, "$ID", id)))
		request.Header.Set("Content-Type", "application/json")
		response := httptest.NewRecorder()
		mux.ServeHTTP(response, request)
		got := strings.ReplaceAll(fmt.Sprint(response.Code, response.Body), " ", "")
		if !regexp.MustCompile("^" + strings.ReplaceAll(c.want, "$ID", id)).MatchString(got) {
			t.Errorf("%s %s: %s", c.method, c.body, got)
		}
		if found := regexp.MustCompile(`(ST|SDR)_\w+`).FindString(got); found != "" {
			id = found
		}
	}
}
