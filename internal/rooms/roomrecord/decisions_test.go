package roomrecord

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/grant"
	"github.com/fjord-media/fjord/internal/rules/mutes"
	"github.com/fjord-media/fjord/internal/testkit/seed"
)

// decisionLab has the identity "ana" in a room, and the revocations that outlast the room.
type decisionLab struct {
	*Edit
	t     *testing.T
	table admit.Deletions
	added int
}

func newDecisionLab(t *testing.T) *decisionLab {
	l := &decisionLab{t: t, Edit: &Edit{Clock: &Clock{Node: Local}, Now: time.UnixMilli(1e12)}}
	l.crash()
	return l
}

func (l *decisionLab) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

// crash replaces the room without an event.
func (l *decisionLab) crash() {
	l.Record = &Record{ID: "r"}
	l.must(l.Create(room.Config{RoomID: "r"}, l.Stamp()))
}

func (l *decisionLab) ana() *PeerState {
	p, _ := l.withSubject("ana")
	return p
}

// store does what the server does with the effects.
func (l *decisionLab) store() {
	if p := l.ana(); p != nil {
		l.table.Decide(admit.Decided{Room: "r", Subject: "ana", Summary: p.decisions().Summary()})
	}
	for _, n := range l.Effects.Notifications {
		if e, ok := n.Event.(room.PeerDeleted); ok {
			l.table.PeerEnded("r", "ana", e.Revoked, e.Requested)
		}
	}
	l.Effects = Effects{}
}

// age strips and drops the tombstones, and passes the room through its JSON.
func (l *decisionLab) age() {
	l.Now = l.Now.Add(Remember)
	never := func(*PeerState) bool { return false }
	l.Forget(never, never)
	var u Update
	l.must(json.Unmarshal(encode(l.Whole()), &u))
	l.store()
	l.Record = &Record{ID: "r"}
	l.Merge(u)
}

func (l *decisionLab) join(cfg room.PeerConfig) error {
	defer l.store()
	if l.table.Refuses(admit.Token{Room: "r", Subject: "ana", Issued: cfg.Issued, Asks: asks(cfg)}) {
		return room.ErrTokenRevoked
	}
	l.added++
	cfg.Entry.Decided = l.table.Summary("r", "ana")
	_, err := l.AddPeer(fmt.Sprint("p", l.added), cfg)
	return err
}

func asks(cfg room.PeerConfig) grant.Set {
	return grant.Effective(cfg.Permissions.Effective(), cfg.Entry.Grants)
}

// sign makes a LiveKit token with all grants but some.
func (l *decisionLab) sign(without grant.Set) room.PeerConfig {
	cfg := room.PeerConfig{Identity: room.Identity{Subject: "ana"}, Issued: l.Now.UnixMilli(), Invited: true, Step: admit.Connect}
	cfg.Entry = admit.Entry{Overrides: true, Grants: grant.Further&^without | grant.Known}
	for g, name := range grant.Five.Each() {
		*cfg.Permissions.ByName()[name] = new(!without.Has(g))
	}
	return cfg
}

func TestTokensYieldToLaterDecisions(t *testing.T) {
	for _, s := range seed.List(t, 200, 20_000) {
		dice, l := rand.New(rand.NewPCG(s, 0)), newDecisionLab(t)
		some := func() grant.Set { return grant.Set(dice.Uint32() & dice.Uint32() & dice.Uint32()) }
		var tokens []room.PeerConfig
		var removed int64
		denied := map[grant.Set]int64{} // the model: when the backend took each grant that it has not given again
		deniedSince := func(at int64) (all grant.Set) {
			for g, when := range denied {
				all |= g.If(when >= at)
			}
			return all
		}
		exact := true // the room has the time of each decision
		for step := range 60 {
			l.Now = l.Now.Add(time.Second)
			now, p := l.Now.UnixMilli(), l.ana()
			switch n := dice.IntN(20); {
			case n < 3 || tokens == nil:
				tokens = append(tokens, l.sign(some()))
			case n < 10:
				token := tokens[dice.IntN(len(tokens))]
				err := l.join(token)
				tooMuch := asks(token)&deniedSince(token.Issued) != 0
				// The revocations give all withdrawals the time of the last one.
				summarized := !exact || token.Issued <= l.table.Until(admit.SubjectKey("r", "ana"))
				switch mayRefuse := tooMuch || summarized && deniedSince(0)&asks(token) != 0 && token.Issued <= l.table.Summary("r", "ana").Until; {
				case err != nil && (!errors.Is(err, room.ErrTokenRevoked) || !mayRefuse && token.Issued > removed):
					t.Fatalf("seed %d, step %d: a token that asks for no more gets %v", s, step, err)
				case err != nil:
					continue
				case token.Issued <= removed || p == nil && tooMuch:
					t.Fatalf("seed %d, step %d: a revoked token is admitted", s, step)
				case l.ana().held()&deniedSince(token.Issued) != 0:
					t.Fatalf("seed %d, step %d: the token has restored %b", s, step, l.ana().held()&deniedSince(token.Issued))
				case l.ana().held()&^asks(token) != 0, (p == nil || !mayRefuse) && l.ana().held() != asks(token):
					t.Fatalf("seed %d, step %d: the peer has %b, want %b", s, step, l.ana().held(), asks(token))
				}
				for g := range l.ana().held().Each() {
					delete(denied, g)
				}
			case n < 15 && p != nil:
				before, request := p.held(), l.sign(some())
				says := grant.All &^ asks(request)
				if n < 13 {
					l.must(l.Do(room.SetGrants{Peer: p.ID, Permissions: request.Permissions, Further: request.Entry.Grants}))
				} else {
					l.must(l.Do(room.SetPermissions{Peer: p.ID, Permissions: room.Permissions{PublishAudio: request.Permissions.PublishAudio}}))
					says = says&grant.Audio | before&^p.held()
				}
				for g := range grant.All.Each() {
					if says.Has(g) {
						denied[g] = now
					} else if p.held().Has(g) {
						delete(denied, g)
					}
				}
			case n < 17 && p != nil:
				l.expire(p.Peer)
			case n == 17 && p != nil && dice.IntN(3) == 0:
				removed = now
				l.must(l.RemovePeer(p.ID, ""))
			case n == 18:
				l.age()
			case n == 19:
				exact = false
				l.crash()
			}
			l.store()
		}
		if l.age(); l.Size() > 4 {
			t.Fatalf("seed %d: the room keeps %d records of one identity", s, l.Size())
		}
	}
}

// Release 24202af3 raises only Tokens.Changed, and refuses tokens only by that and by PeerDeleted.Revoked.
func TestRestrictionsInAMixedCluster(t *testing.T) {
	l := newDecisionLab(t)
	modest := l.sign(grant.All)
	l.must(l.join(l.sign(0)))
	l.Now = l.Now.Add(time.Second)
	unexplained := l.ana().Peer
	unexplained.Tokens.Changed = l.Now.UnixMilli()
	l.Merge(Update{Header: l.Header, Peers: []Peer{decoded(t, encode(unexplained))}})

	l.Now = l.Now.Add(time.Second)
	between, request := l.sign(grant.All), l.sign(grant.Recorder)
	l.must(l.Do(room.SetGrants{Peer: "p1", Permissions: request.Permissions, Further: request.Entry.Grants}))
	l.store()
	l.expire(l.ana().Peer)
	if l.store(); l.table.Until(admit.SubjectKey("r", "ana")) != l.Now.UnixMilli() {
		t.Error("an earlier release would admit a token with the withdrawn grant")
	}
	l.crash()
	if err := l.join(modest); !errors.Is(err, room.ErrTokenRevoked) {
		t.Errorf("a token from before the restriction of the earlier release: %v", err)
	}
	l.must(l.join(between))
}

func TestGuestOfALockedRoomStaysMuted(t *testing.T) {
	l := newDecisionLab(t)
	guest := room.PeerConfig{Invited: true, GuestID: "g", Step: admit.Connect}
	_, err := l.AddPeer("g", guest)
	l.must(errors.Join(err, l.Do(room.HostAction{Command: admit.Command{Tool: admit.MuteAll}}),
		l.Do(room.HostAction{Command: admit.Command{Tool: admit.Configure, Settings: map[string]int{admit.Locked: 1}}})))
	l.TakeReport("g", l.Entry("g").Presence.Next(l.Stamp(), Local, "", l.Now).Lost())
	l.expire(l.Entry("g").Peer)
	l.age()
	guest.Step, guest.Entry.Returning = admit.Find, true
	_, err = l.AddPeer("g", guest)
	if l.must(err); !l.Entry("g").isMuted(mutes.AllAudio) {
		t.Error("it is heard again")
	}
}

// Release 24202af3 has stored only the permission and its times.
func TestRestrictionOfAnEarlierReleaseOutlastsAPlace(t *testing.T) {
	for name, c := range map[string]struct {
		attendsFirst, attributes bool
		link                     error
	}{"at once": {}, "after a visit": {attendsFirst: true}, "with changed attributes": {attributes: true, link: room.ErrTokenRevoked}} {
		t.Run(name, func(t *testing.T) {
			l := newDecisionLab(t)
			link := room.PeerConfig{Identity: room.Identity{Subject: "ana", Attributes: `{"role":"host"}`}, Issued: l.Now.UnixMilli()}
			l.must(l.join(link))
			l.Now = l.Now.Add(time.Second)
			p, silent := l.ana().Peer, room.Permissions{PublishAudio: new(false)}
			p.Tokens.Request(l.Now, silent, c.attributes)
			p.Tokens.Restrict(l.Now, p.Snapshot(), silent, p.Identity.Value)
			l.permit(&p, silent)
			l.commit(l.Header, decoded(t, encode(p)))
			if c.attendsFirst {
				l.must(l.join(link))
			}
			returns := func(token room.PeerConfig, want error) {
				t.Helper()
				if p := l.ana(); p != nil {
					l.evict(p.Peer)
				}
				l.age()
				if err := l.join(token); !errors.Is(err, want) || err == nil && l.ana().held().Has(grant.Audio) {
					t.Fatalf("%v, want %v: %+v", err, want, l.ana())
				}
			}
			returns(link, c.link)
			returns(room.PeerConfig{Identity: link.Identity, Issued: l.Now.UnixMilli()}, nil)
		})
	}
}
