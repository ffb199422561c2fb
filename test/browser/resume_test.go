//go:build e2e

package browser

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// disturbances are the events by which an application would notice a reconnect, its own or another peer's.
func disturbances(v view, from int) (list []event) {
	for _, e := range v.Events[from:] {
		if slices.Contains(strings.Fields("joined peerJoined peerLeft trackAdded trackRemoved trackReady socketClose connectionError"), e.Name) {
			list = append(list, e)
		}
	}
	return list
}

// The websocket is reset twenty times, also during negotiations, while both peers send messages.
func TestResume(t *testing.T) {
	overlap(t, light)
	for _, browser := range []string{"chromium", "firefox"} {
		t.Run(browser, func(t *testing.T) {
			m := meet(t, client{sdk: ownSDK, browser: browser}, "")
			link := throughLink(t, m.node.API)
			a, b := open(t, m.with, "a"), open(t, m.with, "b")
			for _, p := range []*page{a, b} {
				invitation := m.invite()
				if p == a {
					invitation.Host = link.address()
				}
				m.allowMessages(invitation.Peer)
				invitation.enter(p, map[string]any{"reconnect": true})
			}
			ofA, ofB := a.microphone(), b.microphone()
			a.progress(ofB)
			b.progress(ofA)
			var want []string
			for i := range 20 {
				a.until(joinLimit, "has a websocket", func(view) bool { return link.count() > 0 })
				if i%5 == 0 {
					a.call("publishSoon", map[string]any{"wishes": []any{audio()}}, nil)
				}
				for _, p := range []*page{a, b} {
					p.call("post", map[string]any{"message": fmt.Sprint(i)}, nil)
				}
				want = append(want, fmt.Sprint(i))
				a.until(joinLimit, "has the previous message", func(v view) bool { return v.emitted("message", "") >= i })
				time.Sleep(time.Duration(i%4) * 100 * time.Millisecond) // to meet each phase of a negotiation
				link.cut()
			}
			b.until(mediaLimit, "has five microphones", func(v view) bool { return len(v.from(a.id(), "audio")) == 5 })
			for id := range b.look().from(a.id(), "audio") {
				b.progress(id)
			}
			for _, p := range []*page{a, b} {
				v := p.until(joinLimit, "has all messages", func(v view) bool { return v.emitted("message", "19") > 0 })
				var got []string
				for _, e := range v.Events {
					if e.Name == "message" {
						got = append(got, e.Detail)
					}
				}
				if !slices.Equal(got, want) || v.emitted("joined", "") != 1 || v.emitted("peerLeft", "")+v.emitted("socketClose", "") > 0 {
					t.Errorf("%s: %v", p.name, v.Events)
				}
			}
			if lost := a.progress(ofB).Tracks[ofB].Lost; lost > 0 {
				t.Errorf("%d audio packets were lost", lost)
			}
		})
	}
}

// The client leaves at the moment when it has no websocket, as during a move.
//
//fjord:soak depends on the client's deadline for its report
func TestLeaveWhileResuming(t *testing.T) {
	overlap(t, light)
	m, page := meet(t, newest, ""), emptyPage(t)
	c := m.caller(anyBrowser(t, newest.browser, page), "leaver", page)
	link := throughLink(t, m.node.API)
	c.run(`globalThis.WebSocket = class extends WebSocket {
		set onclose(handler) { super.onclose = handler && ((event) => { handler(event); call.leave(); }); }
	}`)
	c.run(fmt.Sprintf(`globalThis.call = await sdk.join(%q, token); await call.microphone.start()`, link.address()))
	c.until("audio is sent", `(async () => [...(await call.getStatistics()).values()].some((r) => r.type === "remote-inbound-rtp"))()`)
	link.cut()
	testkit.Within(t, mediaLimit, "the peer is disconnected", func() bool {
		_, room, _ := m.node.Do(http.MethodGet, "/room/"+m.room, "")
		return strings.Contains(room, `"disconnected"`)
	})
	if _, report, _ := m.node.Do(http.MethodGet, "/room/"+m.room+"/report", ""); !strings.Contains(report, `"reason":"left"`) {
		t.Errorf("the leave is not reported: %s", report)
	}
}

func (m *meeting) allowMessages(peer string) {
	m.t.Helper()
	if status, text, err := m.node.Do(http.MethodPatch, "/room/"+m.room+"/peer/"+peer, `{"permissions":{"sendMessages":true}}`); err != nil || status >= 300 {
		m.t.Fatal(status, text, err)
	}
}
