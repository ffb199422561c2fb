package reason

import (
	"errors"
	"fmt"
	"io/fs"
	"testing"
)

func TestReasonSurvivesWrapping(t *testing.T) {
	known, other := errors.New("too large"), errors.New("not stored")
	err := Errorf(known, "at most %d: %w", 3, fs.ErrInvalid)
	if err.Error() != "too large: at most 3: invalid argument" || !errors.Is(err, known) || !errors.Is(err, fs.ErrInvalid) {
		t.Fatalf("the error is %v", err)
	}

	const whole = "Large: at most 3: invalid argument"
	for name, c := range map[string]struct {
		err  error
		want string
	}{
		"itself":                {err, whole},
		"wrapped":               {fmt.Errorf("room too large: %w", err), whole},
		"joined":                {errors.Join(other, err), whole},
		"in another's reason":   {Errorf(other, "%w", err), whole},
		"without a reason":      {fmt.Errorf("room too large: %w", known), "Large"},
		"only another's reason": {Errorf(other, "disk full"), "Large"},
		"nil":                   {nil, "Large"},
	} {
		if got := After("Large", c.err, known); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
