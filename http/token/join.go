package token

import (
	"encoding/json"
	"errors"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/fjord-media/fjord/internal/base/reason"
)

// ClockSkew is how far the clock of a backend may be ahead of the server's.
const ClockSkew = time.Minute

// Join is the content of a join token: a JWT (RFC 7519) that the backend signs with HS256. The
// fields of type any are decoded JSON with json.Number, or nil, and are not validated.
type Join struct {
	Room            string
	Audience        string   // only for Sign
	Raw             *RawJoin // set by Verify if the signature is valid
	Subject         any
	Issued, Expires time.Time
	Attributes      any
	Permissions     any
	Create          any
	Hidden          any
	Replace         any
	Exempt          any
}

// ClaimError is an ErrInvalid whose cause is safe to show to the token's bearer.
type ClaimError string

func (e ClaimError) Error() string { return ErrInvalid.Error() + ": " + string(e) }

// Unwrap returns ErrInvalid.
func (ClaimError) Unwrap() error { return ErrInvalid }

// ErrNotYetValid refuses a token before the time of its claim nbf.
const ErrNotYetValid = ClaimError("it is not valid before 'nbf'")

// RawJoin is the whole decoded content of a join token.
type RawJoin struct{ Header, Claims map[string]any }

// IsJoin reports whether a token is a JWT by its form, and so no peer token or stream key.
func IsJoin(text string) bool {
	first, _, _ := strings.Cut(text, ".")
	if len(text) > maxToken || strings.Count(text, ".") != 2 {
		return false
	}
	header, err := unbase64(first)
	return err == nil && strings.HasPrefix(strings.TrimSpace(string(header)), "{")
}

// JoinKeys verify join tokens. The first signs them, and a second is being replaced.
type JoinKeys [][]byte

// Sign makes a token.
func (k JoinKeys) Sign(j Join) (string, error) {
	claims := jwt.MapClaims{"room": j.Room, "sub": j.Subject, "iat": j.Issued.Unix(), "exp": j.Expires.Unix()}
	for name, value := range map[string]any{"attributes": j.Attributes, "permissions": j.Permissions, "create": j.Create, "hidden": j.Hidden, "replace": j.Replace, "exempt": j.Exempt} {
		if value != nil {
			claims[name] = value
		}
	}
	if j.Audience != "" {
		claims["aud"] = j.Audience
	}
	return jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(k[0])
}

// Verify reads a token. ErrInvalid, which may be a ClaimError, and ErrExpired.
func (k JoinKeys) Verify(text string, now time.Time) (Join, error) {
	raw, err := k.authenticate(text)
	if err != nil {
		return Join{}, err
	}
	claims := raw.Claims
	j := Join{Subject: claims["sub"], Attributes: claims["attributes"], Permissions: claims["permissions"], Create: claims["create"], Hidden: claims["hidden"]}
	j.Replace = claims["replace"]
	j.Exempt = claims["exempt"]
	var hasIssued, hasExpiry bool
	j.Issued, hasIssued = numericDate(claims["iat"])
	j.Expires, hasExpiry = numericDate(claims["exp"])
	j.Room = roomID(claims["room"])
	j.Raw = raw
	notBefore, validStart := numericDate(claims["nbf"])
	switch {
	case !hasExpiry:
		return j, ClaimError("'exp' must be a number of seconds since 1970")
	case !hasIssued:
		return j, ClaimError("'iat' must be a number of seconds since 1970")
	case !now.Before(j.Expires):
		return j, ErrExpired
	case j.Issued.Sub(now) > ClockSkew:
		return j, ClaimError("'iat' is in the future; check the clock of the backend")
	case claims["nbf"] != nil && !validStart:
		return j, ClaimError("'nbf' must be a number of seconds since 1970")
	case notBefore.Sub(now) > ClockSkew:
		return j, ErrNotYetValid
	case j.Room == "":
		return j, ClaimError("'room' is required, as a string or an integer")
	case j.Subject == nil:
		return j, ClaimError("'sub' is required")
	}
	return j, nil
}

// authenticate checks the signature before the parser decodes anything.
func (k JoinKeys) authenticate(text string) (*RawJoin, error) {
	if len(k) == 0 {
		return nil, ClaimError("this server has no FJ_JOIN_KEY")
	}
	if !IsJoin(text) {
		return nil, ErrInvalid
	}
	end := strings.LastIndexByte(text, '.')
	signature, _ := unbase64(text[end+1:]) // what is left of an invalid one does not match
	for _, key := range k {
		if jwt.SigningMethodHS256.Verify(text[:end], signature, key) != nil {
			continue
		}
		claims := jwt.MapClaims{}
		parser := jwt.NewParser(jwt.WithValidMethods([]string{jwt.SigningMethodHS256.Name}), jwt.WithJSONNumber(), jwt.WithoutClaimsValidation(), jwt.WithPaddingAllowed())
		parsed, err := parser.ParseWithClaims(text, claims, func(*jwt.Token) (any, error) { return key, nil })
		if errors.Is(err, jwt.ErrTokenMalformed) {
			return nil, ClaimError("its header or claims are not a JSON object")
		} else if err != nil {
			return nil, errAlgorithm
		}
		return &RawJoin{Header: parsed.Header, Claims: claims}, nil
	}
	if header, _ := unbase64(text[:strings.IndexByte(text, '.')]); !strings.Contains(string(header), `"HS256"`) {
		return nil, errAlgorithm
	}
	return nil, reason.Errorf(ErrInvalid, "the signature does not match FJ_JOIN_KEY")
}

const errAlgorithm = ClaimError("the algorithm must be HS256")

// roomID also takes an integer, such as a database key. It is empty for other types.
func roomID(claim any) string {
	number, isNumber := claim.(json.Number)
	if isNumber && !strings.ContainsAny(string(number), ".eE") {
		return string(number)
	}
	id, _ := claim.(string)
	return id
}

// numericDate keeps fractions of a second. It refuses milliseconds, which would never expire.
func numericDate(claim any) (time.Time, bool) {
	const year5000 = 95_617_584_000
	number, _ := claim.(json.Number)
	seconds, err := number.Float64()
	if err != nil || seconds < 1 || seconds > year5000 {
		return time.Time{}, false
	}
	return time.UnixMilli(int64(seconds * 1000)), true
}
