//go:build e2e

package browser

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// A peer leaves and comes back with the same token.
//
//fjord:soak TestRandomMeeting leaves and joins again; this adds the events, and older SDKs
func TestRejoinWithTheSameToken(t *testing.T) {
	overlap(t, light)
	eachClient(t, bothSDKs, func(t *testing.T, with client) {
		m := meet(t, with, "")
		b := m.join("b")
		other := b.camera(nil)
		invitation := m.invite()
		for range 2 {
			a := open(t, with, "a")
			invitation.enter(a, nil)
			b.progress(a.both()...)
			a.progress(other)
			left := b.look().emitted("peerLeft", invitation.Peer)
			a.call("disconnect", nil, nil)
			b.until(joinLimit, "sees a leave", func(v view) bool {
				return v.emitted("peerLeft", invitation.Peer) == left+1 && len(v.Tracks) == 0
			})
			b.until(joinLimit, "is alone by REST", func(view) bool {
				room := m.rest(http.MethodGet, "/room/"+m.room, http.StatusOK)
				return strings.Count(room, `"status":"disconnected"`) == 1
			})
		}
	})
}

// A peer and then the room are removed by REST: sockets close with the
// original's reasons, others lose the peer.
//
//fjord:soak unit tests check the rule; this adds the SDKs' events
func TestRemovalByREST(t *testing.T) {
	overlap(t, light)
	eachClient(t, bothSDKs, func(t *testing.T, with client) {
		m := meet(t, with, "")
		a, b := m.join("a"), m.join("b")
		b.progress(a.both()...)
		id := a.id()
		m.rest(http.MethodDelete, "/room/"+m.room+"/peer/"+id, http.StatusNoContent)
		a.until(joinLimit, "is removed", func(v view) bool { return v.emitted("socketClose", "1000 Peer removed") == 1 })
		b.until(joinLimit, "sees a go", func(v view) bool { return v.emitted("peerLeft", id) == 1 && len(v.Tracks) == 0 })
		m.rest(http.MethodDelete, "/room/"+m.room, http.StatusNoContent)
		b.until(joinLimit, "loses the room", func(v view) bool { return v.emitted("socketClose", "1000 Room stopped") == 1 })
	})
}

// Wrong tokens are refused with the reasons that the SDKs know.
//
//fjord:soak unit tests check the rule; this adds the SDKs' events
func TestRefusedTokens(t *testing.T) {
	overlap(t, light)
	eachClient(t, bothSDKs, func(t *testing.T, with client) {
		m := meet(t, with, "")
		used := m.invite()
		a := open(t, with, "a")
		used.enter(a, nil)
		removed, wrong := m.invite(), m.invite()
		m.rest(http.MethodDelete, "/room/"+m.room+"/peer/"+removed.Peer, http.StatusNoContent)
		wrong.Token = "SFMyNTY.wrong." + wrong.Token
		refused(t, with, used, "peer already connected")
		refused(t, with, removed, "peer not found")
		refused(t, with, wrong, "invalid token")
		if v := a.look(); v.emitted("socketClose", "") != 0 {
			t.Errorf("the one who was in is out: %v", v.Events)
		}
		m.rest(http.MethodDelete, "/room/"+m.room, http.StatusNoContent)
		refused(t, with, used, "room not found")
	})
}

// refused tries an invitation and expects a reason. Newer SDKs tell the
// application, and do not try again.
func refused(t *testing.T, with client, i invitation, reason string) {
	t.Helper()
	p := open(t, with, reason)
	i.try(p, map[string]any{"reconnect": true})
	v := p.until(joinLimit, "is refused", func(v view) bool { return v.emitted("socketClose", "") > 0 })
	if v.emitted("socketClose", "1000 "+reason) != 1 || v.emitted("joined", "") != 0 {
		t.Errorf("events %v, want a close because of %q", v.Events, reason)
	}
	if !with.oldest() && v.emitted("authError", reason) != 1 {
		t.Errorf("events %v, want authError %q", v.Events, reason)
	}
}

// The socket's connection breaks: a published SDK comes back by itself, with its tracks under new
// ids. The oldest SDK cannot; there the peer is gone. Ours resumes.
//
//fjord:soak TestRandomMeeting cuts websockets; this adds the events, and older SDKs
func TestSocketDrop(t *testing.T) {
	provokes(t, unreported)
	overlap(t, light)
	eachClient(t, oursInFirefox, func(t *testing.T, with client) {
		m := meet(t, with, "")
		b := m.join("b")
		other := b.both()
		link := throughLink(t, m.node.API)
		invitation := m.invite()
		invitation.Host = link.address()
		a := open(t, with, "a")
		invitation.enter(a, map[string]any{"reconnect": true})
		lost := a.camera(nil)
		b.progress(lost)
		a.progress(other...)
		seen := len(b.look().Events)
		link.cut()
		if with.sdk == ownSDK {
			b.progress(a.microphone(), lost)
			if v := b.look(); v.emitted("peerLeft", "")+v.emitted("trackRemoved", "") > 0 {
				t.Errorf("the other peer has noticed: %v", v.Events[seen:])
			}
			return
		}
		b.until(joinLimit, "sees a go", func(v view) bool { return v.emitted("peerLeft", invitation.Peer) == 1 })
		if with.oldest() {
			return
		}
		a.until(joinLimit, "is back", func(v view) bool { return v.emitted("joined", "") == 2 })
		v := b.until(mediaLimit, "has a's camera again", func(v view) bool { return len(v.from(invitation.Peer, "video")) == 1 })
		for id := range v.from(invitation.Peer, "video") {
			if id == lost {
				t.Errorf("track %s came back as %s", lost, id)
			}
			b.progress(id)
		}
		a.progress(other...)
	})
}

// The client changes networks: it comes back while the server still takes the old
// socket for alive. The others notice nothing.
func TestNetworkChange(t *testing.T) {
	provokes(t, unreported)
	overlap(t, light)
	reconnecting := slices.DeleteFunc(allClients(), client.oldest)
	each(t, bothSDKs, reconnecting, func(t *testing.T, with client) {
		m := meet(t, with, "")
		b := m.join("b")
		link := throughLink(t, m.node.API)
		invitation := m.invite()
		invitation.Host = link.address()
		a := open(t, with, "a")
		invitation.enter(a, map[string]any{"reconnect": true})
		lost := a.camera(nil)
		b.progress(lost)
		seen := len(b.look().Events)
		link.lose()
		a.until(joinLimit, "is back", func(v view) bool { return link.count() > 1 && (with.sdk == ownSDK || v.emitted("joined", "") == 2) })
		a.call("rename", map[string]any{"metadata": map[string]any{"name": "back"}}, nil)
		b.until(joinLimit, "sees a's new name", func(v view) bool { return strings.Contains(fmt.Sprint(v.Peers), "back") })
		if v := a.look(); v.emitted("authError", "") != 0 {
			t.Errorf("it was refused: %v", v.Events)
		}
		if events := disturbances(b.progress(lost), seen); len(events) > 0 {
			t.Errorf("the other peer has noticed: %v", events)
		}
	})
}
