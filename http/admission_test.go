package httpapi

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit"
)

const oldJoinKey = "the key that is being replaced, for tests"

func newAdmission() *Admission {
	return &Admission{Keys: token.JoinKeys{[]byte(testkit.JoinKey), []byte(oldJoinKey)}}
}

func TestJoinTokenRefusals(t *testing.T) {
	type claims = map[string]any
	with := func(more claims) string { return testkit.JoinToken(testkit.JoinKey, "r", "ana", more) }
	now, valid := time.Now().Unix(), strings.Split(with(nil), ".")
	for text, want := range map[string]string{
		testkit.JoinToken("another key", "r", "ana", nil):                                 "the signature does not match",
		valid[0] + "." + strings.Split(with(claims{"sub": "x"}), ".")[1] + "." + valid[2]: "the signature does not match",
		"eyJhbGciOiJub25lIn0." + valid[1] + ".":                                           "must be HS256",
		testkit.SignJWT(testkit.JoinKey, `{"alg":"HS512"}`, `{}`):                         "must be HS256",
		testkit.SignJWT(testkit.JoinKey, `{"alg":"HS256"}`, `[]`):                         "not a JSON object",
		with(claims{"exp": now - 1}):                                                      "expired token",
		with(claims{"exp": nil}):                                                          "'exp' must be",
		with(claims{"exp": now * 1000}):                                                   "of seconds",
		with(claims{"iat": nil}):                                                          "'iat' must be",
		with(claims{"iat": now + 600}):                                                    "check the clock",
		with(claims{"nbf": now + 600}):                                                    "'nbf'",
		with(claims{"room": nil}):                                                         "'room' is required",
		with(claims{"room": "../r"}):                                                      "'room' must have",
		with(claims{"sub": nil}):                                                          "'sub' is required",
		with(claims{"sub": "a\nb"}):                                                       "'sub' must be",
		with(claims{"sub": strings.Repeat("a", 257)}):                                     "sub may have at most 256 bytes",
		with(claims{"attributes": "host"}):                                                "'attributes' must be an object",
		with(claims{"attributes": claims{"a": strings.Repeat("a", 4096)}}):                "attributes may have at most 4096 bytes",
		with(claims{"permissions": claims{"publishAudioo": false}}):                       "publishAudioo",
		with(claims{"create": "yes"}):                                                     "create: expected true or an object",
		with(claims{"create": claims{"max_peers": 2}}):                                    `create: unexpected field "max_peers"`,
		with(claims{"create": claims{"videoCodec": "av2"}}):                               "create: Expected videoCodec",
	} {
		if _, err := newAdmission().read(t.Context(), text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
	if _, err := new(Admission).read(t.Context(), with(nil)); err == nil || !strings.Contains(err.Error(), "FJ_JOIN_KEY") {
		t.Errorf("without a key: %v", err)
	}
}

// PHP writes an empty object as a list, and many backends have numbers as user IDs.
func TestJoinTokenAsBackendsWriteIt(t *testing.T) {
	r, err := newAdmission().read(t.Context(), testkit.JoinToken(oldJoinKey, "r", "", map[string]any{
		"sub": 42, "iss": "app", "create": []any{}, "attributes": map[string]any{"name": "<b>Zoë</b>", "id": uint64(1 << 60)},
	}))
	want := room.Identity{Subject: "42", Attributes: `{"id":1152921504606846976,"name":"<b>Zoë</b>"}`}
	if err != nil || r.peer.Identity != want || *r.create.PeerlessPurgeTimeout != emptyRoomSeconds || r.create.RoomID != "r" {
		t.Errorf("%+v %v", r, err)
	}
}

func TestRemovalOutlastsTheRoom(t *testing.T) {
	a, removed := newAdmission(), time.Now().Add(-time.Minute)
	a.Notify(room.PeerDeleted{ID: "r", Identity: room.Identity{Subject: "ana"}, Revoked: removed.UnixMilli()})
	for issued, want := range map[int64]error{removed.Unix(): room.ErrTokenRevoked, removed.Unix() + 1: nil} {
		if _, err := a.read(t.Context(), testkit.JoinToken(testkit.JoinKey, "r", "ana", map[string]any{"iat": issued})); !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
	}
}

func FuzzJoinToken(f *testing.F) {
	f.Add(`{"alg":"HS256"}`, `{"room":"r","sub":"a","iat":1,"exp":9e9,"attributes":{"a":[1]},"permissions":{"subscribe":false},"create":{"roomId":{}}}`)
	f.Fuzz(func(t *testing.T, header, payload string) {
		if _, err := newAdmission().read(t.Context(), testkit.SignJWT("forged", header, payload)); !errors.Is(err, token.ErrInvalid) {
			t.Errorf("a forged token: %v", err)
		}
		r, err := newAdmission().read(t.Context(), testkit.SignJWT(testkit.JoinKey, header, payload))
		if err == nil && (r.peer.Issued <= 0 || r.peer.Identity.Subject == "" || len(r.peer.Identity.Attributes) > room.MaxAttributes) {
			t.Errorf("%+v", r)
		}
	})
}
