package auth

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

var keys = Keys{Configured: []Key{{Name: "a", Secret: "first"}, {Name: "b", Secret: "second"}}}

func TestVerify(t *testing.T) {
	now := time.Now().Unix()
	for claims, valid := range map[string]bool{
		`"nbf":0`: true, fmt.Sprint(`"nbf":`, now+30): true, fmt.Sprint(`"exp":`, now-1): true, `"sip":{},"metadata":null`: true,
		`"exp":4e12`: true, `"exp":"4000000000"`: true, `"aud":"another-service"`: true, `"exp":"tomorrow"`: false, // as livekit-server
		fmt.Sprint(`"exp":`, (now-61)*1e3): false, fmt.Sprint(`"exp":`, (now-61)*1e6): false, fmt.Sprint(`"exp":`, (now-62)*1e9): false,
		fmt.Sprint(`"exp":`, now*1e6): true, fmt.Sprint(`"exp":`, now*1e9): true, `"exp":9007199254740991`: true, `"exp":99999999999`: true,
		`"nbf":3e9`: false, `"iat":3e9`: false, fmt.Sprint(`"exp":`, now-61): false, `"exp":null`: false, `"iss":"a"`: false, `"video":{"canPublish":"no"}`: false,
	} {
		if _, err := keys.Verify(context.Background(), testkit.SignJWT("second", `{"alg":"HS256"}`, `{"iss":"b","exp":4e9,`+claims+`}`)); (err == nil) != valid {
			t.Errorf("%s: %v", claims, err)
		}
	}
}

func FuzzVerify(f *testing.F) {
	f.Add(testkit.SignJWT("third", `{"alg":"HS256"}`, `{"iss":"a","exp":4e9}`))
	f.Add(testkit.SignJWT("first", `{"alg":"none"}`, `{"iss":"a","exp":4e9}`))
	f.Add("..")
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := keys.Verify(context.Background(), text); err == nil {
			t.Error("accepted")
		}
	})
}
