package sfu

import (
	"cmp"
	"net/netip"
	"strings"

	"github.com/fjord-media/fjord/sfu/signal"
)

// turns lists the TURN servers for a client.
func (s *session) turns() []signal.Turn {
	engine := s.peer.room.engine
	socket := engine.socket
	list := []signal.Turn{s.turn("", socket.Candidate(), "udp")}
	if tcp, ok := socket.TCP(); ok {
		list = append(list, s.turn("", tcp, "tcp"))
	}
	secure, ok := socket.TLS()
	if !ok {
		secure = netip.AddrPortFrom(socket.Candidate().Addr(), engine.sharedPort)
	}
	// Fishjam's mobile SDKs fail on any transport but UDP and TCP, and look like its other SDKs.
	supported := s.extended || s.peer.options.OneOffer != nil
	if secure.Port() != 0 && (engine.namesTLS || engine.tlsFallback && supported) {
		list = append(list, s.turn(engine.tlsName, secure, "tls"))
	}
	return list
}

// turn describes a server, by its name unless that is empty.
func (s *session) turn(name string, at netip.AddrPort, transport string) signal.Turn {
	host := cmp.Or(name, at.Addr().String())
	if strings.Contains(host, ":") && host[0] != '[' { // clients put it into a URL as it is
		host = "[" + host + "]"
	}
	return signal.Turn{
		Addr: host, Port: int(at.Port()), Transport: transport, Username: s.credentials.Username, Password: s.credentials.Password,
	}
}
