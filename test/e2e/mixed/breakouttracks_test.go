package mixed

// MoveParticipant with LiveKit's clients that publish.

import (
	"fmt"
	"net/http"
	"testing"
	"time"
)

// Server SDKs give up after 10 s, and would take a slow move for a failure.
func TestMoveWaitsForTracksOnlyWhileItsBackendWaits(t *testing.T) {
	inBreakoutLabs(t, func(l *breakoutLab) {
		l.microphones.Store(true)
		ana, ben := l.attend(1, "ana", "r", ""), l.attend(0, "ben", "r", "")
		time.Sleep(3 * time.Second)
		if tracks := l.move(0, ana, "group").GetTracks(); len(tracks) != 1 {
			l.t.Fatalf("the destination lists the tracks %v", tracks)
		}
		time.Sleep(4 * time.Second)

		l.microphones.Store(false)
		expectMove := func(p *pupil, want time.Duration) {
			l.t.Helper()
			began := time.Now()
			l.move(0, p, "last")
			if took := time.Since(began); (took - want).Abs() > 400*time.Millisecond {
				l.t.Errorf("the move of %s took %v, want %v", p.identity, took, want)
			}
		}
		expectMove(ben, 2*time.Second)

		// She is ready 3 s after the request, and arrives 4 s later.
		ana.set(&ana.delay, 4*time.Second)
		ana.set(&ana.dials, time.Second)
		ana.current().dropWebsocket()
		time.Sleep(100 * time.Millisecond)
		ana.set(&ana.dials, 0)
		expectMove(ana, 8*time.Second)
	})
}

// A participant egress is left out, because it needs ffmpeg, which does not run on simulated time.
func TestEgressesOfAMovedClientEndAsAfterALeave(t *testing.T) {
	for _, layout := range []layout{{"plain", "off", 1}, {"transparent", "transparent", 2}, {"spanning", "spanning", 2}} {
		t.Run(layout.name, func(t *testing.T) {
			withServices(t, layout.nodes, layout.routing, nil, func(t *testing.T, s *serviceLab) {
				l := &breakoutLab{secret: sampleSecret, grantsLab: &grantsLab{layoutLab: &layoutLab{Cluster: s.Cluster, layout: layout, t: t}}}
				l.microphones.Store(true)
				ana := l.attend(1, "ana", "r", "")
				time.Sleep(3 * time.Second)
				track := l.move(0, ana, "talk").GetTracks()[0].GetSid()

				for method, fields := range map[string]string{
					"Track":          `"trackId":"` + track + `","file":{}`,
					"TrackComposite": `"audioTrackId":"` + track + `","fileOutputs":[{}]`,
				} {
					s.twirp(l.node(0), fmt.Sprintf("Egress/Start%sEgress", method), `{"roomName":"talk",`+fields+`}`, http.StatusOK)
				}
				s.expectStatuses(l.node(0), "ACTIVE", "ACTIVE")
				time.Sleep(6 * time.Second)

				moved := time.Now()
				l.move(0, ana, "group")
				for _, e := range s.expectStatuses(l.node(0), "COMPLETE", "COMPLETE") {
					if got := e.Files[0].Duration; got < 5*time.Second || got > 10*time.Second {
						t.Errorf("%+v after 6 s", e)
					}
				}
				if took := time.Since(moved); took > 4*time.Second {
					t.Errorf("the egresses have ended after %v", took)
				}
			})
		})
	}
}
