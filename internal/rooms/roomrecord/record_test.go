package roomrecord

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
)

// desk is a record with a clock that a test sets.
type desk struct {
	Record
	clock Clock
	now   time.Time
}

func newDesk(cfg room.Config) *desk {
	d := &desk{ID: "r", clock: Clock{Node: Local}, now: time.Unix(1e9, 0)}
	cfg.RoomID = "r"
	e := d.edit()
	_ = e.Create(cfg, e.Stamp())
	return d
}

func (d *desk) edit() *Edit {
	return &Edit{Record: &d.Record, Clock: &d.clock, Now: d.now}
}

func (d *desk) report(peer string, event room.Event) {
	if e, p := d.edit(), d.Entry(peer); p != nil && event == nil {
		e.TakeReport(peer, p.Presence.Next(e.Stamp(), Local, "", d.now))
	} else if p != nil {
		e.TakeReport(peer, p.Presence.After(event, ""))
	}
}

func never(*PeerState) bool { return false }

func TestIndexEqualsACount(t *testing.T) {
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 0))
		d := newDesk(room.Config{MaxPeers: new(6), PeerDisconnectedTimeout: new(40)})
		for step := range 300 {
			e, peer := d.edit(), fmt.Sprint("p", random.IntN(step+1)/4)
			who := room.Identity{Subject: []string{"", "ana", "ben"}[random.IntN(3)], Hidden: random.IntN(4) == 0}
			switch random.IntN(11) {
			case 0, 1, 2:
				who.Attributes = []room.Attributes{"", `{"kind":"bot"}`}[random.IntN(2)]
				_, _ = e.AddPeer(peer, room.PeerConfig{Identity: who, Invited: step%2 == 0, GuestID: peer})
			case 3:
				d.report(peer, nil)
			case 4:
				d.report(peer, []room.Event{room.PeerDisconnected{}, room.PeerCrashed{}}[random.IntN(2)])
			case 5:
				_ = e.RemovePeer(peer, "")
			case 6:
				_ = e.Do(room.SetIdentity{Peer: peer, Subject: who.Subject, Attributes: map[string]any{"kind": nil}})
			case 7:
				_ = e.Do(room.Retain{Peer: peer})
			case 8:
				_ = e.Do(room.SetAttributes{Changes: map[string]string{roomattr.Auxiliary: []string{"", "kind=bot"}[random.IntN(2)]}})
			case 9:
				_ = e.Do(room.HostAction{Command: admit.Command{Tool: admit.Promote, Target: peer}})
			default:
				d.now = d.now.Add(25 * time.Second)
				d.edit().Tick()
				d.edit().Forget(never, never)
			}
			if got, want := describeIndex(&d.index), describeIndex(recount(&d.Record)); got != want {
				t.Fatalf("seed %d, step %d:\n%s, want\n%s", seed, step, got, want)
			}
		}
	}
}

func recount(s *Record) *index {
	x := &index{gone: map[*PeerState]struct{}{}, subjects: map[string][]*PeerState{}}
	count := func(n *int, counts bool) {
		if counts {
			*n++
		}
	}
	for _, p := range s.sorted() {
		if subject := p.Identity.Value.Subject; subject != "" {
			x.subjects[subject] = append(x.subjects[subject], p)
		}
		if !p.Visible() {
			x.gone[p] = struct{}{}
			continue
		}
		if x.present = append(x.present, p); !p.Connected() {
			if x.away = append(x.away, p); p.Invited || p.Signed {
				x.yielding = append(x.yielding, p)
			}
		}
		for list, has := range map[*peerList]bool{
			&x.connected: p.Connected(), &x.aliased: p.Aliases.anyOn(),
			&x.invited: !p.Connected() && p.Invited, &x.waiting: !p.Connected() && p.Snapshot().Waiting,
		} {
			if has {
				*list = append(*list, p)
			}
		}
		count(&x.placed, !s.Auxiliary(&p.Peer))
		count(&x.occupants, !s.Auxiliary(&p.Peer) && p.Connected())
		count(&x.participants, !p.Snapshot().Identity.Hidden)
		count(&x.keyed, p.Keyed)
		count(&x.persons, p.Connected() && p.isPerson())
	}
	return x
}

func describeIndex(x *index) string {
	ids := func(list []*PeerState) (ids []string) {
		for _, p := range list {
			ids = append(ids, p.ID)
		}
		return ids
	}
	subjects := map[string][]string{}
	for subject, list := range x.subjects {
		subjects[subject] = slices.Sorted(slices.Values(ids(list)))
	}
	return fmt.Sprint(ids(x.present), ids(x.away), ids(x.yielding), ids(x.connected), ids(x.aliased), ids(x.invited), ids(x.waiting),
		len(x.gone), subjects, x.placed, x.occupants, x.participants, x.keyed, x.persons)
}

type mapDisk map[string][]byte

func (d mapDisk) Replace(id room.ID, records map[string][]byte) {
	clear(d)
	d.Update(id, records)
}

func (d mapDisk) Update(_ room.ID, records map[string][]byte) {
	maps.Copy(d, records)
	maps.DeleteFunc(d, func(_ string, value []byte) bool { return value == nil })
}

func TestTombstoneOfAPeerHasNoPersonalData(t *testing.T) {
	d, disk := newDesk(room.Config{Persistent: true, PeerDisconnectedTimeout: new(10)}), mapDisk{}
	change := func(rule func(*Edit)) {
		e := d.edit()
		rule(e)
		e.Save(disk)
	}
	for _, id := range []string{"removed", "expired"} {
		change(func(e *Edit) {
			_, _ = e.AddPeer(id, room.PeerConfig{Metadata: "secret", Region: "secret", Identity: room.Identity{Subject: id, Attributes: `{"a":"secret"}`}})
		})
		d.report(id, nil)
		d.report(id, room.PeerMetadataUpdated{Metadata: "secret too"})
		d.report(id, room.PeerDisconnected{})
	}
	change(func(e *Edit) { _ = e.RemovePeer("removed", "secret reason") })
	if text := string(disk[peerRecord+"removed"]); text == "" || strings.Contains(text, "secret") {
		t.Errorf("on disk: %s", text)
	}
	for range 2 {
		d.now = d.now.Add(Remember)
		change(func(e *Edit) {
			e.Tick()
			e.Forget(func(*PeerState) bool { return true }, never)
		})
	}
	if text := string(encode(d.Whole())) + fmt.Sprintf("%s", disk); d.Size() != 2 || strings.Contains(text, "secret") {
		t.Errorf("%d tombstones: %s", d.Size(), text)
	}
	if _, err := d.edit().AddPeer("next", room.PeerConfig{Identity: room.Identity{Subject: "removed"}, Issued: 1}); !errors.Is(err, room.ErrTokenRevoked) {
		t.Errorf("the removed identity's token: %v", err)
	}
}

func TestGuestWhosePeerHasCrashedJoinsAgain(t *testing.T) {
	d, guest := newDesk(room.Config{}), room.PeerConfig{Invited: true, GuestID: "g", Step: admit.Connect}
	var events []string
	note := func(e *Edit) {
		for _, n := range e.Effects.Notifications {
			events = append(events, fmt.Sprintf("%T", n.Event))
		}
	}
	_, _ = d.edit().AddPeer("g", guest)
	d.report("g", nil)
	e := d.edit()
	e.TakeReport("g", d.Entry("g").Presence.After(room.PeerCrashed{}, ""))
	_, err := e.AddPeer("g", guest)
	e.Now = e.Now.Add(admit.Grace)
	e.Tick()
	if note(e); err != nil || fmt.Sprint(events) != "[room.PeerCrashed room.PeerAdded room.PeerDeleted]" {
		t.Error(events, err)
	}
}

// The logical clock follows any node that was ever ahead, and a disk keeps it.
func TestRemovalAdmitsLaterTokensWhateverTheLogicalClock(t *testing.T) {
	d := newDesk(room.Config{})
	d.clock.Witness(d.now.Add(2 * time.Hour).UnixMicro())
	token := room.PeerConfig{Identity: room.Identity{Subject: "ana"}, Issued: d.now.UnixMilli()}
	_, _ = d.edit().AddPeer("first", token)
	_ = d.edit().RemovePeer("first", "")
	_, old := d.edit().AddPeer("second", token)
	token.Issued++
	if _, fresh := d.edit().AddPeer("second", token); !errors.Is(old, room.ErrTokenRevoked) || fresh != nil {
		t.Errorf("the old token: %v; a new one: %v", old, fresh)
	}
}

// BenchmarkAddPeer shows that the time does not depend on the size of the room.
func BenchmarkAddPeer(b *testing.B) {
	for _, size := range []int{100, 10_000} {
		b.Run(fmt.Sprint(size, " peers"), func(b *testing.B) {
			d, n := newDesk(room.Config{MaxPeers: new(2 * size), PeerDisconnectedTimeout: new(60)}), 0
			add := func() string {
				n++
				p, err := d.edit().AddPeer(strconv.Itoa(n), room.PeerConfig{Identity: room.Identity{Subject: strconv.Itoa(n)}})
				if err != nil {
					b.Fatal(err)
				}
				return p.ID
			}
			for range size {
				add()
			}
			for b.Loop() {
				d.Drop(d.Entry(add()))
			}
		})
	}
}
