package domain

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// fleet is a cluster with up to 250 ms between its nodes, and one node of an older release. Its
// CA needs a response from one node per record.
type fleet struct {
	*world
	plain, unlinked bool

	// world.mu guards these.
	random *rand.Rand
	live   map[string]*member
	silent []string
	placed int     // orders, including those that fail
	holder *member // of the last order
	leaked bool    // a key has crossed a plain link
}

type member struct {
	*fleet
	m        *Manager
	run      nodes.Run
	handlers map[string]func(context.Context, []byte) ([]byte, error)
	stop     func()
}

func simulateFleet(t *testing.T, f func(*fleet)) {
	t.Helper()
	for seed := range uint64(5) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			simulate(t, func(w *world) {
				w.lifetime = 9 * time.Minute
				f(&fleet{world: w, random: rand.New(rand.NewPCG(seed, 0)), live: map[string]*member{}})
			})
		})
	}
}

func (f *fleet) upTo(limit time.Duration) (d time.Duration) {
	f.set(func() { d = time.Duration(f.random.Int64N(int64(limit))) })
	return d
}

func (f *fleet) all() (list []*member) {
	f.set(func() {
		for _, n := range f.live {
			list = append(list, n)
		}
	})
	return list
}

func (f *fleet) add(i int, cfg config.Config) *member {
	log := slog.New(slog.DiscardHandler)
	ctx, cancel := context.WithCancel(f.t.Context())
	n := &member{fleet: f, run: nodes.Run{Node: fmt.Sprint("n", i), Creation: uint32(f.upTo(time.Second))}}
	a := resolve(ctx, cfg, func(context.Context, string) ([]netip.Addr, error) { return f.records, nil },
		func() []netip.Addr { return addrs(fmt.Sprint("192.0.2.", i)) })
	var err error
	n.m, err = newManager(cfg, n, a, log)
	must(f.t, err)
	if !f.unlinked {
		n.handlers = n.m.Share(n, !f.plain)
	}
	var running sync.WaitGroup
	n.stop = sync.OnceFunc(func() {
		f.set(func() { delete(f.live, n.run.Node) })
		cancel()
		running.Wait()
	})
	f.set(func() { f.live[n.run.Node] = n })
	running.Go(func() { n.m.Run(ctx, true) })
	f.t.Cleanup(n.stop)
	return n
}

func (f *fleet) addThree(apart time.Duration) {
	for i := range 3 {
		f.pass(f.upTo(apart))
		f.add(i+1, settings(f.t))
	}
}

// agree checks that all nodes serve and store the same valid certificate.
func (f *fleet) agree(issued int) {
	f.t.Helper()
	all := f.all()
	for _, n := range all {
		must(f.t, n.m.Ready())
		f.expect(n.m, issued, "")
		stored, _, _ := n.m.store.load()
		if want := served(f.t, all[0].m); stored == nil || !bytes.Equal(stored.Leaf.Raw, want) || !bytes.Equal(served(f.t, n.m), want) {
			f.t.Errorf("%s has another certificate", n.run.Node)
		}
	}
}

func (f *fleet) lastOrder() (n *member, placed int) {
	f.set(func() { n, placed = f.holder, f.placed })
	return n, placed
}

func (n *member) issue(ctx context.Context, o order) ([]byte, error) {
	n.set(func() { n.holder, n.placed = n, n.placed+1 })
	challenge := acme.Challenge{Token: fmt.Sprint(int64(n.upTo(time.Hour))), KeyAuthorization: "proof"}
	if err := o.solver.Present(ctx, challenge); err != nil {
		return nil, err
	}
	responses := 0
	for _, other := range n.all() {
		w := httptest.NewRecorder()
		other.m.Challenges(http.NotFoundHandler()).ServeHTTP(w, httptest.NewRequest(http.MethodGet, challenge.HTTP01ResourcePath(), nil))
		if w.Body.String() == "proof" {
			responses++
		}
	}
	time.Sleep(3 * time.Second)
	if err := errors.Join(ctx.Err(), o.solver.CleanUp(ctx, challenge)); err != nil {
		return nil, err
	}
	if responses < len(n.records) {
		return nil, closedPort
	}
	o.challenge = acme.ChallengeTypeTLSALPN01 // the type that world counts
	return n.world.issue(ctx, o)
}

func (n *member) Self() nodes.Run     { return n.run }
func (n *member) Lost(nodes.Run) bool { return false }

func (*member) Expected() []nodes.Member { return nil }

func (n *member) Silent() (names []string) {
	n.set(func() { names = append(names, n.silent...) })
	return names
}

func (n *member) Others() (runs []nodes.Run) {
	for _, other := range n.all() {
		if other != n {
			runs = append(runs, other.run)
		}
	}
	return runs
}

func (n *member) Ask(ctx context.Context, node, request string, args []byte) ([]byte, error) {
	time.Sleep(n.upTo(250 * time.Millisecond))
	var other *member
	if n.set(func() { other = n.live[node] }); other == nil || ctx.Err() != nil {
		return nil, context.DeadlineExceeded
	}
	body, err := other.handlers[request](ctx, args)
	n.set(func() { n.leaked = n.leaked || n.plain && request == requestKeys && len(body) > 0 })
	time.Sleep(n.upTo(250 * time.Millisecond))
	return body, err
}

func (n *member) AskAll(ctx context.Context, request string, args []byte) []nodes.Reply {
	replies := []nodes.Reply{{Node: "old", Err: nodes.ErrUnsupported}}
	for _, run := range n.Others() {
		body, err := n.Ask(ctx, run.Node, request, args)
		replies = append(replies, nodes.Reply{Node: run.Node, Body: body, Err: err})
	}
	return replies
}

const threeRecords = "192.0.2.1 192.0.2.2 192.0.2.3"

func TestThreeNodesOrderOnce(t *testing.T) {
	for _, apart := range []time.Duration{1, 10 * time.Second} {
		simulateFleet(t, func(f *fleet) {
			f.records = addrs(threeRecords)
			f.addThree(apart)
			f.pass(20 * time.Second)
			f.agree(1)
			f.pass(7 * time.Minute)
			f.agree(2)
			if _, placed := f.lastOrder(); placed != 2 {
				f.t.Errorf("%d orders for two certificates", placed)
			}
		})
	}
}

func TestALateServerEndsTheBackoff(t *testing.T) {
	simulateFleet(t, func(f *fleet) {
		f.records = addrs(threeRecords)
		first, second := f.add(1, settings(f.t)), f.add(2, settings(f.t))
		f.pass(15 * time.Minute)
		f.expect(first.m, 0, "No such node has 192.0.2.3.")
		f.expect(second.m, 0, "No such node has 192.0.2.3.")
		if _, placed := f.lastOrder(); placed != 3 {
			f.t.Errorf("%d failed orders: the nodes do not share the backoff", placed)
		}
		f.add(3, settings(f.t))
		f.pass(20 * time.Second)
		f.agree(1)
	})
}

func TestNewNodesCopyTheCertificateAndRenewIt(t *testing.T) {
	simulateFleet(t, func(f *fleet) {
		_, stop := f.start()
		stop()
		f.add(2, settings(f.t))
		f.pass(f.upTo(5 * time.Second))
		first := f.add(1, f.cfg)
		f.add(3, settings(f.t))
		f.pass(5 * time.Second)
		f.agree(1)
		first.stop()
		f.pass(7 * time.Minute)
		f.agree(2)
		f.add(1, f.cfg)
		f.pass(time.Minute)
		f.agree(2)
	})
}

func TestTheLockHolderDies(t *testing.T) {
	simulateFleet(t, func(f *fleet) {
		f.addThree(1)
		var holder *member
		for ; holder == nil; holder, _ = f.lastOrder() {
			f.pass(time.Second)
		}
		f.set(func() { f.silent = []string{holder.run.Node} })
		holder.stop()
		f.pass(silenceLimit + 10*time.Second)
		f.agree(1)
	})
}

func TestSharedFolder(t *testing.T) {
	for _, unlinked := range []bool{false, true} {
		simulateFleet(t, func(f *fleet) {
			f.plain, f.unlinked = true, unlinked
			for i := range 3 {
				f.add(i+1, f.cfg)
				f.pass(f.upTo(time.Second))
			}
			f.pass(20 * time.Second)
			f.agree(1)
			f.pass(7 * time.Minute)
			f.agree(2)
		})
	}
}

func TestPlainLinksCarryNoKey(t *testing.T) {
	simulateFleet(t, func(f *fleet) {
		f.plain, f.records = true, addrs(threeRecords)
		f.addThree(1)
		f.pass(time.Minute)
		var problems string
		for _, n := range f.all() {
			must(f.t, n.m.Ready())
			problems += fmt.Sprint(n.m.Problems())
			_, _ = n.Ask(f.t.Context(), "n1", requestKeys, []byte(n.m.group.scope))
		}
		f.set(func() {
			if f.leaked || len(f.orders) != 3 || !strings.Contains(problems, "unencrypted links") {
				f.t.Errorf("leaked: %v, %d orders, problems %s", f.leaked, len(f.orders), problems)
			}
		})
	})
}

func TestOtherNamesAreIndependent(t *testing.T) {
	simulateFleet(t, func(f *fleet) {
		f.add(1, f.cfg)
		f.add(2, settings(f.t, "--domain=n2.example.com"))
		f.pass(20 * time.Second)
		for _, n := range f.all() {
			f.expect(n.m, 2, "")
			must(f.t, n.m.certificate().Leaf.VerifyHostname(n.m.cfg.Domain))
		}
	})
}
