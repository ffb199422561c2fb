package sfu

import (
	"cmp"
	"encoding/json"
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

// standbyPriority is that of the first candidate for a client with standbys. It is below those of
// relay candidates and rises with each ICE restart, so the newest path ranks highest. Otherwise
// Chromium stays with the first TURN server of its list for as long as that responds.
const standbyPriority = 1000

// TurnServers describes those of this node over UDP and TCP, without credentials, for PeerOptions.Standbys.
func (r *Relay) TurnServers() string {
	socket, anybody := r.engine.socket, &session{}
	list := []signal.Turn{anybody.turn("", socket.Candidate(), "udp")}
	if tcp, ok := socket.TCP(); ok {
		list = append(list, anybody.turn("", tcp, "tcp"))
	}
	return string(rawJSON(list))
}

// standbyTurns accept the client's credentials only once it moves there.
func (s *session) standbyTurns() (list []signal.Turn) {
	if s.extended || s.negotiation.version > 0 {
		return nil
	}
	for _, text := range s.peer.options.Standbys {
		var turns []signal.Turn
		_ = json.Unmarshal([]byte(text), &turns) // another node has written it
		for _, t := range turns {
			t.Username, t.Password = s.credentials.Username, s.credentials.Password
			list, s.hasStandbys = append(list, t), true
		}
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
