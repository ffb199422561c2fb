package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/testkit/seed"
)

// transparentMesh is meshOf with RouteTransparent.
func transparentMesh(t *testing.T, size int) []*fakeMember {
	t.Helper()
	net := newFakeNet()
	net.routing = RouteTransparent
	return net.meshOf(t, size)
}

// besideFishjam connects Fjord nodes and one that lacks Fjord's calls.
func besideFishjam(t *testing.T, size int) (ms []*fakeMember, other *fakeMember) {
	t.Helper()
	ms = transparentMesh(t, size)
	other = ms[0].net.addMember(t, "fishjam@h")
	maps.DeleteFunc(other.funs, func(name string, _ fishjam.Function) bool { return !strings.HasPrefix(name, "Elixir.Fishjam") })
	for _, m := range ms {
		m.net.link(m.name, other.name)
		m.probeAll(t)
	}
	return ms, other
}

func expectError(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func errorOf[T any](_ T, err error) error { return err }

func permitToken(context.Context) error { return nil }

// One request in ten is delayed as by a retransmission.
func TestDistantMembersRespondCorrectly(t *testing.T) {
	t.Parallel()
	random := seed.Rand(t)
	for round := range 12 {
		synctest.Test(t, func(t *testing.T) {
			ctx, rtt := t.Context(), time.Duration(1+round)*50*time.Millisecond
			ms := transparentMesh(t, 2+round%4)
			for _, m := range ms {
				m.members.MeasureWith(func(name string) time.Duration {
					if name == m.name {
						return 0
					}
					return rtt
				})
				m.hook(func(string) {
					if time.Sleep(rtt); random.IntN(10) == 0 {
						time.Sleep(2*rtt + 200*time.Millisecond)
					}
				})
			}
			entry := func() *Router { return ms[random.IntN(len(ms))].router }
			for i := range 10 {
				cfg, at := room.Config{RoomID: room.ID(fmt.Sprint("room", i))}, " at "+rtt.String()
				expectError(t, "read before the creation"+at, errorOf(entry().Get(ctx, cfg.RoomID)), room.ErrNotFound)
				expectError(t, "create"+at, errorOf(entry().Create(ctx, cfg)), nil)
				expectError(t, "read"+at, errorOf(entry().Get(ctx, cfg.RoomID)), nil)
				expectError(t, "create again"+at, errorOf(entry().Create(ctx, cfg)), room.ErrExists)
			}
		})
	}
}

func TestNotFoundNeedsEvidence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, ms := t.Context(), transparentMesh(t, 3)
		entry, lost := ms[0].router, ms[2]
		_, _ = ms[1].local.Create(ctx, room.Config{RoomID: "healthy"})
		ms[0].others.Made(lost.name, "old", "", time.Now(), time.Now())
		check := func(state string, read, other error) {
			t.Helper()
			expectError(t, state+": a token's new room", ms[0].anywhere.CreateForToken(ctx, room.Config{RoomID: room.ID(state)}, permitToken), nil)
			if took := elapsed(func() { expectError(t, state+": another node's room", errorOf(entry.Get(ctx, "healthy")), nil) }); took > 0 {
				t.Errorf("%s: another node's room took %s", state, took)
			}
			expectError(t, state+": its room", errorOf(entry.Get(ctx, "old")), read)
			expectError(t, state+": an unknown room", errorOf(entry.Get(ctx, "unknown")), read)
			expectError(t, state+": the list", errorOf(entry.List(ctx)), other)
			expectError(t, state+": its id", errorOf(entry.Create(ctx, room.Config{RoomID: "old"})), other)
		}
		lost.freeze()
		defer lost.unfreeze()
		check("frozen", room.ErrUnreachable, room.ErrUnreachable)
		lost.net.kill(lost.name)
		_, _, err := entry.Elsewhere(ctx, "old")
		expectError(t, "disconnected: its HLS stream", err, room.ErrUnreachable)
		check("disconnected", room.ErrUnreachable, room.ErrUnreachable)
		ms[0].members.Update(func(table *membership.Table, now time.Time) {
			table.Tick(now.Add(membership.DefaultGrace), time.Time{})
		})
		check("dead", room.ErrNotFound, nil)
	})
}

func TestKnownOwnerCostsOneRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, ms := t.Context(), transparentMesh(t, 3)
		entry := ms[0].router
		for i, id := range []room.ID{"known", "moved"} {
			_, _ = ms[1+i].local.Create(ctx, room.Config{RoomID: id})
			ms[1+i].hook(func(string) { time.Sleep(time.Millisecond) })
			ms[0].others.Made(ms[1].name, id, "", time.Now(), time.Now())
		}
		if took := elapsed(func() { expectError(t, "known", errorOf(entry.Get(ctx, "known")), nil) }); took != time.Millisecond {
			t.Errorf("took %s", took)
		}
		expectError(t, "moved", errorOf(entry.Get(ctx, "moved")), nil)
	})
}

func TestFishjamKeepsItsIDs(t *testing.T) {
	for size := 1; size <= 3; size++ {
		synctest.Test(t, func(t *testing.T) {
			ctx, cfg := t.Context(), room.Config{RoomID: "standup"}
			ms, other := besideFishjam(t, size)
			_, _ = other.local.Create(ctx, cfg)
			for _, m := range ms {
				expectError(t, "create", errorOf(m.router.Create(ctx, cfg)), room.ErrExists)
			}
			entry := ms[0].router
			add := func(peer room.PeerConfig) error { return errorOf(entry.AddPeer(ctx, cfg.RoomID, peer)) }
			expectError(t, "a peer", add(room.PeerConfig{}), room.ErrNotFound)
			expectError(t, "an agent", add(room.PeerConfig{Identity: room.Identity{Agent: true}}), room.ErrNoAgents)
			expectError(t, "a join token", add(room.PeerConfig{Identity: room.Identity{Subject: "ana"}, Step: admit.Connect}), room.ErrNoIdentities)

			ms[0].others.Made(other.name, cfg.RoomID, "", time.Now(), time.Now())
			other.freeze()
			defer other.unfreeze()
			for i := range 5 {
				expectError(t, "a new id while it is frozen", errorOf(entry.Create(ctx, room.Config{RoomID: room.ID(fmt.Sprint("new", i))})), nil)
				expectError(t, "its id while it is frozen", errorOf(entry.Create(ctx, cfg)), room.ErrUnreachable)
			}
		})
	}
}

func TestTokensCreateRoomsOnlyWithIdentities(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ms, other := besideFishjam(t, 2)
		rooms := ms[0].anywhere
		for i := range 10 {
			cfg := room.Config{RoomID: room.ID(fmt.Sprint("room", i))}
			err := rooms.CreateForToken(t.Context(), cfg, func(context.Context) error { return room.ErrTokenRevoked })
			expectError(t, "a revoked token", err, room.ErrTokenRevoked)
			synctest.Wait() // for the release of the id
			expectError(t, "a valid token", rooms.CreateForToken(t.Context(), cfg, permitToken), nil)
		}
		if other.local.total() > 0 || ms[1].local.total() == 0 {
			t.Errorf("Fishjam has %d rooms, and the other Fjord node %d", other.local.total(), ms[1].local.total())
		}
	})
}
