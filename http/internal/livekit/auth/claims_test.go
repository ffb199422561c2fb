package auth

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// A refresh token has the JoinGrant of a participant's permission.
func TestRefreshTokenKeepsEachPermission(t *testing.T) {
	const defaults = "can_publish: true can_subscribe: true can_publish_data: true "
	for claim, permission := range map[string]string{
		`{}`:                   defaults,
		`{"canPublish":false}`: "can_subscribe: true",
		`{"canPublish":false,"canPublishData":true}`: "can_subscribe: true can_publish_data: true",
		`{"canSubscribe":false}`:                     "can_publish: true can_publish_data: true",
		`{"canPublishData":false}`:                   "can_publish: true can_subscribe: true",
		`{"canPublishSources":["screen_share"]}`:     defaults + "can_publish_sources: SCREEN_SHARE",
		`{"canPublishSources":["misspelled"]}`:       defaults + "can_publish_sources: UNKNOWN",
		`{"canUpdateOwnMetadata":true}`:              defaults + "can_update_metadata: true",
		`{"canSubscribeMetrics":true}`:               defaults + "can_subscribe_metrics: true",
		`{"canManageAgentSession":true}`:             defaults + "can_manage_agent_session: true",
		`{"hidden":true}`:                            defaults + "hidden: true",
		`{"recorder":true}`:                          defaults + "recorder: true",
		`{"agent":true}`:                             defaults + "agent: true",
	} {
		var grant Grant
		var want lkpb.ParticipantPermission
		if json.Unmarshal([]byte(claim), &grant) != nil || prototext.Unmarshal([]byte(permission), &want) != nil {
			t.Fatalf("cannot read %s or %s", claim, permission)
		}
		text, _ := keys.Sign(Claims{Caller: project.Caller{Key: "a"}, Video: JoinGrant("r", &want)}, time.Minute)
		c, err := keys.Verify(context.Background(), text)
		refreshed := c.Video
		if err != nil || !proto.Equal(grant.Permission(), &want) || !proto.Equal(refreshed.Permission(), &want) {
			t.Errorf("%s: first %v, then %v (%v)", claim, grant.Permission(), refreshed.Permission(), err)
		}
		if !refreshed.RoomJoin || refreshed.Room != "r" || refreshed.RoomAdmin || refreshed.RoomCreate || refreshed.RoomList {
			t.Errorf("%s: %+v", claim, refreshed)
		}
	}
}

// The removal of a key must also end the refresh tokens of its participants.
func TestSignedTokenHasItsKeyAndLife(t *testing.T) {
	var claims Claims
	claims.Caller.Key = "b"
	text, _ := keys.Sign(claims, time.Minute)
	if c, err := (Keys{Configured: keys.Configured[1:]}).Verify(t.Context(), text); err != nil || c.ExpiresAt.Sub(c.IssuedAt.Time) != time.Minute {
		t.Errorf("%+v, %v", c, err)
	}
	if _, err := (Keys{Configured: keys.Configured[:1]}).Verify(t.Context(), text); err == nil {
		t.Error("the token outlasts its key")
	}
}

func TestWhereARequestHasItsToken(t *testing.T) {
	valid, _ := keys.Sign(Claims{Caller: project.Caller{Key: "a"}}, time.Minute)
	large, _ := keys.Sign(Claims{Caller: project.Caller{Key: "a"}, Metadata: strings.Repeat("x", maxToken)}, time.Minute)
	for _, c := range []struct {
		header, query string
		accepted      bool
	}{
		{"Bearer " + valid, "", true}, {"bearer " + valid, "", true}, {"", valid, true}, {"Basic eDp5", valid, true},
		{"", "", false}, {"Basic " + valid, "", false}, {"Bearer wrong", valid, false}, {"Bearer " + large, "", false},
	} {
		r := httptest.NewRequest(http.MethodGet, "/?access_token="+c.query, nil)
		r.Header.Set("Authorization", c.header)
		if _, err := keys.FromRequest(r); (err == nil) != c.accepted {
			t.Errorf("header %.20q, query %.20q: %v", c.header, c.query, err)
		}
	}
}
