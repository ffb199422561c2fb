package rtc

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/fjord-media/fjord/internal/wire/livekit"
)

func TestEncoderFindsOnlyItsOwnSession(t *testing.T) {
	l := start(t, true)
	encoder := func(identity string) *Encoder {
		r := httptest.NewRequestWithContext(l.ctx, http.MethodDelete, "/", nil)
		r.Header.Set("Authorization", "Bearer "+tokenOf(identity, "", ""))
		e, err := l.handler.ReadEncoder(r)
		l.must(err)
		return e
	}

	ana, err := encoder("ana").Admit(l.ctx)
	l.must(err)
	if peer, err := encoder("ana").Find(l.ctx, ana.Profile.SID); err != nil || peer != ana.Peer {
		t.Errorf("it finds %q, want %q: %v", peer, ana.Peer, err)
	}

	for identity, sid := range map[string]string{"ana": livekit.NewParticipantSID("other"), "bo": ana.Profile.SID} {
		e := encoder(identity)
		_, err := e.Find(l.ctx, sid)
		if got := fmt.Sprintln(e.Refusal(httptest.NewRequestWithContext(l.ctx, http.MethodDelete, "/", nil), err)); got != "404 participant does not exist\n" {
			t.Errorf("%s: %s", identity, got)
		}
	}
}
