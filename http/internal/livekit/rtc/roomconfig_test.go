package rtc

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
)

func TestConfigurationFailsOnlyTheJoinThatCreatesTheRoom(t *testing.T) {
	l := start(t, true)
	faulty := map[string]string{
		`,"roomPreset":"a"`: "roomPreset", `,"roomConfig":{"maxParticipant":2}`: "max_participants",
		`,"roomConfig":{"agents":1}`: "roomConfig", `,"roomConfig":{"egress":{}}`: "egress",
	}
	for claims, cause := range faulty {
		l.refuses(tokenOf("ana", "", claims), http.StatusBadRequest, cause)
	}
	if l.Has("r") {
		t.Fatal("a refused join has created the room")
	}

	unknown := tokenOf("ana", "", `,"roomConfig":{"agents":[{"name":"a","agentName":"a"}]}`)
	_, response, _ := websocket.Dial(l.ctx, l.url+"/rtc/validate?access_token="+unknown, nil)
	if warning := response.Header.Get("Warning"); !strings.Contains(warning, "agents.name") {
		t.Errorf("the warning is %q", warning)
	}
	l.enter(unknown)

	for claims := range faulty {
		token := tokenOf(fmt.Sprint("guest", len(l.peers())), "", claims)
		l.responds("/rtc/validate?access_token="+token, http.StatusOK, "success")
		l.enter(token)
	}
}

func TestSecretInATokenFailsEveryJoin(t *testing.T) {
	l := start(t, true)
	l.enter(tokenOf("first", "", ""))
	for egress, path := range map[string]string{
		`{"room":{"fileOutputs":[{"s3":{"accessKey":"a","secret":"hunter2"}}]}}`:                             "egress.room.fileOutputs.s3.secret",
		`{"tracks":{"s3":{"session_token":"hunter2"}}}`:                                                      "session_token",
		`{"participant":{"segmentOutputs":[{"gcp":{"credentials":"hunter2"}}]}}`:                             "gcp.credentials",
		`{"tracks":{"azure":{"accountKey":"hunter2"}},"room":1}`:                                             "accountKey",
		`{"room":{"streamOutputs":[{"urls":["rtmp://a.example/live/hunter2"]}]}}`:                            "urls",
		`{"roomEgress":{"outputs":[{"stream":{"destinations":[{"url":"rtmp://a.example/live/hunter2"}]}}]}}`: "destinations",
	} {
		token := tokenOf("ana", "", `,"roomConfig":{"egress":`+egress+`}`)
		l.refuses(token, http.StatusBadRequest, path+`" is a secret`)
		if _, err := joinOf(token); strings.Contains(fmt.Sprint(err), "hunter2") {
			t.Errorf("the refusal has the secret: %v", err)
		}
	}

	l.enter(tokenOf("ben", "", `,"roomConfig":{"egress":{"tracks":{"s3":{"bucket":"a","secret":"","metadata":{"secret":"no"}}}}}`))
	l.enter(tokenOf("cy", "", `,"fjord":{"peer":"p"},"roomConfig":{"egress":{"tracks":{"s3":{"secret":"hunter2"}}}}`))
}

func TestExpiryInMilliseconds(t *testing.T) {
	l, now := start(t, true), time.Now()
	l.refuses(tokenOf("ana", "", fmt.Sprint(`,"exp":`, now.Add(-24*time.Hour).UnixMilli())), http.StatusUnauthorized, "expired")

	refreshed, err := testKeys.Verify(context.Background(), l.enter(tokenOf("ana", "", fmt.Sprint(`,"exp":`, now.Add(time.Hour).UnixMilli()))).token)
	if err != nil || refreshed.ExpiresAt.Sub(now.Add(time.Hour)).Abs() > time.Minute {
		t.Errorf("the refresh token expires at %v: %v", refreshed.ExpiresAt, err)
	}
}
