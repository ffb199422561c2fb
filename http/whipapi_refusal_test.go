package httpapi

import (
	"fmt"
	"testing"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/base/reason"
)

func TestWHIPRefusalNamesTheReasonOfAnInvalidToken(t *testing.T) {
	for want, cause := range map[string]error{
		"Invalid token":                         token.ErrInvalid,
		"Invalid token: it is for another room": token.ClaimError("it is for another room"),
		"Invalid token: it has another key":     reason.Errorf(token.ErrInvalid, "it has another key"),
	} {
		if status, text := joinRefusal("r", fmt.Errorf("join: %w", cause)); status != 401 || text != want {
			t.Errorf("%v: %d %q", cause, status, text)
		}
	}
}
