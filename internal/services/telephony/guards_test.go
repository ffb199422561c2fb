package telephony

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/component/sip"
)

func TestCallTakesTheStricterEncryption(t *testing.T) {
	s, ascending := openAlone(t), []sip.Encryption{sip.Plain, sip.AllowEncryption, sip.RequireEncryption}
	trunk := Trunk{Direction: Outbound, Address: "carrier.example", Numbers: []string{"1"}}
	for i, ofTrunk := range ascending {
		for j, ofCall := range ascending {
			trunk.MediaEncryption = ofTrunk
			o, err := s.outgoing(trunk, Dialing{PhoneNumber: "2", MediaEncryption: ofCall})
			if want := ascending[max(i, j)]; err != nil || o.Encryption != want || (o.Transport == "tls") != (want == sip.RequireEncryption) {
				t.Errorf("a trunk with %q and a call with %q give %q over %q: %v", ofTrunk, ofCall, o.Encryption, o.Transport, err)
			}
		}
	}
	if _, err := s.outgoing(trunk, Dialing{PhoneNumber: "2", MediaEncryption: "required"}); err == nil {
		t.Error("an unknown encryption is accepted")
	}
}

func TestInvalidFeaturesAreRefused(t *testing.T) {
	s := openAlone(t)
	valid := Trunk{Direction: Inbound, Address: "pbx.example", Username: "620", Password: "secret", Register: true}
	created, err := s.PutTrunk(t.Context(), valid)
	if err != nil {
		t.Fatal(err)
	}
	for want, change := range map[string]func(*Trunk){
		"mediaEncryption must be": func(trunk *Trunk) { trunk.MediaEncryption = "required" },
		"needs the transport tls": func(trunk *Trunk) { trunk.MediaEncryption, trunk.Transport = sip.RequireEncryption, "tcp" },
		"includeHeaders must be":  func(trunk *Trunk) { trunk.IncludeHeaders = "some" },
		"is reserved":             func(trunk *Trunk) { trunk.Headers = map[string]string{telephony2.key: "{}"} },
	} {
		_, err := s.UpdateTrunk(t.Context(), created.ID, Inbound, func(old Trunk) Trunk { change(&old); return old })
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q is not in: %v", want, err)
		}
	}
	valid.Address, valid.Numbers = "PBX.example", []string{"100"}
	if _, err := s.PutTrunk(t.Context(), valid); err == nil || !strings.Contains(err.Error(), "takes the same calls") {
		t.Errorf("a second inbound trunk of the account gives %v", err)
	}
}

func TestUpdatedRuleIsCheckedAndKeepsItsSalt(t *testing.T) {
	s := openAlone(t)
	old, err := s.AddRule(t.Context(), Rule{Room: "office"})
	if err != nil {
		t.Fatal(err)
	}
	replace := func(pin string) (Rule, error) {
		return s.UpdateRule(t.Context(), old.ID, func(Rule) (Rule, error) { return Rule{Room: "office", PIN: pin}, nil })
	}
	if _, err := replace("x"); err == nil {
		t.Error("a PIN with a letter is accepted")
	}
	if got, err := replace("1"); err != nil || got.Salt != old.Salt {
		t.Errorf("the salt %q became %q: %v", old.Salt, got.Salt, err)
	}
}

func TestAttributesFromHeadersAreBounded(t *testing.T) {
	headers := sip.Headers{"x-named": strings.Repeat("n", maxHeaderValue)}
	for i := range 20 {
		headers[fmt.Sprint("x-", i)] = strings.Repeat("v", maxHeaderValue)
	}
	got, tooLarge := HeaderMapping{IncludeHeaders: XHeaders, HeadersToAttributes: map[string]string{"X-Named": "named"}}.attributes(headers, "")
	size := 0
	for name, value := range got {
		size += len(name) + len(value)
	}
	if size > maxHeaderAttributes || !tooLarge || got["named"] == "" {
		t.Errorf("the attributes have %d bytes, the named one has %d, and the excess is reported: %t", size, len(got["named"]), tooLarge)
	}
}

func TestHeadersRevealNoHiddenCallerAndForgeNoRule(t *testing.T) {
	mapping := HeaderMapping{IncludeHeaders: AllHeaders, HeadersToAttributes: map[string]string{"X-Queue": "sip.ruleID"}}
	got, _ := mapping.attributes(sip.Headers{"p-asserted-identity": `"Ana" <tel:+15550111>`, "x-user": "sip:alice@a.example", "x-queue": "sales"}, "alice")
	if want := map[string]string{"sip.h.x-queue": "sales"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestLongEntryIsCutButMatchesNoPIN(t *testing.T) {
	entry := ""
	for range 100 {
		entry = withDigit(entry, '1')
	}
	if len(entry) != maxPIN+1 {
		t.Errorf("the entry has %d digits", len(entry))
	}
}

func TestProblemsOfRegistrationsAreBounded(t *testing.T) {
	s := openAlone(t)
	s.registrar.unstarted = map[string]error{}
	for i := range maxProblems + 5 {
		s.registrar.unstarted[fmt.Sprint(i, "@pbx.example")] = errors.New("no port")
	}
	if got := s.Problems(); len(got) != maxProblems+1 || !strings.HasPrefix(got[maxProblems].Text, "5 more") {
		t.Errorf("got %+v", got)
	}
}
