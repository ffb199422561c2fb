package sfu

import (
	"cmp"
	"context"
	"errors"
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

// packetPort connects a session with the packet bus. It is nil without dialect.Join.Packets, and its
// methods then do nothing. The session's mailbox has one entry for all packets that wait.
type packetPort struct {
	session         *session
	hub             *packetHub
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

func newPacketPort(s *session) *packetPort {
	if !s.join.Packets {
		return nil
	}
	p := &packetPort{
		session: s, hub: &s.peer.room.engine.packets,
		reliable: rate.NewLimiter(packetRate, packetbus.MaxCost), lossy: rate.NewLimiter(packetRate, packetbus.MaxCost),
	}
	p.life, p.end = context.WithCancel(context.Background())
	return p
}

// limit has the client's data channels read at the rate of its budget, whatever their messages are.
func (p *packetPort) limit(data *connection.Data) *connection.Data {
	if p == nil || data == nil {
		return data
	}
	return &connection.Data{Opens: data.Opens, Receive: func(label string, message []byte) {
		p.session.peer.budget.Spend(budget.Packets, 1, p.life.Done())
		data.Receive(label, message)
	}}
}

func (p *packetPort) deliveries(packet packetbus.Packet) int {
	r := p.session.peer.room
	r.mu.Lock()
	defer r.mu.Unlock()
	return min(cmp.Or(len(packet.To), r.size()-1), maxReceivers) * (1 + len(packet.Payload)/datagramSize)
}

func packetName(e EndpointInfo) string { return cmp.Or(e.Identity.Subject, e.ID) }

// open follows the notices of the session's join. It runs on the mailbox, with Room.mu held.
func (p *packetPort) open(self *Member) {
	if p == nil {
		return
	}
	p.hub.with(func(b *packetbus.Bus, now time.Time) {
		r := self.room
		p.port = b.Open(r.id, self.info.ID, packetName(self.info), p.wake, now)
		if p.saved != nil {
			p.port.Restore(*p.saved, p.session.peer.sessionlessAt, now)
			p.session.post(p.report)
		}
		for _, m := range r.members {
			b.SetListed(r.id, m.info.ID, true, now)
		}
	})
}

// with runs a function under the hub's lock, if the port is open.
func (p *packetPort) with(fn func(now time.Time)) {
	if p == nil {
		return
	}
	p.hub.with(func(_ *packetbus.Bus, now time.Time) {
		if p.port != nil {
			fn(now)
		}
	})
}

// notice precedes the session's own handling of a notice. Room.mu is held.
func (p *packetPort) notice(n Notice) {
	switch n := n.(type) {
	case EndpointUpdated:
		if p != nil && n.Endpoint.ID == p.session.peer.id {
			p.with(func(time.Time) { p.port.Name = packetName(n.Endpoint) })
		}
	case EndpointRemoved, endpointAbsent: // its last packets go first
		if p == nil || !p.woken.Load() {
			return
		}
		p.with(func(time.Time) {
			if mark, waits := p.port.Unread(); waits {
				p.wake(mark)
			}
		})
	}
}

// wake reads at once, unless the room is busy. hub.mu is held.
func (p *packetPort) wake(mark packetbus.Mark) {
	p.woken.Store(true)
	p.session.peer.box.PostPaced(wakeups.PacketWait, func() { p.read(mark) })
}

func (p *packetPort) uncork() {
	p.corked = false
	p.session.connection.CorkData(false)
	p.report()
}

// read lets the packets that wait share datagrams. Those after the mark have the next read.
func (p *packetPort) read(mark packetbus.Mark) {
	s := p.session
	if s.closed {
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
		s.connection.CorkData(true)
		if more {
			s.post(p.uncork) // after the next read, even if packets keep coming
		}
	}
	for _, packet := range list {
		if s.closed {
			return
		}
		s.client.Room(dialect.Packet(packet))
	}
	if p.corked && !more {
		p.uncork()
	} else {
		p.report()
	}
	if cause != "" && !p.lost {
		s.peer.log.Warn("the peer may have missed reliable data packets, so it must reconnect", "cause", cause)
		p.countLoss(string(cause))
		s.client.Room(dialect.PacketsLost{Reason: string(cause)})
	}
}

// report passes the client's backlog to the bus, which slows its senders, and repeats that while there is one.
func (p *packetPort) report() {
	if p.corked { // what waits for the end of a batch is no backlog
		return
	}
	waiting, taken := p.session.connection.DataBacklog()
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
	p.session.after(period, func() {
		p.scheduled = false
		p.report()
	})
}

// failed counts the end of the data channels, of which the dialect logs the cause.
func (p *packetPort) failed(e connection.DataFailed) {
	if e.Overflow() {
		p.countLoss(causeOverflow)
	} else {
		p.countLoss(causeOther)
	}
}

func (p *packetPort) countLoss(cause string) {
	if p != nil && !p.lost {
		p.lost = true
		p.session.peer.room.engine.failures.packets.add(cause)
	}
}

// send implements dialect.Session.SendPacket. A reliable packet also waits for the session to join.
func (p *packetPort) send(packet packetbus.Packet) error {
	switch err := checkPacket(packet); {
	case p == nil:
		return errNoPackets
	case err != nil:
		return err
	case p.life.Err() != nil:
		return p.sendLast(packet)
	case !packet.Reliable:
		if !p.lossy.AllowN(time.Now(), packet.Cost()) || !p.try(packet, p.debt(packet) > lossyDebt) {
			p.hub.with(func(b *packetbus.Bus, _ time.Time) { b.Dropped++ })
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
func (p *packetPort) debt(packet packetbus.Packet) time.Duration {
	if packet.Control {
		return 0
	}
	return p.session.peer.budget.Delay(budget.Deliveries)
}

func (p *packetPort) try(packet packetbus.Packet, overdrawn bool) (sent bool) {
	p.with(func(now time.Time) {
		if sent = p.hurried; sent {
			p.port.Force(packet, now)
		} else {
			sent = !overdrawn && p.port.Send(packet, now)
		}
	})
	if sent && !packet.Control {
		p.session.peer.budget.Charge(budget.Deliveries, p.deliveries(packet))
	}
	return sent
}

// sendLast passes on what a slowed client had sent before its session ended. Its receive window bounds that.
func (p *packetPort) sendLast(packet packetbus.Packet) error {
	err := ErrClosed
	p.hub.with(func(_ *packetbus.Bus, now time.Time) {
		if p.left != nil && packet.Reliable {
			p.left.Force(packet, now)
			err = nil
		}
	})
	return err
}

// hurry ends the wait of a packet that would keep its sender from moving. The data channels are paused
// meanwhile, so no further one follows.
func (p *packetPort) hurry(on bool) { p.with(func(time.Time) { p.hurried = on }) }

func (p *packetPort) close() {
	if p == nil {
		return
	}
	p.with(func(time.Time) {
		p.port.Close()
		p.port, p.left = nil, p.port
	})
	p.end()
}

// depart closes the port, and returns what another node needs to continue it.
func (p *packetPort) depart() (saved *packetbus.Saved) {
	p.with(func(now time.Time) {
		saved = new(p.port.Save(now))
		p.port.Depart(now)
		p.port = nil
	})
	p.close()
	return saved
}

// restore takes the result of depart. A checkpoint has none.
func (p *packetPort) restore(saved *packetbus.Saved) {
	if p != nil {
		p.saved = cmp.Or(saved, &packetbus.Saved{Lost: packetbus.NodeLost})
	}
}
