package sfu

import (
	"context"
	"fmt"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/packetbus"
	"github.com/fjord-media/fjord/sfu/internal/packethub"
)

// Packets exchanges data packets for an Endpoint that is not a Peer.
type Packets struct {
	room  *Room
	id    string
	marks chan packetbus.Mark // a port wakes its reader once for each Read
	port  *packetbus.Port     // guarded by the hub's lock; nil after Close
}

// OpenPackets precedes AddEndpoint, so that the endpoint misses no packet that is addressed to it.
func (r *Room) OpenPackets(e EndpointInfo) *Packets {
	p := &Packets{room: r, id: e.ID, marks: make(chan packetbus.Mark, 1)}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.engine.packets.With(func(b *packetbus.Bus, now time.Time) {
		p.port = b.Open(r.id, e.ID, packethub.PacketName(e), p.wake, now)
		for _, m := range r.members {
			b.SetListed(r.id, m.info.ID, true, now)
		}
	})
	return p
}

func (p *Packets) wake(mark packetbus.Mark) {
	select {
	case p.marks <- mark:
	default:
	}
}

func (p *Packets) with(fn func(b *packetbus.Bus, now time.Time)) {
	p.room.engine.packets.With(func(b *packetbus.Bus, now time.Time) {
		if p.port != nil {
			fn(b, now)
		}
	})
}

// Read waits for packets, and passes each to take; from is empty for the backend. An error other than
// that of ctx says that packets may be missing, and Read may be called again.
func (p *Packets) Read(ctx context.Context, take func(from string, control bool, payload []byte)) error {
	var list []packetbus.Packet
	var lost packetbus.Cause
	select {
	case <-ctx.Done():
		return ctx.Err()
	case mark := <-p.marks:
		p.with(func(b *packetbus.Bus, now time.Time) {
			if list, lost = p.port.Read(mark); lost != "" { // such a port gets no more packets
				defer p.port.Close()
				p.port = b.Open(p.room.id, p.id, p.port.Name, p.wake, now)
			}
		})
	}
	for _, packet := range list {
		take(packet.From, packet.Control, packet.Payload)
	}
	if lost != "" {
		return fmt.Errorf("data packets are lost: %s", lost)
	}
	return nil
}

// Send passes a reliable packet to all other endpoints. It does not block. Errors: ErrFlood, ErrClosed.
func (p *Packets) Send(payload []byte) error {
	packet, err := packetbus.Packet{Reliable: true, Payload: payload}, ErrClosed
	if invalid := packethub.CheckPacket(packet); invalid != nil {
		return invalid
	}
	p.with(func(_ *packetbus.Bus, now time.Time) {
		if err = nil; !p.port.Send(packet, now) {
			err = ErrFlood
		}
	})
	return err
}

// Update follows a change of the endpoint's identity, by which senders address it.
func (p *Packets) Update(e EndpointInfo) {
	p.with(func(*packetbus.Bus, time.Time) { p.port.Name = packethub.PacketName(e) })
}

// Close may be called again. What was sent is still delivered.
func (p *Packets) Close() {
	p.with(func(*packetbus.Bus, time.Time) {
		p.port.Close()
		p.port = nil
	})
}

// SendPacket passes binary data of the backend to the peers whose protocol has such packets, on all
// nodes. It does not block. The error is ErrFlood while too many packets wait for another node
// or for a receiver.
func (r *Room) SendPacket(to []string, reliable, control bool, payload []byte) error {
	p := packetbus.Packet{To: to, Reliable: reliable, Control: control, Payload: payload}
	err := packethub.CheckPacket(p)
	if err != nil {
		return err
	}
	r.engine.packets.With(func(b *packetbus.Bus, now time.Time) {
		if !b.Send(r.id, p, now) {
			err = fmt.Errorf("data packet in room %s: %w", r.id, ErrFlood)
		}
	})
	return err
}
