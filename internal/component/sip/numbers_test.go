package sip

import (
	"testing"

	"github.com/emiago/sipgo/sip"
)

func TestNumbersOfCallers(t *testing.T) {
	for user, want := range map[string]string{
		"+15550100": "+15550100", "%2b1%20555%200100": "+15550100", "0100;phone-context=+1555": "0100", "%3Cb%3Ex'": "bx", "1%": "1", "%ff1%0d%0a": "1",
	} {
		if got := numberOf(sip.Uri{Scheme: "sip", User: user}); got != want {
			t.Errorf("%s gives %q, want %q", user, got, want)
		}
	}
}

func TestTargetsOfTransfers(t *testing.T) {
	for text, want := range map[string]string{
		"tel:+1 555 0100": "tel:+15550100", " +1 (555) 01-00\n": "tel:+15550100", "<sip:desk@example.com>": "sip:desk@example.com",
		"tel:0100;phone-context=+1555": "tel:0100;phone-context=+1555", "sip:a@b\r\nVia: c": "", "desk": "", "": "",
	} {
		if got, err := targetOf(text); got != want || (err == nil) != (want != "") {
			t.Errorf("%q gives %q and %v, want %q", text, got, err, want)
		}
	}
}

func TestWithheldNumbers(t *testing.T) {
	for text, want := range map[string]bool{
		"sip:anonymous@a.example": true, "sip:Restricted@a.example": true, "sip:+266696687@a.example": true, "sip:0000@a.example": true,
		"sip:a.example": true, "sip:x@anonymous.invalid": true, "sip:%E5%8C%BF@a.example": true,
		"sip:+15550111@a.example": false, "tel:+1-555-0111;ext=1": false, "sip:alice@a.example": false, "sip:100@a.example": false,
	} {
		var uri sip.Uri
		if err := sip.ParseUri(text, &uri); err != nil || isWithheld(uri) != want {
			t.Errorf("%s is withheld: %t, %v", text, !want, err)
		}
	}
}
