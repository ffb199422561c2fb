package token

import (
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/node/etf"
)

func TestGuestKeepsExactlyItsRights(t *testing.T) {
	s, now := signer(t, "secret"), time.Unix(1_800_000_000, 0)
	for _, want := range []Guest{{}, {Chat: true}, {Host: true}, {Viewer: true}} {
		want.Life, want.Name, want.Issued = 7, "Ana", now
		p, err := s.Read(s.SignGuest(Claims{Room: "r", Peer: "p"}, want), now)
		if err != nil || p.Guest == nil || *p.Guest != want || p.Signed != now.UnixMilli() {
			t.Errorf("token: %+v (%v), want %+v", p, err, want)
		}
		invitation := Invitation{Room: "r", Life: 7, Until: now.Add(time.Hour), Chat: want.Chat, Host: want.Host, Viewer: want.Viewer}
		if got, err := s.ReadInvitation(s.Invite(invitation), now); got != invitation || err != nil {
			t.Errorf("invitation: %+v (%v), want %+v", got, err, invitation)
		}
	}
}

// An older node would show the viewer, and let it publish.
func TestViewerTokensLackThePeerIDThatOlderNodesRead(t *testing.T) {
	s, claims, now := signer(t, "secret"), Claims{Room: "r", Peer: "p"}, time.Now()
	for _, text := range []string{s.SignHidden(claims, now), s.SignGuest(claims, Guest{Viewer: true, Issued: now})} {
		payload, _ := unbase64(strings.Split(text, ".")[1])
		term, _, err := etf.NewDecoder(etf.DecoderOptions{}).Decode(payload)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := s.Verify(text, now); got != claims || field(term.(etf.Tuple)[0].(etf.Map), "peer_id") != nil {
			t.Errorf("%v: %+v, %v", term, got, err)
		}
	}
}

func TestRotationAcceptsNoThirdSecret(t *testing.T) {
	rotating, claims, now := signer(t, "new").Replacing(signer(t, "old"), nil), Claims{Room: "r", Peer: "p"}, time.Now()
	for secret, accepted := range map[string]bool{"new": true, "old": true, "third": false} {
		s, until := signer(t, secret), now.Add(time.Hour)
		_, peer := rotating.Verify(s.Sign(claims, now), now)
		_, invitation := rotating.ReadInvitation(s.Invite(Invitation{Room: "r", Life: 7, Host: true, Until: until}), now)
		_, streamKey := rotating.VerifyForOffer(s.StreamKey(claims, true), now)
		_, url := rotating.VerifyURL(s.SignURL(URLGrant{Until: until}, "r"), now, "r")
		for kind, err := range map[string]error{"peer token": peer, "invitation": invitation, "stream key": streamKey, "URL": url} {
			if (err == nil) != accepted {
				t.Errorf("%s of the %s secret: %v", kind, secret, err)
			}
		}
	}
}
