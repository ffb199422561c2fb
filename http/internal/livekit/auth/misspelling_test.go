package auth

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

func TestMisspeltRestrictions(t *testing.T) {
	const none = "<nil>"
	for claims, want := range map[string]string{
		`"video":{"canPublsh":false}`:                          `"video.canPublsh" (did you mean canPublish?)`,
		`"Video":{"can_publish":false}`:                        "mean canPublish?",
		`"video":{"canPublish":null,"canPubilsh":"false"}`:     "mean canPublish?",
		`"video":{"canSubcribe":false}`:                        "mean canSubscribe?",
		`"video":{"canPublish":true,"can_publish_data":false}`: "mean canPublishData?",
		`"video":{"canPublishSource":["microphone"]}`:          "mean canPublishSources?",
		`"video":{"hiden":true}`:                               "mean hidden?",
		`"room_config":{"maxParticipants":2}`:                  "mean roomConfig?",
		`"video":{"roomJoin":true},"canPublish":false`:         "mean video.canPublish?",
		`"video":{"canPublish":false},"canPublish":false`:      none,
		`"canSubscribe":true,"hidden":true`:                    none,

		`"video":{"CanPublish":false}`:                                                                                       none,
		`"video":{"canPublish":false,"can_publish":false}`:                                                                   none,
		`"video":{"canPublsh":true,"hiden":false,"canPublishSource":[],"canSubcribe":null}`:                                  none,
		`"video":{"canUpdateMetadata":true,"later":false,"canPublishCaptions":false},"kid":"a","names":[1],"room_config":{}`: none,

		// All other claims of LiveKit's protocol 1.57.
		`"video":{"roomCreate":false,"roomList":false,"roomRecord":false,"roomAdmin":false,"roomJoin":true,"room":"r","ingressAdmin":false,` +
			`"canUpdateOwnMetadata":false,"recorder":true,"agent":true,"canSubscribeMetrics":false,"canManageAgentSession":false,` +
			`"canReceiveSensitiveData":["a"],"destinationRoom":"d"},"identity":"i","name":"n","kind":"agent","kindDetails":["a"],` +
			`"sip":{"call":true},"messaging":{"send":true},"agent":{"admin":true},"inference":{"perform":true},"observability":{"write":true},` +
			`"agentEndpoint":{"call":true},"agentThread":{"all":true},"agentDatabase":{"read":true},"agentStream":{"read":true},` +
			`"sha256":"a","metadata":"m","attributes":{"canPublsh":"false"}`: none,
		`"video":{"canPublishData":false}`:         none,
		`"video":{"canPublish":false}`:             none,
		`"video":{"canPublishSources":["camera"]}`: none,
		`"roomPreset":"a"`:                         "does not implement roomPreset",
	} {
		c, err := keys.Verify(context.Background(), testkit.SignJWT("second", `{"alg":"HS256"}`, `{"iss":"b","exp":4e9,`+claims+`}`))
		if err != nil {
			t.Fatal(err)
		}

		_, _, err = c.RoomConfiguration()
		if got := fmt.Sprint(cmp.Or(c.CheckSpelling(), err)); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", claims, got, want)
		}
	}
}

func TestDateInMillisecondsNamesTheUnit(t *testing.T) {
	for _, claim := range []string{"iat", "nbf"} {
		_, err := keys.Verify(t.Context(), testkit.SignJWT("second", `{"alg":"HS256"}`, `{"iss":"b","exp":4e9,"`+claim+`":1.7e12}`))
		if !strings.Contains(fmt.Sprint(err), "are in seconds") {
			t.Errorf("%s: %v", claim, err)
		}
	}
}
