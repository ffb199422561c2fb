package datachannel

import (
	"math/bits"
	"math/rand/v2"
)

// association is all that the client knows of our end of SCTP. It does no I/O. A move carries it as
// gob, so exported fields, also of the types in it, may be added but not renamed.
//
// It never sends INIT, because every WebRTC client does (RFC 8841 §9.3). DTLS has authenticated each
// packet, so checksums are not verified, and neither tag nor cookie is a secret.
type association struct {
	Ports, Tag, PeerTag uint32
	Established         bool
	Ended               bool // by the client
	In                  reassembly
	Out                 flight
	Channels            []*channel
	Resets              resets
	Inboxes             map[string][][]byte // messages for Receive, by label
	Unread              int                 // their cost
}

func newAssociation() *association {
	tsn := rand.Uint32()
	return &association{Tag: rand.Uint32() | 1, Out: flight{Next: tsn}, Resets: resets{Number: tsn}}
}

func (a *association) packet(chunks []byte) []byte { return packet(a.Ports, a.PeerTag, chunks) }

// receive takes a packet. It returns the packets to send, and the body of a SACK for the sender.
func (a *association) receive(p []byte) (replies [][]byte, sack []byte, err error) {
	if len(p) <= packetHeader || u32(p[4:]) != a.Tag && (a.Established || p[packetHeader] != chunkInit) {
		return nil, nil, nil
	}
	acknowledge := false
	var control []byte
	for c := range elements(p[packetHeader:]) {
		switch kind, body := c[0], c[4:]; {
		case kind == chunkInit && len(body) >= 16 && !a.Established:
			cookie := parameter(paramCookie, body[:4], body[12:16])
			a.Ports = bits.RotateLeft32(u32(p), 16)
			return [][]byte{packet(a.Ports, u32(body), initChunk(chunkInitAck, a.Tag, receiveWindow, a.Out.first(), cookie))}, nil, nil
		case kind == chunkCookieEcho && len(body) == 8:
			if !a.Established {
				last := u32(body[4:]) - 1
				a.Established, a.PeerTag, a.In.Cumulative, a.Resets.Performed = true, u32(body), last, last
			}
			control = append(control, chunk(chunkCookieAck)...)
		case !a.Established:
		case kind == chunkShutdown:
			a.Ended, control = true, append(control, chunk(chunkShutdownAck)...)
		case kind == chunkAbort || a.Ended:
			a.Ended = true
		case kind == chunkData && len(c) > dataHeader:
			if acknowledge = true; a.Unread < receiveLimit {
				f := fragment{TSN: u32(body), Stream: u16(body[4:]), Protocol: u32(body[8:]), Flags: c[1], Payload: c[dataHeader:]}
				err = a.In.add(f, a.byStream(f.Stream) != nil, a.deliver)
			}
		case kind == chunkForwardTSN && len(body) >= 4:
			acknowledge, err = true, a.In.advance(u32(body), a.deliver)
		case kind == chunkSack && len(body) >= 12:
			sack = body
		case kind == chunkHeartbeat:
			control = pad(append(control, chunk(chunkHeartbeatAck, body)...))
		case kind == chunkReconfig:
			for param := range elements(body) {
				control = append(control, a.reconfigure(u16(param), param[4:])...)
			}
		}
		if err != nil {
			return nil, nil, err
		}
	}
	if control != nil {
		replies = append(replies, a.packet(control))
	}
	if acknowledge {
		replies = append(replies, a.sack())
	}
	return replies, sack, nil
}

func (a *association) sack() []byte { return a.packet(a.In.sack(a.Unread)) }
