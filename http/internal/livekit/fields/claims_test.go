package fields_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/fields"
)

func TestClaimsAreReadAsClassified(t *testing.T) {
	fields.ExpectClaims(t, "ClaimGrants", reflect.TypeFor[auth.Claims]())
	fields.ExpectClaims(t, "VideoGrant", reflect.TypeFor[auth.Grant]())
	fields.ExpectClaims(t, "SIPGrant", reflect.TypeFor[auth.SIPGrant]())
}

func TestRoomConfigurationOfAToken(t *testing.T) {
	for claims, want := range map[string]string{
		`"roomConfig":null`: "<nil>",
		`"roomPreset":"a"`:  "roomPreset",
		`"roomConfig":{"name":"a","minPlayoutDelay":0,"tags":{},"agents":[{"threadId":"","later":"LATER_OFF"}]}`: "<nil>",
		`"roomConfig":{"agents":[{"threadId":"AT_a"}]}`:                                                          "agents.thread_id",
		`"roomConfig":{"later":true}`:                                                                            "<nil>",
		`"roomConfig":{"maxParticipant":2}`:                                                                      "max_participants",
		`"roomConfig":{"agents":[{"threadId":"AT_1"}]}`:                                                          "agents.thread_id",
		`"roomConfig":{"minPlayoutDelay":9}`:                                                                     "<nil>",
		`"roomPreset":"a","fjord":{"peer":"p"}`:                                                                  "<nil>",
		`"roomConfig":{"agents":1},"fjord":{"peer":"p"}`:                                                         "roomConfig",
	} {
		var c auth.Claims
		if err := json.Unmarshal([]byte("{"+claims+"}"), &c); err != nil {
			t.Fatal(err)
		}

		if _, _, err := c.RoomConfiguration(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", claims, err, want)
		}
	}
}
