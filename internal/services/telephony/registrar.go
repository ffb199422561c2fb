package telephony

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/sip"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

const (
	claimsRequest = "phone_registrations"
	// claimPeriod is how often the nodes compare their claims while a trunk registers, and idlePeriod how
	// often a node otherwise looks for such a trunk.
	claimPeriod = 2 * time.Second
	idlePeriod  = 10 * time.Second
	// takeoverDelay is how long a node that does not respond keeps its registrations.
	takeoverDelay = 15 * time.Second
)

// claim is a node's offer to register an account.
type claim struct {
	Node     string
	Inbound  bool `json:",omitempty"` // it takes the account's calls
	Draining bool `json:",omitempty"`
	Held     bool `json:",omitempty"` // it has begun to register, and has not unregistered since
}

// compare puts the better claim first. An account stays at its node unless another one serves it better.
func (c claim) compare(o claim) int {
	first := func(a, b bool) int {
		switch {
		case a == b:
			return 0
		case a:
			return -1
		}
		return 1
	}
	return cmp.Or(first(c.Inbound, o.Inbound), first(!c.Draining, !o.Draining), first(c.Held, o.Held), cmp.Compare(c.Node, o.Node))
}

// claims is the response to claimsRequest.
type claims struct {
	Run      nodes.Run
	Accounts map[string]claim

	at time.Time // of its arrival
}

// binding is an account that this node registers.
type binding struct {
	*sip.Registration
	trunk     Trunk
	written   int64 // see registrar.written
	stop      context.CancelFunc
	contested bool // another node has had it too
}

func (b *binding) ended() bool {
	select {
	case <-b.Done:
		return true
	default:
		return false
	}
}

// registrar registers each account from one node, because many providers keep only the latest binding.
// Every node computes the best claim, and its owner begins once no other node holds the account.
// During a network partition, one node on each side registers.
type registrar struct {
	service *Service
	wake    chan struct{}
	idle    atomic.Bool       // its latest round found no trunk that registers
	others  map[string]claims // by node; only run uses it

	mu       sync.Mutex
	started  bool
	dialIn   bool
	bindings map[string]*binding // by account
	// unstarted has the accounts that could not begin to register in the latest round.
	unstarted map[string]error
}

// account identifies the registration that trunks of both directions may share.
func (t Trunk) account() string { return t.Username + "@" + strings.ToLower(t.Address) }

// registersLike reports whether two trunks of one account have the same credentials and connection.
func (t Trunk) registersLike(o Trunk) bool {
	return t.Password == o.Password && t.AuthUsername == o.AuthUsername && t.CertificateFingerprint == o.CertificateFingerprint &&
		t.outgoing().Transport == o.outgoing().Transport
}

// written has the time at which a trunk of each account was last written.
func (r *registrar) written() map[string]int64 {
	times := map[string]int64{}
	for _, row := range r.service.trunks.Local(sharedrecord.Selection{}) {
		_ = run.Item("trunk", row.Value.ID, func() {
			if account := row.Value.account(); !row.Deleted && row.Value.Register {
				times[account] = max(times[account], row.At)
			}
		})
	}
	return times
}

func (r *registrar) nudge() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// claims returns this node's, and the trunk of each account that it can register.
func (r *registrar) claims() (claims, map[string]Trunk) {
	o, trunks := r.service.options, map[string]Trunk{}
	all := opened(r.service.trunks.Having(termRegisters))
	r.mu.Lock()
	defer r.mu.Unlock()
	own := claims{Run: o.Records.Nodes.Self(), Accounts: map[string]claim{}}
	for _, t := range all {
		_ = run.Item("trunk", t.ID, func() {
			inbound := t.Direction == Inbound
			if inbound && r.started && !r.dialIn {
				r.service.refusals.Log(slog.LevelWarn, "dial-in", "this node cannot register an inbound trunk without FJ_SIP_DIAL_IN", "trunk_id", t.ID)
			}
			if _, known := trunks[t.account()]; r.started && (inbound && r.dialIn || !inbound && !known) {
				trunks[t.account()] = t
				own.Accounts[t.account()] = claim{Node: own.Run.Node, Inbound: inbound, Draining: o.Draining() || o.Group.Context().Err() != nil}
			}
		})
	}
	for account, b := range r.bindings {
		if c, wanted := own.Accounts[account]; wanted && !b.ended() {
			c.Held = true
			own.Accounts[account] = c
		}
	}
	return own, trunks
}

// serve takes true if this node has the best claim to an account that no node holds.
func (r *registrar) serve(_ context.Context, args []byte) ([]byte, error) {
	own, _ := r.claims()
	if string(args) == "true" || len(own.Accounts) > 0 && r.idle.CompareAndSwap(true, false) {
		r.nudge()
	}
	return json.Marshal(own)
}

func (r *registrar) run(ctx context.Context, dialIn bool) error {
	if r.service.options.Records.Nodes.Self().Node != "" { // until it has found the other nodes, it would take all their accounts
		select {
		case <-ctx.Done():
		case <-time.After(2 * claimPeriod):
		}
	}
	r.mu.Lock()
	r.started, r.dialIn = true, dialIn
	r.mu.Unlock()
	for ctx.Err() == nil {
		period := run.Coarse(idlePeriod)
		busy := r.reconcile(ctx)
		r.idle.Store(!busy)
		if busy {
			period = claimPeriod
		}
		select {
		case <-ctx.Done():
		case <-r.wake:
		case <-time.After(period):
		}
	}
	return nil
}

// reconcile reports whether this node has claims or bindings.
func (r *registrar) reconcile(ctx context.Context) (busy bool) {
	if own, _ := r.claims(); len(own.Accounts) > 0 {
		r.gather(ctx)
	}
	own, trunks := r.claims()
	for _, node := range r.apply(ctx, own, trunks) {
		limited, cancel := context.WithTimeout(ctx, claimPeriod)
		_, _ = r.service.options.Records.Nodes.Ask(limited, node, claimsRequest, []byte("true")) // else its next round follows
		cancel()
	}
	return len(own.Accounts) > 0 || r.count(func(*binding) bool { return true }) > 0
}

// gather updates others. Of a node that has not responded, only the accounts that it holds remain.
func (r *registrar) gather(ctx context.Context) {
	cluster := r.service.options.Records.Nodes
	ctx, cancel := context.WithTimeout(ctx, claimPeriod)
	defer cancel()
	responses, _ := nodes.Gather[claims](ctx, cluster, claimsRequest, []byte("false"), nodes.CodeUnsupported)
	maps.DeleteFunc(r.others, func(_ string, c claims) bool {
		maps.DeleteFunc(c.Accounts, func(_ string, c claim) bool { return !c.Held })
		return time.Since(c.at) > takeoverDelay || cluster.Lost(c.Run)
	})
	for _, c := range responses {
		c.at = time.Now()
		r.others[c.Run.Node] = c
	}
}

// apply starts and stops bindings. It returns the other nodes that should start one.
func (r *registrar) apply(ctx context.Context, own claims, trunks map[string]Trunk) (due []string) {
	written := r.written()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unstarted = map[string]error{}
	maps.DeleteFunc(r.bindings, func(account string, b *binding) bool {
		t, wanted := trunks[account]
		if wanted {
			_ = run.Item("trunk", t.ID, func() { wanted = t.registersLike(b.trunk) })
		}
		if !wanted {
			b.stop()
		}
		return b.ended()
	})
	for account, mine := range own.Accounts {
		_ = run.Item("trunk", trunks[account].ID, func() {
			best, heldElsewhere := mine, false
			for _, other := range r.others {
				if c, ok := other.Accounts[account]; ok {
					best, heldElsewhere = slices.MinFunc([]claim{best, c}, claim.compare), heldElsewhere || c.Held
				}
			}
			switch b := r.bindings[account]; {
			case b != nil && best != mine:
				b.stop()
			case b != nil:
				if b.contested && !heldElsewhere { // the other node may have replaced or removed this one's binding
					b.Renew()
				}
				if written[account] > b.written && b.Failure() != nil { // it may be waiting for minutes
					b.Renew()
				}
				b.contested, b.written = heldElsewhere, written[account]
			case heldElsewhere:
			case best == mine:
				r.start(ctx, trunks[account], written[account])
			case !slices.Contains(due, best.Node):
				due = append(due, best.Node)
			}
		})
	}
	return due
}

// start is called with r.mu held.
func (r *registrar) start(ctx context.Context, t Trunk, written int64) {
	o := r.service.options
	ctx, stop := context.WithCancel(ctx)
	registration, err := o.Agent.Register(ctx, t.outgoing())
	if err != nil {
		stop()
		r.unstarted[t.account()] = err
		r.service.refusals.Log(slog.LevelWarn, "register", "a trunk cannot register", "trunk_id", t.ID, "reason", err)
		return
	}
	r.bindings[t.account()] = &binding{Registration: registration, trunk: t, written: written, stop: stop}
}

// delivers reports whether a call comes from the registrar at which this node has registered a trunk.
func (r *registrar) delivers(t Trunk, i *sip.Invite) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	b := r.bindings[t.account()]
	return b != nil && b.Delivers(i)
}

// choose returns the trunk of a call, of several that register and could take it. That is the one whose
// connection has carried the call, or else the oldest.
func (r *registrar) choose(trunks []Trunk, i *sip.Invite) Trunk {
	if at := slices.IndexFunc(trunks, func(t Trunk) bool { return r.carries(t, i) }); at >= 0 {
		return trunks[at]
	}
	if len(trunks) > 1 {
		r.service.refusals.Log(slog.LevelWarn, "ambiguous", "a call matches several registered trunks, and the oldest takes it; give each trunk its own numbers",
			"trunk_id", trunks[0].ID, "other_trunk_id", trunks[1].ID, "called", i.To[0], "sip_call_id", i.CallID())
	}
	return trunks[0]
}

func (r *registrar) carries(t Trunk, i *sip.Invite) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	b := r.bindings[t.account()]
	return b != nil && b.Carries(i)
}

func (r *registrar) count(matches func(*binding) bool) (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, b := range r.bindings {
		if !b.ended() && matches(b) {
			n++
		}
	}
	return n
}
