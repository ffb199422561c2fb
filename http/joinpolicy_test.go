package httpapi

import (
	"errors"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/testkit"
)

// joinTokenWith appends JSON members to the header and the claims of a valid token.
func joinTokenWith(header, claims string) string {
	return testkit.SignJWT(testkit.JoinKey, `{"alg":"HS256"`+header+`}`, `{"room":"r","sub":"ana","iat":1,"exp":9e9`+claims+`}`)
}

func TestJoinTokenWithUnreadPartsIsRefused(t *testing.T) {
	for text, want := range map[string]string{
		joinTokenWith(`,"crit":["x"],"x":1`, ""):               "'crit'",
		joinTokenWith("", `,"aud":"billing-api"`):              "FJ_JOIN_AUDIENCE",
		joinTokenWith("", `,"permission":{"subscribe":false}`): "did you mean 'permissions'?",
		joinTokenWith("", `,"publishAudio":false`):             "did you mean 'permissions.publishAudio'?",
		joinTokenWith("", `,"max_peers":2`):                    "did you mean 'create.maxPeers'?",
		joinTokenWith("", `,"Hidden":true`):                    "did you mean 'hidden'?",
		joinTokenWith("", `,"exempt":1`):                       "exempt",
		joinTokenWith("", `,"replace":"yes"`):                  "'replace' must be true or false",
	} {
		_, err := newAdmission().read(t.Context(), text)
		if !errors.Is(err, token.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func TestJoinAudience(t *testing.T) {
	a := newAdmission()
	a.Policy.Audience = "fjord"
	for claims, want := range map[string]error{
		`,"aud":"fjord"`:                nil,
		`,"aud":["billing",{},"fjord"]`: nil,
		`,"aud":"billing"`:              token.ErrInvalid,
		`,"aud":"billing","exp":2`:      token.ErrInvalid,
		`,"aud":{}`:                     token.ErrInvalid,
		``:                              token.ErrInvalid,
	} {
		_, err := a.read(t.Context(), joinTokenWith("", claims))
		if !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", claims, err, want)
		}
	}
}

func TestJoinPolicyAcceptsWhatLibrariesWrite(t *testing.T) {
	a := newAdmission()
	r, err := a.read(t.Context(), joinTokenWith(`,"kid":"1"`, `,"room":42,"iss":"app","jti":"1","nbf":1,"permissions":[],"email":null,"create":{"roomId":42,"roomType":null}`))
	if err != nil || r.room != "42" || r.create.RoomID != "42" {
		t.Errorf("%+v %v", r, err)
	}
}
