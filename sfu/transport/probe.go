package transport

import (
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/pion/stun/v4"
)

const (
	probeInterval = 150 * time.Millisecond
	probeLimit    = 600 * time.Millisecond
)

// Probe sends a STUN binding request to the socket's port number at an address, and waits up to 0.6 s.
// own says that it has arrived at this socket, as it does through a NAT with hairpinning. mapped is this
// machine's address as the responder saw it, and invalid without a response.
func (s *Socket) Probe(ip netip.Addr) (own bool, mapped netip.Addr) {
	conn, err := s.dialUDP(netip.AddrPortFrom(ip, s.LocalAddr().Port()))
	if err != nil {
		return false, mapped
	}
	defer func() { _ = conn.Close() }()
	id, arrived := stun.NewTransactionID(), &atomic.Bool{}
	s.probes.Store(id, arrived)
	defer s.probes.Delete(id)
	var x stun.XORMappedAddress
	if m, err := exchange(conn, id, probeInterval, time.Now().Add(probeLimit)); err == nil && x.GetFrom(m) == nil {
		mapped, _ = netip.AddrFromSlice(x.IP)
	}
	return arrived.Load(), mapped.Unmap()
}

// noteProbe takes any STUN message.
func (s *Socket) noteProbe(b []byte) {
	if b[0] != 0 || b[1] != 1 { // not a binding request
		return
	}
	if arrived, ok := s.probes.Load([stun.TransactionIDSize]byte(b[8:])); ok {
		arrived.(*atomic.Bool).Store(true)
	}
}
