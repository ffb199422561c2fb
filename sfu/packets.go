package sfu

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/packetbus"
)

const packetTick = run.CoarseStep

var errPacketSize = errors.New("a data packet may have 256 KiB, and its list of receivers 63 KiB")

// packetHub gives the node's packetbus.Bus a lock, a clock and the relay. It takes mailbox.mu under its lock.
type packetHub struct {
	mu     sync.Mutex
	bus    *packetbus.Bus
	relay  *Relay      // nil: the node has none
	timer  *time.Timer // nil while the bus is idle
	closed bool
}

// with runs a function under the lock, and then schedules what the bus needs.
func (h *packetHub) with(fn func(b *packetbus.Bus, now time.Time)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	fn(h.bus, time.Now())
	if h.bus.Due() && h.relay != nil {
		h.relay.later(nil)
	}
	if h.bus.Active() && h.timer == nil && !h.closed {
		h.timer = run.Timer(run.UntilAligned(packetTick), run.LogPanic, h.tick)
	}
}

func (h *packetHub) tick() {
	h.with(func(b *packetbus.Bus, now time.Time) {
		h.timer = nil
		b.Tick(now)
	})
}

func (h *packetHub) start(r *Relay) { h.with(func(*packetbus.Bus, time.Time) { h.relay = r }) }

func (h *packetHub) close() { h.with(func(*packetbus.Bus, time.Time) { h.closed = true }) }

func (h *packetHub) setNode(name string, takes bool) {
	h.with(func(b *packetbus.Bus, _ time.Time) { b.SetNode(name, takes) })
}

func (h *packetHub) share(room string, nodes []string) {
	h.with(func(b *packetbus.Bus, now time.Time) { b.Share(room, nodes, now) })
}

// setListed follows the notice that adds a member, or precedes the one that removes it. Room.mu is held.
func (h *packetHub) setListed(m *Member, listed bool) {
	h.with(func(b *packetbus.Bus, now time.Time) { b.SetListed(m.room.id, m.info.ID, listed, now) })
}

func (h *packetHub) receive(node string, m packetbus.Message) {
	m.Node = node
	h.with(func(b *packetbus.Bus, now time.Time) { b.Receive(m, now) })
}

// outgoing takes the messages that are due. Relay.mu is held until they are sent, which keeps them in order.
func (h *packetHub) outgoing() (list []packetbus.Message) {
	h.with(func(b *packetbus.Bus, now time.Time) { list = b.Outgoing(now) })
	return list
}

// sendPackets needs no trunk. r.mu is held.
func (r *Relay) sendPackets(list []packetbus.Message) {
	for _, m := range list {
		r.nodes[m.Node].send(relayMessage{Bus: &m})
	}
}

func (h *packetHub) dropped() (n int64) {
	h.with(func(b *packetbus.Bus, _ time.Time) { n = b.Dropped })
	return n
}

// SendingPackets reports whether reliable data packets would be lost if this node stopped now.
func (r *Relay) SendingPackets() (sending bool) {
	r.engine.packets.with(func(b *packetbus.Bus, now time.Time) { sending = b.Sending(now) })
	return sending
}

// SendPacket passes binary data of the backend to the peers whose protocol has such packets, on all
// nodes. It does not block. The error is ErrFlood while too many packets wait for another node
// or for a receiver.
func (r *Room) SendPacket(to []string, reliable, control bool, payload []byte) error {
	p := packetbus.Packet{To: to, Reliable: reliable, Control: control, Payload: payload}
	err := checkPacket(p)
	if err != nil {
		return err
	}
	r.engine.packets.with(func(b *packetbus.Bus, now time.Time) {
		if !b.Send(r.id, p, now) {
			err = fmt.Errorf("data packet in room %s: %w", r.id, ErrFlood)
		}
	})
	return err
}

func checkPacket(p packetbus.Packet) error {
	if len(p.Payload) > dialect.MaxPacket || p.Cost() > packetbus.MaxCost {
		return errPacketSize
	}
	return nil
}
