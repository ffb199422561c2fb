package datachannel

import "math/bits"

// maxAttempts is Max.Init.Retransmits of RFC 9260 §16.
const maxAttempts = 8

// Remote is what the client's session description says about its end of SCTP (RFC 8841).
type Remote struct {
	Port           uint16
	MaxMessageSize int // 0: any
}

// initiation is our own attempt to establish the association. Every known client sends INIT at once,
// so ours follows only after a tick. If the two cross, they agree, because our INIT and INIT ACK have
// the same tag and TSN (RFC 9260 §5.2.1).
type initiation struct {
	Attempts int    // that are left
	Echo     []byte // the COOKIE ECHO chunk; nil before the INIT ACK
}

// initiate returns the packet of the next attempt, if any.
func (a *association) initiate() []byte {
	if !a.initiates() {
		return nil
	}
	if a.Initiation.Attempts--; a.Initiation.Echo != nil {
		return a.packet(a.Initiation.Echo)
	}
	return packet(defaultPorts&^0xffff|uint32(a.Remote.Port), 0, initChunk(chunkInit, a.Tag, receiveWindow, a.Out.first(), nil))
}

func (a *association) initiates() bool {
	return !a.Established && !a.Ended && a.Initiation.Attempts > 0
}

// handshake takes a chunk of the handshake, with the ports of its packet. It returns the response, if any.
func (a *association) handshake(ports uint32, kind byte, body []byte) []byte {
	switch {
	case kind == chunkCookieEcho && len(body) == 8:
		if !a.Established {
			a.setPeer(u32(body), u32(body[4:]))
			a.Established, a.Initiation = true, initiation{}
		}
		return a.packet(chunk(chunkCookieAck))
	case a.Established:
	case kind == chunkInit && len(body) >= 16:
		cookie := parameter(paramCookie, body[:4], body[12:16])
		a.Ports = bits.RotateLeft32(ports, 16)
		return packet(a.Ports, u32(body), initChunk(chunkInitAck, a.Tag, receiveWindow, a.Out.first(), cookie))
	case kind == chunkInitAck && len(body) >= 16 && a.Initiation.Echo == nil:
		for param := range elements(body[16:]) {
			if u16(param) == paramCookie {
				a.setPeer(u32(body), u32(body[12:]))
				a.Ports, a.Initiation = bits.RotateLeft32(ports, 16), initiation{Attempts: maxAttempts, Echo: chunk(chunkCookieEcho, param[4:])}
				return a.packet(a.Initiation.Echo)
			}
		}
	case kind == chunkCookieAck && a.Initiation.Echo != nil:
		a.Established, a.Initiation = true, initiation{}
	}
	return nil
}

func (a *association) setPeer(tag, firstTSN uint32) {
	a.PeerTag, a.In.Cumulative, a.Resets.Performed = tag, firstTSN-1, firstTSN-1
}
