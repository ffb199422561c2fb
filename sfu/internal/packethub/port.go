package packethub

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"log/slog"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/fjord-media/fjord/internal/rules/budget"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/packetbus"
	"github.com/fjord-media/fjord/sfu/internal/wakeups"
)

const (
	// packetRate is what a session may send of each kind of packet, in packetbus.Packet.Cost per second.
	packetRate = 4 << 20
	// packetRetry is far less than a sender's backlog lasts at that rate.
	packetRetry = 20 * time.Millisecond
	// reportPeriod is how often the bus learns of a client's backlog while that shrinks.
	reportPeriod = 50 * time.Millisecond
	// A packet costs a delivery for each receiver and each datagramSize. More than maxReceivers do not
	// count, so that a speaker can send ten captions a second to any audience.
	datagramSize = 1200
	maxReceivers = 3000
	// lossyDebt is how far lossy packets may overdraw the budget. Reliable ones wait instead, so a
	// client's file does not displace its own lossy packets.
	lossyDebt = 250 * time.Millisecond
)

var errNoPackets = errors.New("the session has not joined with packets")

// Causes of a loss, beside those of packetbus.
const (
	CauseOverflow = "overflow"
	CauseOther    = "other"
)

// Session is what a port needs of its session.
type Session interface {
	// Post runs a function on the mailbox while the session lasts, and After does so later.
	Post(fn func())
	After(d time.Duration, fn func())
	// PostPaced lets a function wait for a batch, and runs it even after the session's end.
	PostPaced(longest time.Duration, fn func())
	// RoomSize takes Room.mu.
	RoomSize() int

	// The other methods are called on the mailbox.
	Closed() bool
	Client() dialect.Client
	Connection() *connection.Connection
	CountLoss(cause string)
}

// Port connects a session with the packet bus. It is nil without dialect.Join.Packets, and its
// methods then do nothing. The session's mailbox has one entry for all packets that wait.
type Port struct {
	session         Session
	budget          budget.Client
	log             *slog.Logger
	hub             *Hub
	reliable, lossy *rate.Limiter
	life            context.Context
	end             context.CancelFunc
	woken           atomic.Bool // false: no packet waits. Reading it needs no lock.

	// guarded by hub.mu
	port    *packetbus.Port // nil while the session is not in the room
	left    *packetbus.Port // the same after the session's end, unless it has moved
	hurried bool

	// of the mailbox
	saved     *packetbus.Saved // by the previous node
	lost      bool
	corked    bool
	reported  bool  // the bus knows of a backlog
	scheduled bool  // the next report is
	taken     int64 // by the client, when that was scheduled
}

// NewPort returns one that needs Open.
func (h *Hub) NewPort(s Session, b budget.Client, log *slog.Logger) *Port {
	p := &Port{
		session: s, budget: b, log: log, hub: h,
		reliable: rate.NewLimiter(packetRate, packetbus.MaxCost), lossy: rate.NewLimiter(packetRate, packetbus.MaxCost),
	}
	p.life, p.end = context.WithCancel(context.Background())
	return p
}

// Limit has the client's data channels read at the rate of its budget, whatever their messages are.
func (p *Port) Limit(data *connection.Data) *connection.Data {
	if p == nil || data == nil {
		return data
	}
	return &connection.Data{Opens: data.Opens, Receive: func(label string, message []byte) {
		p.budget.Spend(budget.Packets, 1, p.life.Done())
		// Send would drop it too, but parsing it first would take a fifth of the CPU time in a flood.
		if data.IsLossyPacket != nil && data.IsLossyPacket(label, message) && p.budget.Delay(budget.Deliveries) > lossyDebt {
			p.countDrop()
			return
		}
		data.Receive(label, message)
	}}
}

func (p *Port) countDrop() { p.hub.With(func(b *packetbus.Bus, _ time.Time) { b.Dropped++ }) }

func (p *Port) deliveries(packet packetbus.Packet) int {
	return min(cmp.Or(len(packet.To), p.session.RoomSize()-1), maxReceivers) * (1 + len(packet.Payload)/datagramSize)
}

// PacketName is that by which senders address an endpoint.
func PacketName(e dialect.EndpointInfo) string { return cmp.Or(e.Identity.Subject, e.ID) }

// Open follows the notices of the session's join. It runs on the mailbox, with Room.mu held.
func (p *Port) Open(room string, self dialect.EndpointInfo, members iter.Seq[dialect.EndpointState], sessionlessAt time.Time) {
	if p == nil {
		return
	}
	p.hub.With(func(b *packetbus.Bus, now time.Time) {
		p.port = b.Open(room, self.ID, PacketName(self), p.wake, now)
		if p.saved != nil {
			p.port.Restore(*p.saved, sessionlessAt, now)
			p.session.Post(p.report)
		}
		for m := range members {
			b.SetListed(room, m.ID, true, now)
		}
	})
}

// with runs a function under the hub's lock, if the port is open.
func (p *Port) with(fn func(now time.Time)) {
	if p == nil {
		return
	}
	p.hub.With(func(_ *packetbus.Bus, now time.Time) {
		if p.port != nil {
			fn(now)
		}
	})
}

// Update follows a change of the session's own identity. Room.mu is held.
func (p *Port) Update(self dialect.EndpointInfo) {
	p.with(func(time.Time) { p.port.Name = PacketName(self) })
}

// ReadLast precedes the notice that an endpoint has left, so that its last packets go first. Room.mu is held.
func (p *Port) ReadLast() {
	if p == nil || !p.woken.Load() {
		return
	}
	p.with(func(time.Time) {
		if mark, waits := p.port.Unread(); waits {
			p.wake(mark)
		}
	})
}

// wake reads at once, unless the room is busy. hub.mu is held.
func (p *Port) wake(mark packetbus.Mark) {
	p.woken.Store(true)
	p.session.PostPaced(wakeups.PacketWait, func() { p.read(mark) })
}

func (p *Port) uncork() {
	p.corked = false
	p.session.Connection().CorkData(false)
	p.report()
}

// read lets the packets that wait share datagrams. Those after the mark have the next read.
func (p *Port) read(mark packetbus.Mark) {
	s := p.session
	if s.Closed() {
		return
	}
	var list []packetbus.Packet
	var cause packetbus.Cause
	var more bool
	p.with(func(time.Time) {
		list, cause = p.port.Read(mark)
		_, more = p.port.Unread()
		p.woken.Store(more)
	})
	if !p.corked && (more || len(list) > 1) {
		p.corked = true
		s.Connection().CorkData(true)
		if more {
			s.Post(p.uncork) // after the next read, even if packets keep coming
		}
	}
	for _, packet := range list {
		if s.Closed() {
			return
		}
		s.Client().Room(dialect.Packet(packet))
	}
	if p.corked && !more {
		p.uncork()
	} else {
		p.report()
	}
	if cause != "" && !p.lost {
		p.log.Warn("the peer may have missed reliable data packets, so it must reconnect", "cause", cause)
		p.CountLoss(string(cause))
		s.Client().Room(dialect.PacketsLost{Reason: string(cause)})
	}
}

// report passes the client's backlog to the bus, which slows its senders, and repeats that while there is one.
func (p *Port) report() {
	if p.corked { // what waits for the end of a batch is no backlog
		return
	}
	waiting, taken := p.session.Connection().DataBacklog()
	if len(waiting) > 0 || p.reported {
		p.with(func(now time.Time) { p.port.Report(waiting, taken, now) })
	}
	if p.reported = len(waiting) > 0; !p.reported || p.scheduled {
		return
	}
	period := reportPeriod
	if taken == p.taken {
		period = packetTick
	}
	p.scheduled, p.taken = true, taken
	p.session.After(period, func() {
		p.scheduled = false
		p.report()
	})
}

// Failed counts the end of the data channels, of which the dialect logs the cause.
func (p *Port) Failed(e connection.DataFailed) {
	if e.Overflow() {
		p.CountLoss(CauseOverflow)
	} else {
		p.CountLoss(CauseOther)
	}
}

// CountLoss counts only the first one of a session.
func (p *Port) CountLoss(cause string) {
	if p != nil && !p.lost {
		p.lost = true
		p.session.CountLoss(cause)
	}
}

// Send implements dialect.Session.SendPacket. A reliable packet also waits for the session to join.
func (p *Port) Send(packet packetbus.Packet) error {
	switch err := CheckPacket(packet); {
	case p == nil:
		return errNoPackets
	case err != nil:
		return err
	case p.life.Err() != nil:
		return p.sendLast(packet)
	case !packet.Reliable:
		if !p.lossy.AllowN(time.Now(), packet.Cost()) || !p.try(packet, p.debt(packet) > lossyDebt) {
			p.countDrop()
		}
		return nil
	case p.reliable.WaitN(p.life, packet.Cost()) != nil:
		return p.sendLast(packet)
	}
	// Only the present debt counts, or the client's lossy packets could keep this one waiting.
	for due := time.Now().Add(p.debt(packet)); !p.try(packet, time.Now().Before(due)); {
		select {
		case <-time.After(packetRetry):
		case <-p.life.Done():
			return p.sendLast(packet)
		}
	}
	return nil
}

// debt is the time until the client's budget covers its earlier packets. It is 0 for a dialect's own
// packets, which a client cannot cause.
func (p *Port) debt(packet packetbus.Packet) time.Duration {
	if packet.Control {
		return 0
	}
	return p.budget.Delay(budget.Deliveries)
}

func (p *Port) try(packet packetbus.Packet, overdrawn bool) (sent bool) {
	p.with(func(now time.Time) {
		if sent = p.hurried; sent {
			p.port.Force(packet, now)
		} else {
			sent = !overdrawn && p.port.Send(packet, now)
		}
	})
	if sent && !packet.Control {
		p.budget.Charge(budget.Deliveries, p.deliveries(packet))
	}
	return sent
}

// sendLast passes on what a slowed client had sent before its session ended. Its receive window bounds that.
func (p *Port) sendLast(packet packetbus.Packet) error {
	err := dialect.ErrClosed
	p.hub.With(func(_ *packetbus.Bus, now time.Time) {
		if p.left != nil && packet.Reliable {
			p.left.Force(packet, now)
			err = nil
		}
	})
	return err
}

// Hurry ends the wait of a packet that would keep its sender from moving. The data channels are paused
// meanwhile, so no further one follows.
func (p *Port) Hurry(on bool) { p.with(func(time.Time) { p.hurried = on }) }

// Close keeps what the session has sent.
func (p *Port) Close() {
	if p == nil {
		return
	}
	p.with(func(time.Time) {
		p.port.Close()
		p.port, p.left = nil, p.port
	})
	p.end()
}

// Depart closes the port, and returns what another node needs to continue it.
func (p *Port) Depart() (saved *packetbus.Saved) {
	p.with(func(now time.Time) {
		saved = new(p.port.Save(now))
		p.port.Depart(now)
		p.port = nil
	})
	p.Close()
	return saved
}

// Restore takes the result of Depart. A checkpoint has none.
func (p *Port) Restore(saved *packetbus.Saved) {
	if p != nil {
		p.saved = cmp.Or(saved, &packetbus.Saved{Lost: packetbus.NodeLost})
	}
}
