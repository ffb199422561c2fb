package roomactor

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

// signed adds a peer by a token that was issued some time from now.
func (p *people) signed(subject string, issued time.Duration, attributes room.Attributes) (room.Peer, error) {
	cfg := room.PeerConfig{Type: room.PeerWebRTC, Identity: room.Identity{Subject: subject, Attributes: attributes}, Issued: time.Now().Add(issued).UnixMilli()}
	cfg.Permissions.PublishAudio = new(true)
	return p.AddPeer(timeout(p.t), p.room, cfg)
}

func TestOldTokenUndoesNothing(t *testing.T) {
	p := startPeople(t, room.Config{})
	first, _ := p.signed("ana", -time.Hour, `{"role":"host"}`)
	err := errors.Join(
		p.Moderate(timeout(t), p.room, room.SetPermissions{Peer: first.ID, Permissions: room.Permissions{PublishAudio: new(false)}}),
		p.Moderate(timeout(t), p.room, room.SetIdentity{Peer: first.ID, Attributes: map[string]any{"role": nil, "name": "Ana"}}),
	)
	again, _ := p.signed("ana", -time.Minute, `{"role":"host"}`)
	if err != nil || again.ID != first.ID || again.Permissions.Effective().PublishAudio || again.Identity.Attributes != `{"name":"Ana"}` {
		t.Errorf("with an older token: %+v %v", again, err)
	}
	if later, _ := p.signed("ana", time.Minute, `{"role":"guest"}`); later.ID != first.ID || !later.Permissions.Effective().PublishAudio || later.Identity.Attributes != `{"role":"guest"}` {
		t.Errorf("with a newer token: %+v", later)
	}
	if updates := slices.DeleteFunc(p.seen(p.room), func(e room.Event) bool { _, ok := e.(room.PeerMetadataUpdated); return !ok }); len(updates) != 2 {
		t.Errorf("%v", updates)
	}
}

// The clock of the backend is ahead, so the token seems to be newer than the removal.
func TestRemovedPeerNeedsANewerToken(t *testing.T) {
	p := startPeople(t, room.Config{})
	first, _ := p.signed("ana", time.Hour, "")
	if err := p.DeletePeer(timeout(t), p.room, first.ID); err != nil {
		t.Fatal(err)
	}
	if _, err := p.signed("ana", 30*time.Minute, ""); !errors.Is(err, room.ErrTokenRevoked) {
		t.Errorf("an older token: %v", err)
	}
	if next, err := p.signed("ana", 2*time.Hour, ""); err != nil || next.ID == first.ID {
		t.Errorf("a newer token: %+v %v", next, err)
	}
	if _, err := p.signed("ana", 30*time.Minute, ""); !errors.Is(err, room.ErrTokenRevoked) {
		t.Errorf("an older token after the return: %v", err)
	}
}

func TestDisconnectedPeerOfATokenYields(t *testing.T) {
	p := startPeople(t, room.Config{MaxPeers: new(1)})
	_, _ = p.signed("ana", -time.Hour, "")
	ben, err := p.signed("ben", -time.Hour, "")
	if err != nil {
		t.Fatal(err)
	}
	_, session := p.join(ben.ID)
	if _, err := p.signed("ana", -time.Hour, ""); !errors.Is(err, room.ErrPeerLimit) {
		t.Errorf("beside a connected peer: %v", err)
	}
	session.Gone(nil)
}

func TestIdentityChangesAreChecked(t *testing.T) {
	p := startPeople(t, room.Config{})
	ana, _ := p.signed("ana", 0, room.Attributes(`{"a":"`+strings.Repeat("a", 4000)+`"}`))
	_, _ = p.signed("ben", 0, "")
	for want, change := range map[error]room.SetIdentity{
		room.ErrIdentityTaken: {Peer: ana.ID, Subject: "ben"},
		room.ErrTooLarge:      {Peer: ana.ID, Attributes: map[string]any{"b": strings.Repeat("b", 100)}},
		room.ErrPeerNotFound:  {Peer: "other", Subject: "cleo"},
	} {
		if err := p.Moderate(timeout(t), p.room, change); !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
	}
	if r, _ := p.Get(timeout(t), p.room); r.Peers[0].Identity != ana.Identity {
		t.Errorf("a refused change has left %+v", r.Peers[0].Identity)
	}
}

// addAna is AddPeer for "ana" with one permission, by a token of some time or by a request.
func (p *people) addAna(issued time.Time, audio *bool) (room.Peer, error) {
	cfg := room.PeerConfig{Type: room.PeerWebRTC, Identity: room.Identity{Subject: "ana"}, Permissions: room.Permissions{PublishAudio: audio}}
	if !issued.IsZero() {
		cfg.Issued = issued.UnixMilli()
	}
	return p.AddPeer(timeout(p.t), p.room, cfg)
}

func TestUnrelatedChangeKeepsTheRestrictionOfAToken(t *testing.T) {
	p, issued := startPeople(t, room.Config{}), time.Now().Add(-time.Hour)
	ana, _ := p.addAna(time.Time{}, nil)
	err := errors.Join(
		p.Moderate(timeout(t), p.room, room.SetIdentity{Peer: ana.ID, Attributes: map[string]any{"hand": true}}),
		p.Moderate(timeout(t), p.room, room.SetPermissions{Peer: ana.ID, Permissions: room.Permissions{SendMessages: new(true)}}),
	)
	for _, audio := range []bool{true, false, true} { // all of one second
		ana, _ = p.addAna(issued, &audio)
	}
	if got := ana.Permissions.Effective(); err != nil || got.PublishAudio || !got.SendMessages {
		t.Errorf("%+v %v", got, err)
	}
}

func TestOutdatedTokensStayRefused(t *testing.T) {
	old, newer := time.Now().Add(-time.Hour), time.Now().Add(-time.Minute)
	t.Run("a newer token has restricted the peer, and then it is replaced", func(t *testing.T) {
		p := startPeople(t, room.Config{MaxPeers: new(1)})
		_, _ = p.addAna(old, new(true))
		_, _ = p.addAna(newer, new(false))
		_, _ = p.signed("ben", 0, "")
		_, refused := p.addAna(old, new(true))
		if _, err := p.addAna(newer, new(false)); err != nil || !errors.Is(refused, room.ErrTokenRevoked) {
			t.Errorf("the older: %v; the newer: %v", refused, err)
		}
	})
	t.Run("the peer has another identity", func(t *testing.T) {
		p := startPeople(t, room.Config{})
		ana, _ := p.addAna(old, nil)
		_ = p.Moderate(timeout(t), p.room, room.SetIdentity{Peer: ana.ID, Subject: "anna"})
		if _, err := p.addAna(old, nil); !errors.Is(err, room.ErrTokenRevoked) {
			t.Error(err)
		}
	})
	t.Run("the room has ended", func(t *testing.T) {
		p := startPeople(t, room.Config{})
		ana, _ := p.addAna(old, nil)
		_ = p.Moderate(timeout(t), p.room, room.SetPermissions{Peer: ana.ID, Permissions: room.Permissions{PublishAudio: new(false)}})
		_ = p.Delete(timeout(t), p.room)
		if !slices.ContainsFunc(p.seen(p.room), func(e room.Event) bool { deleted, _ := e.(room.PeerDeleted); return deleted.Revoked > old.UnixMilli() }) {
			t.Error(p.seen(p.room))
		}
	})
}

func TestOptionsOfAnIdentityCannotChange(t *testing.T) {
	p := startPeople(t, room.Config{})
	_, _ = p.addAna(time.Time{}, nil)
	if _, err := p.AddPeer(timeout(t), p.room, room.PeerConfig{Identity: room.Identity{Subject: "ana"}, Subscriptions: &room.Subscriptions{}}); !errors.Is(err, room.ErrIdentityTaken) {
		t.Error(err)
	}
}
