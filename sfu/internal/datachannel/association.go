package datachannel

import "math/rand/v2"

// association is all that the client knows of our end of SCTP. It does no I/O. A move carries it as
// gob, so exported fields, also of the types in it, may be added but not renamed.
//
// DTLS has authenticated each packet, so checksums are not verified, and neither tag nor cookie is a secret.
type association struct {
	Ports, Tag, PeerTag uint32
	Remote              Remote
	Initiation          initiation
	Established         bool
	Closing             bool // the client has sent SHUTDOWN, and waits for the messages from before it
	Ended               bool // by the client
	In                  reassembly
	Out                 flight
	Channels            []*channel
	Resets              resets
	Inboxes             map[string][][]byte // messages for Receive, by label
	Unread              int                 // their cost

	ignoredForward bool
}

func newAssociation() *association {
	tsn := rand.Uint32()
	return &association{Tag: rand.Uint32() | 1, Out: flight{Next: tsn}, Resets: resets{Number: tsn}}
}

func (a *association) packet(chunks []byte) []byte { return packet(a.Ports, a.PeerTag, chunks) }

// isOurs checks the verification tag of a packet (RFC 9260 §8.5.1).
func (a *association) isOurs(p []byte) bool {
	switch kind, tag := p[packetHeader], u32(p[4:]); {
	case kind == chunkInit && !a.Established:
		return true
	case kind == chunkAbort && p[packetHeader+1]&flagReflected != 0:
		return tag == a.PeerTag
	default:
		return tag == a.Tag
	}
}

// receive takes a packet. It returns the packets to send, and the body of a SACK for the sender.
func (a *association) receive(p []byte) (replies [][]byte, sack []byte, err error) {
	if len(p) < packetHeader+4 || !a.isOurs(p) {
		return nil, nil, nil
	}
	acknowledge := false
	var control []byte
	for c := range elements(p[packetHeader:]) {
		switch kind, body := c[0], c[4:]; {
		case kind == chunkInit || kind == chunkInitAck || kind == chunkCookieEcho || kind == chunkCookieAck:
			if reply := a.handshake(u32(p), kind, body); reply != nil && len(replies) == 0 {
				replies = append(replies, reply)
			}
		case !a.Established:
		case kind == chunkShutdown && a.Ended: // our SHUTDOWN ACK was lost
			control = append(control, chunk(chunkShutdownAck)...)
		case kind == chunkAbort || a.Ended:
			a.Ended = true
		case kind == chunkShutdown && len(body) >= 4:
			if a.Closing = true; sack == nil { // it takes the place of a SACK (RFC 9260 §9.2)
				sack = words(u32(body), flightLimit, 0)
			}
		case kind == chunkData && len(c) > dataHeader:
			if acknowledge = true; a.Unread < receiveLimit {
				err = a.In.add(fragmentOf(c), a.deliver)
			}
		case kind == chunkForwardTSN && len(body) >= 4:
			// Pion responds to each SACK with this chunk while it has lossy messages in flight. A
			// response to every repetition would keep all those exchanges going.
			if after(u32(body), a.In.Cumulative) {
				acknowledge, err = true, a.forward(body)
			} else if a.ignoredForward = !a.ignoredForward; !a.ignoredForward {
				acknowledge = true
			}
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
		if err := a.In.overtake(a.isDue, a.deliver); err != nil {
			return nil, nil, err
		}
		replies = append(replies, a.sack())
	}
	return replies, sack, nil
}

// forward takes a FORWARD TSN, which names the last abandoned message of each ordered stream (RFC 3758 §3.2).
func (a *association) forward(body []byte) error {
	err := a.In.advance(u32(body), a.deliver)
	for b := body[4:]; len(b) >= 4; b = b[4:] {
		if ch := a.byStream(u16(b)); ch != nil {
			ch.passed(positionOf(u16(b[2:])))
		}
	}
	return err
}

func (a *association) sack() []byte { return a.packet(a.In.sack(a.Unread)) }
