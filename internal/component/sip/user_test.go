package sip

import "testing"

func TestNumbersInURIs(t *testing.T) {
	a := account{host: "127.0.0.1", port: defaultPort, transport: overUDP}
	for given, want := range map[string]string{
		"tel:+1-202-555-0100": "+12025550100", "1234#12025550100": "1234%2312025550100", "*31#+12025550100": "*31%23+12025550100",
		"tel:alice": "", "tel:": "", "#": "", "1#@other": "",
	} {
		user, err := User(given)
		if (err != nil) != (want == "") || err == nil && (a.uri(user).User != want || a.identity(user) != "<sip:"+want+"@127.0.0.1>") {
			t.Errorf("%s: %s, want %s: %v", given, a.identity(user), want, err)
		}
	}
}
