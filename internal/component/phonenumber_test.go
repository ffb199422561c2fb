package component_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/component"
)

func TestPhoneNumber(t *testing.T) {
	for text, want := range map[string]string{
		"+48 (123) 45-67":                       "+481234567",
		"+49 (0) 30 123456":                     "+4930123456",
		"+49(0)30/123456":                       "+4930123456",
		"0049 ( 0 ) 30 123456":                  "004930123456",
		"(+49) (0)30 123456":                    "+4930123456",
		"\u202a+1\u202f555\u20110100\u202c\r\n": "+15550100",
		"(0)30 123456":                          "030123456",
		"(030) 123456":                          "030123456",
		strings.Repeat("1", 64):                 strings.Repeat("1", 64),
		strings.Repeat("1", 65):                 "", "": "", " ": "", "+": "", "1+1": "", "1\r\nX: 1": "",
	} {
		if got, err := component.PhoneNumber(text); got != want || (want == "") != errors.Is(err, component.ErrPhoneNumber) {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
}

func FuzzPhoneNumber(f *testing.F) {
	f.Add("+49 (0) 30 123-456")
	f.Fuzz(func(t *testing.T, text string) {
		number, err := component.PhoneNumber(text)
		if err != nil {
			return
		}
		again, err := component.PhoneNumber(number)
		if again != number || len(number) > 65 || strings.ContainsFunc(strings.TrimPrefix(number, "+"), func(r rune) bool { return r < '0' || r > '9' }) {
			t.Errorf("%q, then %q, %v", number, again, err)
		}
	})
}
