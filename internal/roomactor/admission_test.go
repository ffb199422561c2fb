package roomactor

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/mutes"
)

// lobby is a stored room on simulated time.
type lobby struct {
	*node
	t *testing.T
}

func inLobby(t *testing.T, cfg room.Config, test func(*lobby)) {
	t.Helper()
	onSimulatedTime(t, func(t *testing.T) {
		l := &lobby{boot(t, t.TempDir()), t}
		cfg.RoomID, cfg.Persistent = "r", true
		l.create(t, cfg)
		test(l)
	})
}

// crash continues on a node that has only the disk of this one.
func (l *lobby) crash() {
	synctest.Wait()
	l.node = afterCrash(l.t, l.node)
}

func (l *lobby) adds(cfg room.PeerConfig, want error) room.Peer {
	l.t.Helper()
	p, err := l.AddPeer(l.t.Context(), "r", cfg)
	if !errors.Is(err, want) {
		l.t.Fatalf("add: %v, want %v", err, want)
	}
	return p
}

type ticketSocket struct {
	fakeSocket
	ticket admit.Ticket
	agent  bool
}

func (s *ticketSocket) Ticket() admit.Ticket { return s.ticket }
func (s *ticketSocket) Client() room.Client  { return room.Client{Agent: s.agent} }

func (l *lobby) joins(peer string, ticket admit.Ticket, want error) room.PeerSession {
	l.t.Helper()
	session, err := l.Join(l.t.Context(), "r", peer, &ticketSocket{ticket: ticket})
	if !errors.Is(err, want) {
		l.t.Fatalf("join with %+v: %v, want %v", ticket, err, want)
	}
	return session
}

func (l *lobby) host(c admit.Command) {
	l.t.Helper()
	must(l.t, l.Moderate(l.t.Context(), "r", room.HostAction{Command: c}))
}

func (l *lobby) turnOn(setting string) {
	l.host(admit.Command{Tool: admit.Configure, Settings: map[string]int{setting: 1}})
}

func (l *lobby) peers() []room.Peer {
	r, err := l.Get(l.t.Context(), "r")
	must(l.t, err)
	return r.Peers
}

func guestNamed(id string, step admit.Step) room.PeerConfig {
	return room.PeerConfig{Invited: true, GuestID: id, Step: step}
}

// tokenFor is the request of a join token that is signed a moment later.
func tokenFor(subject string) room.PeerConfig {
	time.Sleep(10 * time.Millisecond)
	return room.PeerConfig{Identity: room.Identity{Subject: subject}, Issued: time.Now().UnixMilli(), Step: admit.Connect}
}

func TestLockOutlastsACrash(t *testing.T) {
	inLobby(t, room.Config{}, func(l *lobby) {
		l.turnOn(admit.Locked)
		l.crash()
		for _, cfg := range []room.PeerConfig{{}, guestNamed("g", admit.Connect), tokenFor("ana")} {
			l.adds(cfg, admit.ErrLocked)
		}
		l.adds(room.PeerConfig{Entry: admit.Entry{Exempt: true}}, nil)
		agent := l.adds(room.PeerConfig{Identity: room.Identity{Agent: true}, SampleRate: 16000}, nil)
		l.joins(agent.ID, admit.Ticket{}, room.ErrPeerType)
	})
}

func TestWaitingRoomAdmitsAGuestOnce(t *testing.T) {
	inLobby(t, room.Config{}, func(l *lobby) {
		l.turnOn(admit.WaitingRoom)
		l.adds(guestNamed("g", admit.Announce), nil)
		l.adds(tokenFor("ana"), admit.ErrWaiting)
		if len(l.peers()) > 0 {
			l.t.Fatalf("added without the host: %+v", l.peers())
		}
		l.host(admit.Command{Tool: admit.Admit, Target: "ana"})
		must(l.t, l.DeletePeer(l.t.Context(), "r", l.adds(tokenFor("ana"), nil).ID))
		l.adds(tokenFor("ana"), admit.ErrWaiting)
	})
}

func TestPeerOfTheBackendWaitsForTheHost(t *testing.T) {
	inLobby(t, room.Config{PeerDisconnectedTimeout: new(5)}, func(l *lobby) {
		l.turnOn(admit.WaitingRoom)
		cfg := room.PeerConfig{Identity: room.Identity{Subject: "ana"}}
		l.adds(cfg, nil)
		time.Sleep(6 * time.Second) // a timeout must not count as an admission
		p := l.adds(cfg, nil)
		l.crash()
		l.joins(p.ID, admit.Ticket{}, admit.ErrWaiting)
		l.host(admit.Command{Tool: admit.Admit, Target: p.ID})
		if _, err := l.Join(l.t.Context(), "r", p.ID, &ticketSocket{agent: true}); !errors.Is(err, room.ErrPeerType) {
			l.t.Errorf("as an agent: %v", err)
		}
		l.joins(p.ID, admit.Ticket{}, nil)
	})
}

func TestTokensOfGuestsEndWithTheirPeerOrRoom(t *testing.T) {
	inLobby(t, room.Config{}, func(l *lobby) {
		for _, id := range []string{"first", "second"} {
			must(l.t, l.DeletePeer(l.t.Context(), "r", l.adds(guestNamed(id, admit.Connect), nil).ID))
			time.Sleep(room.InvitedTimeout * time.Second)
		}
		l.crash()
		l.adds(guestNamed("first", admit.Connect), room.ErrTokenRevoked)

		cfg := guestNamed("third", admit.Connect)
		life, err := l.Life(l.t.Context(), "r")
		must(l.t, err)
		cfg.Life = life - 1
		l.adds(cfg, room.ErrNotFound)
		cfg.Life = life
		l.adds(cfg, nil)
	})
}

func TestPlaceIsHeldUntilTheJoin(t *testing.T) {
	inLobby(t, room.Config{MaxPeers: new(1)}, func(l *lobby) {
		l.adds(tokenFor("ana"), nil)
		l.adds(tokenFor("ben"), room.ErrPeerLimit)
		time.Sleep(admit.Hold)
		l.adds(tokenFor("ben"), nil)
	})
}

func TestExpiredTokenContinuesOnlyItsSession(t *testing.T) {
	inLobby(t, room.Config{}, func(l *lobby) {
		id, own := l.adds(room.PeerConfig{}, nil).ID, admit.Session{Key: "own"}
		expired := admit.Ticket{Session: own, Expired: true}
		end := func(s room.PeerSession, reason room.Disconnect) {
			s.Gone(reason)
			synctest.Wait()
		}
		l.joins(id, expired, admit.ErrNoSession)
		end(l.joins(id, admit.Ticket{Session: own}, nil), room.ConnectionLost)
		l.crash()
		l.joins(id, admit.Ticket{Key: "other", Expired: true}, admit.ErrNoSession)
		end(l.joins(id, expired, nil), room.Left)
		l.joins(id, expired, admit.ErrNoSession)

		end(l.joins(id, admit.Ticket{Session: own}, nil), room.ConnectionLost)
		time.Sleep(admit.Grace)
		l.joins(id, expired, admit.ErrNoSession)
	})
}

func TestOnlyANewerTokenReplacesAClient(t *testing.T) {
	inLobby(t, room.Config{}, func(l *lobby) {
		id := l.adds(room.PeerConfig{}, nil).ID
		l.joins(id, admit.Ticket{Issued: 5}, nil)
		l.joins(id, admit.Ticket{Issued: 6}, room.ErrPeerConnected)
		l.joins(id, admit.Ticket{Issued: 4, Replace: true}, room.ErrPeerConnected)
		l.joins(id, admit.Ticket{Issued: 6, Replace: true}, nil)
	})
}

func TestTokenThatHasNotJoinedChangesNoConnectedPeer(t *testing.T) {
	inLobby(t, room.Config{}, func(l *lobby) {
		l.joins(l.adds(tokenFor("ana"), nil).ID, admit.Ticket{}, nil)
		for _, step := range []admit.Step{admit.Find, admit.Connect, ""} {
			cfg := tokenFor("ana")
			cfg.Step, cfg.Permissions.SendMessages = step, new(true)
			if p := l.adds(cfg, nil); p.Permissions.Effective().SendMessages != (step == "") {
				l.t.Errorf("step %q: %+v", step, p.Permissions.Effective())
			}
			cfg.Permissions, cfg.Identity.Attributes = room.Permissions{}, `{"role":"host"}`
			if p := l.adds(cfg, nil); (p.Identity == cfg.Identity) != (step == "") {
				l.t.Errorf("step %q: %+v", step, p.Identity)
			}
		}
	})
}

func TestRestrictionOutlastsACrashOfThePeer(t *testing.T) {
	inLobby(t, room.Config{}, func(l *lobby) {
		old := tokenFor("ana")
		id := l.adds(old, nil).ID
		must(l.t, l.Moderate(l.t.Context(), "r", room.SetPermissions{Peer: id, Permissions: room.Publishing(false)}))
		l.joins(id, admit.Ticket{}, nil).Receive([]byte("panic"))
		synctest.Wait()
		l.adds(old, room.ErrTokenRevoked)
	})
}

func TestRoomKnowsHowFarTheBackendsClockIsAhead(t *testing.T) {
	inLobby(t, room.Config{}, func(l *lobby) {
		cfg := tokenFor("ana")
		cfg.Issued += 30_000
		l.adds(cfg, nil)
		time.Sleep(time.Second)
		times, err := l.TokenTimes(l.t.Context(), "r", "")
		if until := times.Removed(time.Now()); until != cfg.Issued+1000 || err != nil {
			l.t.Errorf("a deletion revokes until %d ms after the token: %v", until-cfg.Issued, err)
		}
	})
}

func TestOnlyTheHostMakesAViewerVisible(t *testing.T) {
	inLobby(t, room.Config{}, func(l *lobby) {
		viewer := func() room.PeerConfig {
			cfg := tokenFor("ana")
			must(l.t, cfg.ReadHidden(true))
			return cfg
		}
		p := l.adds(viewer(), nil)
		if may := p.Permissions.Effective(); !p.Identity.Hidden || may.PublishAudio || may.PublishVideo || may.PublishScreen {
			l.t.Fatalf("%+v may %+v", p, may)
		}
		for _, grant := range []room.Permissions{{PublishAudio: new(true)}, {PublishVideo: new(true)}, {PublishScreen: new(true)}} {
			err := l.Moderate(l.t.Context(), "r", room.SetPermissions{Peer: p.ID, Permissions: grant})
			if !errors.Is(err, room.ErrHiddenViewer) || (&room.PeerConfig{Permissions: grant}).ReadHidden(true) == nil {
				l.t.Errorf("a viewer gets %+v: %v", grant, err)
			}
		}
		must(l.t, l.Moderate(l.t.Context(), "r", room.SetPermissions{Peer: p.ID, Permissions: room.Permissions{SendMessages: new(true)}}))
		for _, step := range []admit.Step{admit.Connect, admit.Find} {
			visible := tokenFor("ana")
			visible.Step = step
			l.adds(visible, room.ErrIdentityTaken)
		}
		l.host(admit.Command{Tool: admit.Promote, Target: p.ID})
		if p = l.adds(viewer(), nil); p.Identity.Hidden || !p.Permissions.Effective().PublishAudio {
			l.t.Errorf("a viewer's token undoes the promotion: %+v", p)
		}
	})
}

func TestOverridingTokenReplacesAPeerButNoAgent(t *testing.T) {
	inLobby(t, room.Config{}, func(l *lobby) {
		before := l.adds(tokenFor("ana"), nil)
		l.adds(room.PeerConfig{Identity: room.Identity{Subject: "bot", Agent: true}, SampleRate: 16000}, nil)
		l.adds(tokenFor("bot"), room.ErrIdentityTaken)
		for step, hidden := range map[admit.Step]bool{admit.Connect: false, admit.Find: true} {
			cfg := tokenFor("ana")
			cfg.Step, cfg.Entry.Overrides, cfg.Identity.Hidden = step, true, hidden
			if p := l.adds(cfg, nil); p.ID != before.ID {
				l.t.Errorf("step %q, hidden = %t: the peer is replaced", step, hidden)
			}
		}
		for subject, want := range map[string]error{"ana": nil, "bot": room.ErrIdentityTaken} {
			cfg := tokenFor(subject)
			cfg.Entry.Overrides, cfg.Identity.Hidden = true, true
			if p := l.adds(cfg, want); p.ID == before.ID || len(l.peers()) != 2 {
				l.t.Errorf("%s: %+v", subject, l.peers())
			}
		}
	})
}

func TestDeniedPeerIsRemovedAndStaysOut(t *testing.T) {
	inLobby(t, room.Config{}, func(l *lobby) {
		l.turnOn(admit.WaitingRoom)
		cfg := room.PeerConfig{Identity: room.Identity{Subject: "eve"}}
		id := l.adds(cfg, nil).ID
		l.host(admit.Command{Tool: admit.Deny, Target: id})
		l.joins(id, admit.Ticket{}, room.ErrPeerNotFound)
		l.adds(cfg, admit.ErrDenied)
		if err := l.Moderate(l.t.Context(), "r", room.HostAction{Command: admit.Command{Tool: admit.Admit, Target: id}}); !errors.Is(err, room.ErrPeerNotFound) {
			l.t.Errorf("admitting the removed peer: %v", err)
		}
	})
}

func TestGuestsTokenUndoesNoRestriction(t *testing.T) {
	inLobby(t, room.Config{}, func(l *lobby) {
		cfg := guestNamed("g", admit.Connect)
		cfg.Permissions.SendMessages = new(true)
		l.adds(cfg, nil)
		must(l.t, l.Moderate(l.t.Context(), "r", room.SetPermissions{Peer: "g", Permissions: room.Permissions{SendMessages: new(false)}}))
		if p := l.adds(cfg, nil); p.Permissions.Effective().SendMessages || len(l.peers()) != 1 {
			l.t.Errorf("%+v", l.peers())
		}
	})
}

func TestHeldPlaceIsRenewedForAKnownPeer(t *testing.T) {
	inLobby(t, room.Config{MaxPeers: new(1)}, func(l *lobby) {
		l.adds(tokenFor("ana"), nil)
		time.Sleep(admit.Hold)
		l.adds(tokenFor("ana"), nil)
		l.adds(tokenFor("ben"), room.ErrPeerLimit)
	})
}

func TestRestrictionOfATokenOutlastsACrash(t *testing.T) {
	inLobby(t, room.Config{}, func(l *lobby) {
		l.adds(tokenFor("ana"), nil)
		synctest.Wait()
		cfg := tokenFor("ana")
		cfg.Step, cfg.Permissions.Subscribe = "", new(false)
		l.adds(cfg, nil)
		if l.crash(); l.peers()[0].Permissions.Effective().Subscribe {
			l.t.Error("the peer may subscribe again")
		}
	})
}

func TestViewersDoNotCountForJoinMutedAbove(t *testing.T) {
	inLobby(t, room.Config{}, func(l *lobby) {
		l.turnOn(admit.JoinMutedAbove)
		l.adds(room.PeerConfig{Identity: room.Identity{Hidden: true}}, nil)
		for _, want := range []bool{false, true} {
			found, err := l.ask(l.t.Context(), "r", findPeer{id: l.adds(room.PeerConfig{}, nil).ID})
			if must(l.t, err); slices.Contains(found.(*member).currentRules().Muted, mutes.AllAudio) != want {
				l.t.Errorf("peer %d: want muted = %t", len(l.peers()), want)
			}
		}
	})
}

func TestFalseIsNeitherExemptNorHidden(t *testing.T) {
	for given, want := range map[any]bool{nil: false, false: false, true: true} {
		cfg := room.PeerConfig{Permissions: room.Publishing(false)}
		if err := errors.Join(cfg.ReadExempt(given), cfg.ReadHidden(given)); err != nil || cfg.Entry.Exempt != want || cfg.Identity.Hidden != want {
			t.Errorf("%v: %+v, %v", given, cfg, err)
		}
	}
}
