package telephony

import (
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/component/sip"
)

func TestHeaderMappingsWithoutEffectAreNamed(t *testing.T) {
	trunk := Trunk{Direction: Inbound}
	trunk.HeadersToAttributes = map[string]string{"Proxy-Authorization": "a", "X-Number": "sip.phoneNumber", "X-Rule": "sip.ruleID", "X-Status": statusAttribute, "X-Customer": "customer"}
	want := []string{"headersToAttributes.Proxy-Authorization", "headersToAttributes.X-Number", "headersToAttributes.X-Rule", "headersToAttributes.X-Status"}
	if got := trunk.withoutEffect(); !slices.Equal(got, want) {
		t.Errorf("ignored: %v", got)
	}
	if got, _ := trunk.attributes(sip.Headers{"x-number": "1", "x-status": "active", "x-customer": "c"}, ""); len(got) != 1 || got["customer"] != "c" {
		t.Errorf("attributes: %v", got)
	}
}

// A list has no passwords, so a client that replaces a trunk with its listed form would erase one.
func TestTrunkThatRegistersNeedsItsPassword(t *testing.T) {
	trunk := Trunk{Direction: Inbound, Address: "pbx.example.com", Username: "620"}
	trunk.Register = true
	if trunk.check() == nil {
		t.Error("it is accepted without a password")
	}
	trunk.Password = "secret"
	if err := trunk.check(); err != nil {
		t.Error(err)
	}
}
