package phones

import (
	"strings"
	"testing"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/internal/component/sip"
	"github.com/fjord-media/fjord/internal/services/telephony"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func TestRequiredEncryptionIsNeverDropped(t *testing.T) {
	service, err := telephony.Open(telephony.Options{Rooms: Rooms(nil), Records: sharedrecord.Options{Nodes: alone{}}})
	if err != nil {
		t.Fatal(err)
	}
	api := API{Service: service}
	refuses := func(what string, err error, want string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gives %v, want %q in it", what, err, want)
		}
	}
	allow, require := describeEncryption(sip.AllowEncryption), describeEncryption(sip.RequireEncryption)
	var claims auth.Claims
	claims.SIP.Call = true
	for _, c := range []struct {
		what         string
		outer, media lkpb.SIPMediaEncryption
		want         string
	}{
		{"require in media_encryption", require, allow, "needs the transport tls"},
		{"require in media.encryption", allow, require, "needs the transport tls"},
		{"an unknown encryption", require + 1, allow, "must be allow or require"},
	} {
		_, err := api.dial(t.Context(), claims, &lkpb.CreateSIPParticipantRequest{
			Trunk:     &lkpb.SIPOutboundConfig{Hostname: "carrier.example", Transport: lkpb.SIPTransport_SIP_TRANSPORT_UDP},
			SipNumber: "1", SipCallTo: "not a number", RoomName: "office", // so that no call begins if the encryption is dropped
			MediaEncryption: c.outer, Media: &lkpb.SIPMediaConfig{Encryption: &c.media},
		})
		refuses("a call over UDP with "+c.what, err, c.want)
	}
	_, err = api.updateRule(t.Context(), &lkpb.UpdateSIPDispatchRuleRequest{
		SipDispatchRuleId: "SDR_a", Action: &lkpb.UpdateSIPDispatchRuleRequest_Update{Update: &lkpb.SIPDispatchRuleUpdate{MediaEncryption: &require}},
	})
	refuses("an update of a rule", err, "cannot allow or require encryption")
}

func TestReplacedTrunkKeepsWhatLiveKitCannotExpress(t *testing.T) {
	old := telephony.Trunk{Direction: telephony.Inbound, Address: "pbx.example", Transport: "tls"}
	old.Register, old.AuthUsername, old.CertificateFingerprint = true, "x7", strings.Repeat("ab", 32)
	got := replaced(old, telephony.Trunk{Direction: telephony.Inbound})
	if !got.Register || got.AuthUsername != old.AuthUsername || got.CertificateFingerprint != old.CertificateFingerprint || got.Address != old.Address || got.Transport != old.Transport {
		t.Errorf("%+v became %+v", old, got)
	}
}
